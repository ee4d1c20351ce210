"""Shows the last verdict of a test that fails, since pytest prints only the start of an object."""

from __future__ import annotations

import sys
from collections.abc import Generator
from typing import Any

import pytest


def _verdicts() -> list[Any]:
    """Returns the list that holds the latest verdict, or an empty one if there can be none."""
    module = sys.modules.get("quorate._check.verdict")
    return module.latest if module else []


def pytest_runtest_setup() -> None:
    """Forgets the verdict of the test before."""
    _verdicts().clear()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport() -> Generator[None, Any, None]:
    """Adds the latest verdict to the report of a test that has failed."""
    outcome = yield
    report = outcome.get_result()
    if report.failed:
        for verdict in _verdicts():
            report.sections.append(("the last verdict of Quorate", repr(verdict)))
