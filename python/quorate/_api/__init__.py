"""What a user's class sees: its base classes, its values, and the step that records its effects."""
