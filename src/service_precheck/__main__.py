"""`python -m service_precheck` is the command `precheck`."""

import sys

from service_precheck.cli.precheck import main

if __name__ == "__main__":
    sys.exit(main())
