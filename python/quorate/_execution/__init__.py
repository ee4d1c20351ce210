"""Runs handlers and predicates for the engines. Each role has an `Executor`."""
