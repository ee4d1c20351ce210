"""Shows the lines of the user's code that belong to a step of a counterexample."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Sequence
from typing import Any

from quorate._design.design import Design
from quorate._errors import Cancelled
from quorate._source.places import Place, text_of_line, without_comment

#: The most lines of code that are shown for one step.
LINES_MAX = 4


def run_traced(trace: Callable[..., Any], work: Callable[[], Any]) -> BaseException | None:
    """Does `work` under `sys.settrace`. Returns its exception, which is already known, if any."""
    usual_trace = sys.gettrace()
    sys.settrace(trace)
    try:
        work()
    except Cancelled:
        raise
    except BaseException as error:
        return error
    finally:
        sys.settrace(usual_trace)
    return None


def listing(design: Design, places: Sequence[Place] | None) -> str:
    """Returns the last of some lines with their numbers. `None` stands for an ignored reply."""
    if places is None:
        return "ignores a reply for which it no longer waits"
    return "\n".join(numbered_line(design, place) for place in places[-LINES_MAX:])


def numbered_line(design: Design, place: Place) -> str:
    """Returns a line of code as "12: self.x = 1", or from another file as "a.py:12: ..."."""
    file, line = place
    number = str(line)
    class_file = getattr(sys.modules.get(design.cls.__module__), "__file__", None)
    if class_file and file != class_file and os.path.isfile(file):
        number = f"{os.path.basename(file)}:{line}"
    return f"{number}: {without_comment(text_of_line(place))}".rstrip()
