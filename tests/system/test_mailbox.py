"""Timed waits for other threads end, whatever interrupts them. Each case is a program."""

import sys

import pytest

from harness.process import run

pytestmark = pytest.mark.slow

START = """
import contextlib, signal, threading, time
from service_precheck.system.threads import Mailbox

mailbox = Mailbox()
"""
PROGRAMS = {
    "a handler outlasts the limit": """
signal.signal(signal.SIGALRM, lambda *_: time.sleep(0.2))
signal.setitimer(signal.ITIMER_REAL, 0.02)
with contextlib.suppress(TimeoutError):
    mailbox.get(0.1)
""",
    "the limit passes at once": """
for _ in range(10_000):
    with contextlib.suppress(TimeoutError):
        Mailbox().get(1e-6)
""",
    "freezegun has stopped the time": """
import freezegun
with freezegun.freeze_time(), contextlib.suppress(TimeoutError):
    mailbox.get(0.2)
""",
    "a handler writes during a read": """
signal.signal(signal.SIGALRM, lambda *_: mailbox.put("handler"))
for _ in range(300):
    signal.setitimer(signal.ITIMER_REAL, 0.0001)
    mailbox.put("main")
    while mailbox.get() == "main":
        mailbox.put("main")
""",
    "many threads write": """
def read():
    assert sorted(mailbox.get() for _ in range(200)) == list(range(200))

threading.Thread(target=read).start()
for number in range(200):
    threading.Thread(target=mailbox.put, args=(number,)).start()
""",
}


@pytest.mark.parametrize("case", PROGRAMS)
def test_the_wait_ends(case: str) -> None:
    """The reader neither hangs nor loses an item."""
    done = run(command=[sys.executable, "-c", START + PROGRAMS[case]], timeout=30)
    assert (done.status, done.stderr) == (0, "")
