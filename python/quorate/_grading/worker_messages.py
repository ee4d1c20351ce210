"""The messages by which a worker reports to the grader, one on each line of a file.

The solution runs in the worker, and so can write to that file too. Therefore each message is signed
together with its number, by a key that the grader has made for this worker.
"""

from __future__ import annotations

import hmac
import json
from collections.abc import Iterable
from typing import Any

#: The exit code of a worker whose code the solution has replaced, so that it can sign nothing.
GRADER_CHANGED = 113

_SIGNATURE_BYTES = 64
_PASSED = b"+"


def _signature(key: bytes, number: int, body: bytes) -> bytes:
    return hmac.new(key, b"%d %s" % (number, body), "sha256").hexdigest().encode()


def signed(key: bytes, number: int, message: dict[str, Any]) -> bytes:
    """Returns the line of a message. It first ends any line that the solution has begun."""
    # The solution can change `json` in many ways, so no pass is written with that module.
    body = _PASSED if message.get("passed") else b"-" + json.dumps(message).encode()
    return b"\n%s %s\n" % (_signature(key, number, body), body)


def _message(body: bytes) -> dict[str, Any]:
    """Reads a message. Whatever a solution makes of it, the grader must go on with the others."""
    if body == _PASSED:
        return {"passed": True}
    try:
        return {**json.loads(body[1:]), "passed": False}
    except (ValueError, TypeError, RecursionError):
        return {"report": "the solution has damaged its result"}


def verified(key: bytes, lines: Iterable[bytes]) -> list[dict[str, Any]]:
    """Returns the messages among some lines of bytes, and leaves out all other lines."""
    messages: list[dict[str, Any]] = []
    for line in lines:
        signature, _, body = line.rstrip(b"\n").partition(b" ")
        if len(signature) != _SIGNATURE_BYTES:
            continue
        if hmac.compare_digest(signature, _signature(key, len(messages), body)):
            messages.append(_message(body))
    return messages
