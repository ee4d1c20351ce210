"""Grades the solutions of an assignment, each in a confined process."""
