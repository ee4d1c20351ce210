"""The types of the keyword arguments of `check`, `sweep`, `run`, `replay` and `judge`.

Each keyword is the option of the command line with the same name, with `_` for `-`. The engines
read and validate the values, so these types serve only editors, type checkers and the reference.
`tests/test_keywords.py` compares them with the options that the engines have.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Any, Literal, TypedDict

from quorate._api.instants import Clocks


class OutputOptions(TypedDict, total=False):
    """The keywords that say how a verdict is shown. `check`, `sweep`, `run` and `replay` take them.

    The three files are written only if the verdict shows a run, such as a counterexample.
    """

    #: A file for the space-time diagram of the run, as SVG.
    svg: str | os.PathLike[str]
    #: A file for a web page that steps through the run.
    html: str | os.PathLike[str]
    #: A file for the run itself. The ending selects the format: `.jsonl` for `replay`, `.toml` for
    #: a scenario that you can edit, `.mmd` for Mermaid, `.itf.json` or `.shiviz`.
    trace: str | os.PathLike[str]
    #: Whether the report leaves out the diagram and the notes.
    quiet: bool
    #: Whether the report also has the whole run, the code that was not exercised, and statistics.
    verbose: bool


class ModelOptions(TypedDict, total=False):
    """The keywords that say what is checked. `check`, `sweep` and `run` take them.

    A keyword that is left out gets the value that the protocol declares.
    """

    #: The requirements to check, as in `require="termination"`. By default, all that the protocol
    #: promises. `"never CONDITION"` asks for the shortest run in which a condition becomes true.
    require: str | Sequence[str]
    #: The value that each process proposes, as in `[0, 1, None]` or `"0,1,-"`, where the last
    #: process proposes nothing. By default a check tries all inputs.
    inputs: str | int | Sequence[int | str | None]
    #: How many values can be proposed, or their names. The default is 2.
    values: int | str | Sequence[str]
    #: The number of rounds, ballots or terms. With `"any"`, a check tries a proof for all ballots.
    rounds: int | Literal["any"]
    #: Values for the protocol's parameters, as in `set={"lease_ms": 90}`.
    set: str | Sequence[str] | Mapping[str, object]
    #: The name of a known bug to plant in a built-in protocol.
    mutant: str
    #: The commander, the first king or the first leader, as in `"p1"`. The default is p0.
    commander: str
    #: Whether to use the variant of a built-in protocol that signs its messages.
    signed: bool
    #: The seed of all random choices. The default is 1.
    seed: int

    #: How processes fail.
    faults: Literal["none", "crash", "omission", "general-omission", "byzantine"]
    #: Whether the delay of messages has a bound: always, from some unknown time on, or never.
    timing: Literal["synchronous", "partial", "asynchronous"]
    #: What can happen to a message. Strong links deliver every message. Reliable links lose one
    #: only if its sender or receiver crashes. Lossy links lose and duplicate messages. With `"tcp"`
    #: messages may be lost, but are neither duplicated nor reordered.
    links: Literal["strong", "reliable", "lossy", "tcp"]
    #: Bounds on clock drift, pauses and skew, as in `q.Clocks(drift=0.01)` or `"pause=any"`.
    clocks: Clocks | str
    #: Whether each link delivers its messages in the order of sending.
    fifo: bool
    #: Whether links may reorder messages, even if the protocol assumes that they do not.
    reorder: bool
    #: Whether lossy links deliver each message at most once.
    no_duplicates: bool
    #: Whether the first requests are made before any message is delivered.
    requests_first: bool
    #: Whether a process may never get its request, as long as some process gets one.
    optional_requests: bool
    #: Whether a message to oneself is delayed like any other, instead of arriving at once.
    queue_self_messages: bool
    #: Whether a crashed process stays down, even if the protocol can recover.
    crash_stop: bool
    #: Whether a crash may lose writes that the disk had already acknowledged.
    lossy_disks: bool
    #: The largest number of bits that flip in a run. Only built-in protocols support bit flips.
    max_flips: int | Literal["any"]
    #: The code that protects data against bit flips: `"parity"`, `"crc"`, `"secded"` or `"tmr"`.
    protect: str

    #: A time limit, in seconds or as text such as `"5m"`. The verdict says if it was reached.
    budget: float | str
    #: A memory limit, in bytes or as text such as `"8G"`. The default is 4 GiB.
    memory: int | str
    #: The number of threads. The default is one for each core.
    threads: int
    #: Names for p0, p1 and so on, in the other keywords and in the report.
    names: str | Sequence[str]
    #: One line that says what a saved scenario shows.
    title: str
    #: The verdict that a saved scenario expects. The Python functions do not raise an exception if
    #: the verdict is a different one.
    expect: Literal["holds", "violated", "impossible"]


class EventOptions(TypedDict, total=False):
    """The keywords that script the events of a run. `run` and `sweep` take them.

    A list gives several events of one kind. A moment is a round, as in `"p1@2"`, or a time, as in
    `"p1@150ms"`. `quorate run --help` shows further forms. `check` chooses the events itself, so it
    refuses most of these keywords. It does take `traitor`, `request` and `delay`.
    """

    #: Any events, one on each line. A line is a keyword and its value, as in `crash p1@12ms`.
    script: str
    #: Crashes a process: `"p3@150ms"`. With `"p3@2:p0"`, its message of round 2 reaches only p0.
    crash: str | Sequence[str]
    #: Restarts a crashed process: `"p3@900ms"`.
    restart: str | Sequence[str]
    #: Partitions the network for a while: `"p0,p1|p2@100ms..2s"`. With `>` in place of `|`, only
    #: the messages from left to right are lost.
    partition: str | Sequence[str]
    #: Pauses a process, without its noticing: `"p1@10ms..40ms"`.
    pause: str | Sequence[str]
    #: Makes a clock jump, as in `"p1@20ms+5ms"`, or changes its rate, as in `"p1@20ms*1.1"`.
    clock: str | Sequence[str]
    #: Gives a process a request with a value at some time: `"p1@7.5ms=1"`.
    request: str | Sequence[str]
    #: Sets the delay of one message, as in `"p0>p1#2=25ms"`, or its fate: `=lost`, `=twice` or
    #: `=never`. The messages of a link are counted from 0.
    message: str | Sequence[str]
    #: Sets the duration of one timer of a process: `"p1#2=5ms"`. For a time limit, see `budget`.
    timeout: str | Sequence[str]
    #: Makes a process Byzantine: `"p3"`, or with a strategy, `"p3=silent"`.
    traitor: str | Sequence[str]
    #: Changes a message of a Byzantine process: `"p3@2:p1=0"` sends 0 to p1 in round 2.
    lie: str | Sequence[str]
    #: Gives a Byzantine process a second copy, with this input: `"p3=1"`.
    twin: str | Sequence[str]
    #: Counts a process as faulty, although it follows the protocol: `"p3"`.
    faulty: str | Sequence[str]
    #: Drops a message at its sender: with `"p3@2:p1"`, p3 does not send to p1 in round 2.
    omit: str | Sequence[str]
    #: Drops a message at its receiver: with `"p3@2:p1"`, p3 does not hear p1 in round 2.
    omit_receive: str | Sequence[str]
    #: Flips a bit in the state or in a message of a process: `"p2@3"`.
    flip: str | Sequence[str]
    #: Sets the results of random choices: `"first"`, or `"p1=2,0"` to give the first two choices of
    #: p1 the results 2 and 0.
    choices: str | Sequence[str]
    #: Sets the result of a toss of the common coin: `"2=1"`.
    coin: str | Sequence[str]
    #: The delay of messages: `"5ms"`, or a range such as `"1ms..10ms"`.
    delay: str
    #: The bound on delays that timers rely on. The default is the largest delay.
    delay_bound: str
    #: The percentage of messages that take up to ten times as long.
    slow: float | str
    #: The percentage of messages that are lost before `gst`.
    loss: float | str
    #: The percentage of messages that are duplicated before `gst`.
    duplicate: float | str
    #: The percentage of its messages in flight that a process loses when it crashes.
    crash_loss: float | str
    #: The global stabilisation time, after which links and clocks are timely: `"200ms"`.
    gst: str
    #: A time at which a cycle begins. If the run ends in the same state that it had at this time,
    #: it is checked as if it repeated that cycle for ever.
    cycle: str
    #: The latest time at which the run ends: `"2s"`.
    until: str


class RunOptions(ModelOptions, EventOptions, OutputOptions, total=False):
    """The keywords of `run`: those of `ModelOptions`, `EventOptions` and `OutputOptions`."""


class CheckOptions(RunOptions, total=False):
    """The keywords of `check`, in addition to those of `RunOptions`.

    Without any bound, `check` chooses bounds itself, and raises them while the search stays small.
    If you give one bound, the others take their defaults, and the verdict states them.
    """

    #: The largest number of timeouts in a run.
    max_timeouts: int | Literal["any"]
    #: The largest number of crashes in a run. The default is f, or f + 1 if processes restart.
    max_crashes: int | Literal["any"]
    #: The largest number of restarts in a run. The default is 1 if processes restart.
    max_restarts: int | Literal["any"]
    #: The largest number of lost messages in a run. It implies lossy links without duplicates.
    max_losses: int | Literal["any"]
    #: The largest number of messages from Byzantine processes. By default there is no limit.
    max_lies: int | Literal["any"]
    #: The largest number of log entries in a proof with `rounds="any"`.
    max_entries: int
    #: Once the network is timely, how many times other timers may fire while a running timer waits:
    #: 1 to 15.
    timer_ratio: int

    #: Whether to try a proof for every n and f. Handlers may then only count messages.
    all_sizes: bool
    #: Whether to look for the weakest bound n >= af + b that can be proved.
    weakest_bound: bool
    #: Replaces the exhaustive search by random and guided runs, which prove nothing. The value is
    #: a percentage of the usual work, so the verdict does not depend on the speed of the machine.
    guided: int
    #: Runs only one part of a guided search: `"3/16"` is the third of sixteen.
    shard: str
    #: How Byzantine processes behave: they send any message, or run as two correct copies.
    adversary: Literal["messages", "twins"]
    #: Whether an infinite run must be weakly or strongly fair to count as a violation of liveness.
    #: The default is `"weak"`.
    fairness: Literal["weak", "strong"]
    #: Whether random choices may be unlucky for ever. If so, a liveness requirement that holds only
    #: with probability 1 counts as violated.
    adversarial_coins: bool
    #: Whether any running timer may fire next, whatever its duration.
    untimed: bool
    #: Shows a fair run that stays undecided for this many steps, as in the FLP theorem.
    undecided: int
    #: Computes the probability that all correct processes have decided, for each round up to this
    #: number.
    probabilities: int
    #: Whether to switch off partial-order reduction.
    no_reduction: bool
    #: Whether to search one group, even if a theorem for all sizes answers the question.
    no_theorem: bool
    #: Whether to switch off symmetry reduction.
    no_symmetry: bool
    #: Whether to compare states by fingerprints of 128 bits, instead of 64.
    wide_fingerprints: bool

    #: A file in which an unfinished search is saved. If the file exists, the search continues.
    checkpoint: str | os.PathLike[str]
    #: A file with the addresses of machines that share the search. It needs a special build.
    hosts: str | os.PathLike[str]
    #: A file for the certificate of a proof for all sizes or all ballots.
    certificate: str | os.PathLike[str]
    #: A file for the queries of a proof for all sizes, as SMT-LIB.
    smtlib: str | os.PathLike[str]
    #: A file for a plot of n against f in a proof for all sizes, as SVG.
    plot: str | os.PathLike[str]


class SweepOptions(RunOptions, total=False):
    """The keywords of `sweep`, in addition to those of `RunOptions`."""

    #: The number of random runs. The default is 10,000.
    runs: int
    #: Whether to count all violations, instead of stopping at the first.
    keep_going: bool
    #: Whether to execute every run twice and compare the two, to detect nondeterminism.
    check_determinism: bool
    #: Whether to show the first failing run as it was, instead of minimising it.
    no_minimise: bool
    #: Runs only one part of the sweep: `"3/16"` is the third of sixteen.
    shard: str
    #: A file for the statistics. If the file exists, the sweep continues from it.
    results: str | os.PathLike[str]
    #: The `results` files of several shards. They are merged, and no run is made.
    merge: str | os.PathLike[str] | Sequence[str | os.PathLike[str]]
    #: A file for a plot of the distributions, as SVG.
    plot: str | os.PathLike[str]


class JudgeOptions(TypedDict, total=False):
    """The keywords of `judge`."""

    #: The consistency model, such as `"sequential"` or `"snapshot-isolation"`. The default is
    #: linearizability for single operations, and the strongest level that holds for transactions.
    consistency: str
    #: The type of the object, such as `"register"` or `"queue"`. By default it is inferred from the
    #: operations.
    model: str
    #: The value of the object before the first operation, or `"unknown"`. The default is empty.
    initial: Any
    #: Rules that say what other names in the events mean, as in `["type:timeout=info"]`.
    map: list[str]
    #: Names for operations that the events give as numbers, as in `["get", "put"]`.
    operations: list[str]
    #: The format of the events. It is needed only if `judge` cannot tell it.
    format_in: str
    #: A time limit, in seconds or as text such as `"5m"`. The default is 60 seconds.
    budget: float | str
    #: A memory limit, in bytes or as text such as `"8G"`. The default is 2 GiB.
    memory: int | str
    #: Whether the report shows an order of the operations that explains the history.
    explain: bool
