"""play.py FILE.lines ADAPTER.py [ARGUMENT]: plays a saved run, as the adapter's own test would."""

import runpy
import sys

import quorate_node

_, lines, *sys.argv = sys.argv


def play(cls):
    try:
        return quorate_node.play(cls, lines)
    except ValueError as error:
        # A repair has ended the run early, so the maintainer adds the line that the error names.
        with open(lines, "a", encoding="utf-8") as file:
            print(str(error).split("`")[1], file=file)
        return quorate_node.play(cls, lines)


quorate_node.serve = lambda cls: print("played", play(cls))
runpy.run_path(sys.argv[0])
