"""Other ways to write the Raft of the assignment, right and wrong. Each is some replacements."""

import random

from conftest import ASSIGNMENTS

#: The solution of the assignment, which here also numbers its commands.
RAFT = (
    (ASSIGNMENTS / "raft-for-all-sizes" / "right" / "forwarding.py")
    .read_text()
    .replace("    command = q.durable", "    requests = q.durable(0)\n    command = q.durable")
    .replace(
        "self.command = (self.me, 1,",
        "self.requests += 1\n        self.command = (self.me, self.requests,",
    )
)

COMPARES = "last >= self.last()"
CONFIRMS = "Stored(self.term, entries.last_index)"
FOLLOWS = "self.commit(min(commit_index, entries.last_index))"
NOTES = "self.match_index[sender] = max(self.match_index[sender], index)"
COUNTS = "reached_by(self.n // 2 + 1)"
ELECTS = "len(self.votes) > self.n // 2"
TESTS_TERM = "self.log.term_at(index) == self.term"
SENDS = "self.log[self.next_index[peer] :]"
NO_OP = "        self.log.append(self.term, None)\n"
APPLIES = "self.apply(self.log[self.commit_index : index])"
RESETS = "self.match_index, self.next_index = q.Indices(), q.Indices(len(self.log))"


def lines(depth, *statements):
    return f"\n{'    ' * depth}".join(statements)


CATCHES_UP = lines(
    2,
    "if self.commit_index > self.applied:",
    "    self.apply(self.log[self.applied : self.commit_index])",
    "    self.applied = self.commit_index",
)
SETS_TIMER = 'self.set_timer("apply", 20)'
ON_TIMER = lines(
    2,
    'if name == "apply":',
    lines(3, f"    {SETS_TIMER}", CATCHES_UP.replace("\n", "\n    "), "return"),
)

RIGHT = {
    "flexible quorums": (
        (ELECTS, "len(self.votes) >= self.n - self.f"),
        (COUNTS, "reached_by(self.f + 1)"),
    ),
    "a late reply lowers matchIndex": ((NOTES, "self.match_index[sender] = index"),),
    "the last index is a sum": (
        (CONFIRMS, "Stored(self.term, entries.prev_index + len(entries))"),
    ),
    "the whole log is sent": ((SENDS, "self.log[:]"),),
    "nextIndex is that of the next entry": (
        (SENDS, "self.log[self.next_index[peer] - 1 :]"),
        ("q.Indices(len(self.log))", "q.Indices(len(self.log) + 1)"),
        ("self.next_index[sender] = index", "self.next_index[sender] = index + 1"),
    ),
    "a timer applies what is committed": (
        ("self.commit_index = 0", "self.commit_index = self.applied = 0"),
        (f"            {APPLIES}\n", ""),
        (
            "    def on_timer(self, name):\n",
            f"    def on_timer(self, name):\n        {CATCHES_UP}\n",
        ),
    ),
    "a follower drops its command, and a timer applies": (
        (
            "self.command = (self.me, self.requests, value)\n        self.append(self.command)",
            "self.append((self.me, self.requests, value))",
        ),
        (NO_OP, ""),
        ("self.commit_index = 0", lines(2, "self.commit_index = self.applied = 0", SETS_TIMER)),
        (f"            {APPLIES}\n", ""),
        (
            "    def on_timer(self, name):\n",
            f"    def on_timer(self, name):\n        {ON_TIMER}\n",
        ),
    ),
    "two indices are swapped": (
        (
            FOLLOWS,
            lines(
                2,
                "low, high = commit_index, entries.last_index",
                "while low > high:",
                "    low, high = high, low",
                "self.commit(low)",
            ),
        ),
    ),
    "each message applies what is committed": (
        ("self.commit_index = 0", "self.commit_index = self.applied = 0"),
        (f"            {APPLIES}\n", ""),
        ("\n    def on_append(", f"        {CATCHES_UP}\n\n    def on_append("),
    ),
    "the index of a quorum is cut to the log": (
        (f"self.match_index.{COUNTS}", f"min(self.match_index.{COUNTS}, len(self.log))"),
    ),
    "a leader broadcasts batches": (
        (
            f"for peer in self.others:\n            self.send(peer, Append(self.term, {SENDS},",
            "start = self.next_index[self.me]\n"
            "        self.broadcast(Append(self.term, self.log[start : start + 2],",
        ),
        (
            "commit_index):\n                self.become",
            'commit_index) if self.role != "leader":\n                self.become',
        ),
    ),
    "no no-op": ((NO_OP, ""),),
    "the logs are compared in two steps": (
        (
            COMPARES,
            "(last[0] > self.log.last_term or last[0] == self.log.last_term "
            "and last[1] >= len(self.log))",
        ),
    ),
    "a candidate counts itself": (
        (
            '"candidate", None\n        self.votes = set()',
            '"candidate", self.me\n        self.votes = {self.me}',
        ),
    ),
}

