"""`python -m quorate` is the command `quorate`."""

import sys

from ._cli import main

sys.exit(main())
