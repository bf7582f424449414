"""`python -m bench`: compare the gate with other programs on this machine.

It stores each measure in `bench/results/local.json`. It needs root, because the gate runs from the
files of its image.
"""

import os
import sys

from . import first_steps, folders, late_user, session, size, verdicts

MEASURES: dict[str, session.Measure] = {
    "verdicts": verdicts.measure,
    "start": first_steps.start,
    "delay": first_steps.delay,
    "late-user": late_user.measure,
    "folders": folders.measure,
    "size": size.measure,
}


def main() -> int:
    """Run the chosen measures. Return 1 if one of them fails."""
    options = session.parser("bench", __doc__, MEASURES).parse_args()
    if os.geteuid() != 0:
        print("bench: needs root, for chroot and cgroups", file=sys.stderr)
        return 2
    return session.run("local", MEASURES, options)


if __name__ == "__main__":
    sys.exit(main())
