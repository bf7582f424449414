"""Compare the output of a real gate, although a busy machine may make it late."""

import re


def as_if_punctual(output: str, timeout: float) -> str:
    """Return the output with `timeout` seconds as the time after which the gate gave up.

    Fail if it gave up earlier. The engine's tests check the exact time, on a simulated clock.
    """
    ending = re.search(r"gave up after ([\d.]+) s", output)
    assert ending, output
    assert float(ending[1]) >= timeout, output
    return output.replace(f" {ending[1]} s", f" {timeout:g} s")
