"""Replaces the clock, chance, logs, SQLite and the event loop of ordinary code by virtual ones."""