WRONG = {
    "commits an earlier term": ((TESTS_TERM, "index <= len(self.log)"),),
    "votes for any log": ((f" and {COMPARES}", ""),),
    "compares lengths": ((COMPARES, "last[1] >= len(self.log)"),),
    "compares terms": ((COMPARES, "last[0] >= self.log.last_term"),),
    "votes twice": (("self.voted_for in (None, sender) and ", ""),),
    "forgets its vote": (("voted_for = q.durable(None)", "voted_for = None"),),
    "forgets its log": (
        ("    log = q.durable(q.Log())\n", ""),
        ("self.commit_index = 0", "self.commit_index, self.log = 0, q.Log()"),
    ),
    "is elected by half": ((ELECTS, "len(self.votes) >= self.n // 2"),),
    "commits with half": ((COUNTS, "reached_by(self.n // 2)"),),
    "commits with too few from six on": ((COUNTS, "reached_by((4 * self.n + 11) // 9)"),),
    "keeps the votes of an earlier term": (("None\n        self.votes = set()", "None"),),
    "keeps matchIndex of an earlier term": (
        (RESETS, "self.next_index = q.Indices(len(self.log))"),
    ),
    "takes its own length for matchIndex": ((NOTES, "self.match_index[sender] = len(self.log)"),),
    "takes nextIndex for matchIndex": (
        (NOTES, "self.match_index[sender] = self.next_index[sender]"),
    ),
    "begins matchIndex at its length": (
        (RESETS, "self.match_index, self.next_index = q.Indices(len(self.log)), q.Indices()"),
    ),
    "confirms its whole log, and has no no-op": (
        (CONFIRMS, "Stored(self.term, len(self.log))"),
        (NO_OP, ""),
    ),
    "confirms one more": ((CONFIRMS, "Stored(self.term, entries.last_index + 1)"),),
    "confirms what it has rejected": (
        ("Rejected(self.term))\n            return", "Rejected(self.term))"),
    ),
    "cuts its log after each message": (
        (FOLLOWS, lines(2, "del self.log[entries.last_index :]", FOLLOWS)),
    ),
    "commits by position": (
        (
            "        if not self.log.splice",
            "        self.commit(min(commit_index, len(self.log)))\n        if not self.log.splice",
        ),
    ),
    "commits all that it stores": ((FOLLOWS, "self.commit(entries.last_index)"),),
    "applies its whole log": ((APPLIES, "self.apply(self.log[self.commit_index :])"),),
    "applies up to a negative index": (
        (APPLIES, "self.apply(self.log[self.commit_index : index - 2])"),
    ),
    "heeds an earlier term": (
        (
            "if message.term < self.term:",
            "if message.term < self.term and not isinstance(message, Append):",
        ),
    ),
    "goes on leading in a later term": (
        (
            "None\n            self.become_follower()",
            'None\n            if self.role != "leader":\n                self.become_follower()',
        ),
    ),
    "overwrites its last entry": ((NO_OP, "        del self.log[-1:]\n" + NO_OP),),
    "appends as a candidate": (
        ('self.role == "leader" and command', 'self.role != "follower" and command'),
    ),
}


def changed(*changes):
    source = RAFT
    for old, new in changes:
        assert source.count(old) == 1, old
        source = source.replace(old, new)
    return source


def source(seed):
    """Returns a Raft with some right changes, and whether it also has a wrong one."""
    generator = random.Random(seed)
    is_wrong = generator.random() < 1 / 3
    chosen = generator.sample(sorted(WRONG.values()), int(is_wrong))
    chosen += generator.sample(sorted(RIGHT.values()), generator.randint(1, 4))

    text = RAFT
    for changes in chosen:
        if all(text.count(old) == 1 for old, _ in changes):
            for old, new in changes:
                text = text.replace(old, new)
    return text, is_wrong
