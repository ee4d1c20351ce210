"""Turns states and messages into the immutable trees of the engines, and back."""
