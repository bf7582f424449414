"""The signals that the programs in tests inherit."""

import signal


def reset_ignored_signals() -> None:
    """Restore the default action of each signal that nohup or `COMMAND &` has turned off.

    Otherwise a gate would ignore them too, and behave like a background job.
    """
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM):
        if signal.getsignal(number) is signal.SIG_IGN:
            default = signal.default_int_handler if number == signal.SIGINT else signal.SIG_DFL
            signal.signal(number, default)
