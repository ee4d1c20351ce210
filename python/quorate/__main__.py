"""`python -m quorate` is the command `quorate`."""

import sys

from quorate._cli import main

sys.exit(main())
