"""The executor of a role with real coroutines or objects of libraries, which repeats its events."""
