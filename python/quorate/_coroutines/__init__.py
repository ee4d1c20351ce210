"""Compiles an `async def` into a state machine, so that it is plain data while it waits."""
