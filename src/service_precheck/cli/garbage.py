"""The garbage collector's settings. Most objects of a command live until its end."""

import gc

# More objects than the modules of a start create.
_AFTER_START = 60_000


def collect_late() -> None:
    """Postpone the first collection until the modules are loaded. A short run then needs none."""
    usual = gc.get_threshold()

    def resume(_phase: str, _details: object) -> None:
        gc.callbacks.remove(resume)
        if gc.get_threshold()[0] == _AFTER_START:
            gc.set_threshold(*usual)

    gc.set_threshold(_AFTER_START)
    gc.callbacks.append(resume)


def collect_rarely() -> None:
    """For the commands that read a whole stack once, frequent collections would only cost time."""
    gc.set_threshold(100_000)
