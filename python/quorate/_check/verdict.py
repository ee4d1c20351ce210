"""The result of a check, a sweep or a run, and how it shows itself in a notebook.

The engines hand over a report both as text and as JSON. Every property of a `Verdict` reads the
JSON, and the text is only shown. A *requirement* is a property that is checked, such as agreement.
"""

from __future__ import annotations

import base64
import functools
import html
import json
from typing import Any, NoReturn

from quorate import _core
from quorate._printable import printable

_COLOURS = {"violated": "#d1242f", "inconclusive": "#9a6700", "not-tested": "#9a6700"}


#: The verdict that was made last, if there is one. The plugin for pytest shows it.
latest: list[Verdict] = []


class Page:
    """A web page that steps through a run. A notebook shows it; `html` is its text."""

    def __init__(self, text: str) -> None:
        self.html = text

    def _repr_html_(self) -> str:
        style = "width: 100%; height: 720px; border: 1px solid #8884; border-radius: 4px"
        source = html.escape(self.html)
        frame = f'<iframe sandbox="allow-scripts" style="{style}" srcdoc="{source}"></iframe>'
        return f"<div>{frame}</div>"

    def __repr__(self) -> str:
        return "<a page that steps through the run: show it in a notebook, or save .html>"


class Verdict:
    """The result of a check. It prints as the report, and shows its picture in a notebook.

    It cannot be used as a `bool`, because otherwise `assert q.check(...)` would never fail. Use
    `proved`, `violated` or `outcome`.
    """

    def __init__(
        self,
        text: str,
        data: str,
        svg: str | None = None,
        run: _core.Run | None = None,
        listing: str | None = None,
        traceback: str | None = None,
    ) -> None:
        self._text = printable(text)
        #: The picture of a history, which has no `run`.
        self._svg = svg
        self._run = run
        self._listing = listing and printable(listing)
        latest[:] = [self]
        #: The report, as the object that `--format json` prints.
        self.json: dict[str, Any] = json.loads(data)
        #: The traceback of the exception, if a handler raises one in the run that is shown.
        self.traceback: str | None = traceback and printable(traceback)

    @functools.cached_property
    def svg(self) -> str | None:
        """The space-time diagram of the run that is shown, if there is one."""
        return self._run.svg() if self._run else self._svg

    @functools.cached_property
    def trace(self) -> str | None:
        """The run that is shown, in JSON Lines, as `--trace` writes it."""
        return self._run.trace() if self._run else None

    @functools.cached_property
    def _page(self) -> str | None:
        return self._run.page() if self._run else None

    def __getstate__(self) -> dict[str, Any]:
        """Lets `pickle` and `copy` take the forms of the run, since they cannot take the run."""
        forms = {"svg": self.svg, "trace": self.trace, "_page": self._page}
        return {**vars(self), **forms, "_run": None}

    @property
    def outcome(self) -> str:
        """One of "proved", "no-violation" (sampled), "holds" (one run), "violated",
        "not-tested" (no run could have violated some requirement) and "inconclusive"."""
        return str(self.json["verdict"])

    @property
    def proved(self) -> bool:
        """Whether every run within the bounds was searched, and none violates a requirement.

        It is false for "proved only if", because nobody has declared what it needs. See `only_if`.
        It stays true for "terminates if ...", because no consensus protocol terminates without such
        a condition.
        """
        return self.outcome == "proved" and not self.only_if

    @property
    def within_bounds(self) -> bool:
        """Whether the proof covers only the runs within bounds that Quorate has chosen."""
        return bool(self.json.get("within_bounds"))

    @property
    def bounds(self) -> list[str]:
        """The bounds that limit the proof, such as "2 timeouts"."""
        return list(self.json.get("bounds", ()))

    @property
    def gaps(self) -> list[dict[str, Any]]:
        """The items of `bounds` as data.

        Each is a dict. "dimension" says what is bounded, such as "max-timeouts", and "limit" is the
        bound, or None for a restriction such as "inputs". "chosen" is true if Quorate chose the
        bound, "requirements" lists the proofs that it limits, and "text" describes it in words.
        """
        return list(self.json.get("gaps", ()))

    @property
    def unbounded(self) -> list[str]:
        """What the proof covers without a bound, such as "restarts"."""
        return list(self.json.get("unbounded", ()))

    @property
    def lemmas(self) -> list[str]:
        """The lemmas of the class that hold in all states of a proof for all ballots."""
        return list(self.json.get("lemmas", ()))

    @property
    def assumes(self) -> list[str]:
        """The assumptions that the proof may depend on, including those of `only_if`."""
        return list(self.json.get("assumes", ()))

    @property
    def assumptions(self) -> list[dict[str, Any]]:
        """The items of `assumes` as data.

        Each is a dict with a "name" such as "no-duplicates", a description under "text", and a flag
        "needed". That flag is true if a counterexample without the assumption is known.
        """
        return list(self.json.get("assumptions", ()))

    @property
    def only_if(self) -> list[dict[str, Any]]:
        """The assumptions without which the proof fails.

        Each has the keys "assumes" (the assumption), "violated" (the requirement that fails without
        it) and "reproduce" (the command that shows the counterexample). The last two are None for
        the assumption that a database is serializable, which no search can drop.
        """
        return list(self.json.get("only_if", ()))

    @property
    def sampled(self) -> list[str]:
        """The requirements that hold in the runs that were tried, and are not proved."""
        return list(self.json.get("sampled", ()))

    @property
    def never_ran(self) -> list[str]:
        """The methods, lines, actions and timers that no run has exercised."""
        return list(self.json.get("never_ran", ()))

    @property
    def requirements(self) -> dict[str, str]:
        """The outcome of each requirement, by name. A proved one has the outcome "holds"."""
        return {line["name"]: line["verdict"] for line in self.json["requirements"]}

    @property
    def statuses(self) -> dict[str, str]:
        """The status of each requirement, by name: "proved", "tested", "not-exercised", "open",
        "violated", or "outside-assumption" for a violation that breaks no promise."""
        return {line["name"]: line["status"] for line in self.json["requirements"]}

    @property
    def sizes(self) -> str | None:
        """The sizes that every proof covers, such as "all n > 2f". It is None for one group."""
        sizes: str | None = self.json.get("sizes")
        return sizes

    @property
    def violated(self) -> list[str]:
        """The names of the requirements that some run violates."""
        return [name for name, outcome in self.requirements.items() if outcome == "violated"]

    @property
    def states(self) -> int:
        """The number of distinct states that were searched."""
        return int(self.json["work"]["states"])

    @property
    def events(self) -> list[dict[str, Any]]:
        """The events of the run that is shown, in order."""
        # The first and the last line of a trace are no events.
        return [json.loads(line) for line in (self.trace or "").rstrip().split("\n")[1:-1]]

    def steps(self) -> Page:
        """Returns a page that steps through the run. Raises `LookupError` if there is no run."""
        if self._page is None:
            raise LookupError("this verdict shows no run: call quorate.run to get one")
        return Page(self._page)

    def __bool__(self) -> NoReturn:
        raise TypeError("a verdict is neither true nor false: use .proved or .violated")

    def __repr__(self) -> str:
        return self._text.rstrip()

    def _repr_html_(self) -> str:
        """Shows the headline, the picture and the steps in a notebook, with the rest folded."""
        headline, _, rest = self._text.partition("\n\n")
        word = self.outcome if headline.startswith(self.outcome) else ""
        details = headline.removeprefix(word)
        colour = _COLOURS.get(self.outcome, "#1a7f37")
        pre = '<pre style="white-space: pre-wrap">'

        parts = [f'{pre}<b style="color: {colour}">{word}</b>{html.escape(details)}</pre>']
        if self.traceback:
            parts.append(f"{pre}{html.escape(self.traceback)}</pre>")
        if self.svg and self.outcome != "proved":
            # As an image, its styles cannot leak into the notebook.
            source = f"data:image/svg+xml;base64,{base64.b64encode(self.svg.encode()).decode()}"
            parts.append(f'<img alt="The run" style="max-width: 100%" src="{source}">')
        if self._listing:
            parts.append(f"<pre>{html.escape(self._listing)}</pre>")
        parts.append(
            f"<details><summary>Full report</summary><pre>{html.escape(rest)}</pre></details>"
        )
        return f"<div>{''.join(parts)}</div>"
