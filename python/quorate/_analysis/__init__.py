"""Finds out facts and mistakes by reading the user's code, without running it."""
