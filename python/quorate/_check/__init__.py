"""From `quorate.check` to its `Verdict`: options, attempts, and the calls of the extension."""
