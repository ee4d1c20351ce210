"""Keeps checked code from the outside, and keeps processes from sharing modules."""
