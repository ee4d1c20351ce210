"""Reads a class into an immutable `Design`, or refuses it."""
