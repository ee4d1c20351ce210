"""play.py FILE.lines ADAPTER.py [ARGUMENT]: plays a saved run, as the adapter's own test would."""

import runpy
import sys

import quorate_node

_, lines, *sys.argv = sys.argv
quorate_node.serve = lambda cls: print("played", quorate_node.play(cls, lines))
runpy.run_path(sys.argv[0])
