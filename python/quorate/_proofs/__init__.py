"""Runs handlers on symbolic data, for the proofs for all sizes."""
