"""The garbage collector's setting for the commands that read a whole stack once."""

import gc


def collect_rarely() -> None:
    """Nearly all objects live until the end, so frequent collections would only cost time."""
    gc.set_threshold(100_000)
