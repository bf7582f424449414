"""Commands in an application that reaps all of its child processes, as gunicorn's master does."""

import ast
import asyncio
from pathlib import Path

import pytest

from service_precheck import wait, wait_async
from tests.library.scripts import run_python
from tests.protocols.commands import alive, python, shell, wait_until

pytestmark = pytest.mark.slow

REAPER = """
import ctypes, os, sys, threading
from service_precheck import check

# Adopt orphans, as process 1 of a container does (PR_SET_CHILD_SUBREAPER).
assert ctypes.CDLL(None).prctl(36, 1, 0, 0, 0) == 0
{setup}
outcomes, statuses = [], set()
probing = threading.Thread(target=lambda: outcomes.extend(check({target!r}) for _ in range(3)))
probing.start()
while True:
    done = not probing.is_alive()
    try:
        statuses.add(os.wait()[1])
    except ChildProcessError:
        if done:
            break
print((statuses - {{0}}, [state.verdict.seen for outcome in outcomes for state in outcome.states]))
"""

# It leaves a zombie with status 4 behind.
ZOMBIE = "import os; os.waitid(os.P_PID, os.fork() or os._exit(4), os.WEXITED | os.WNOWAIT)"


def assert_unnoticed(target: str, seen: str, setup: str = "") -> None:
    """Assert that each probe has this result, and that the application reaps no status other than
    0."""
    ran = run_python(REAPER.format(target=target, setup=setup))
    assert not ran.stderr
    statuses, results = ast.literal_eval(ran.stdout)
    assert statuses == set()
    assert [seen in result for result in results] == [True] * 3, results


@pytest.mark.parametrize(
    ("target", "seen"),
    [
        ("exec:///bin/true", "exited with status 0"),
        (shell("echo no; exit 3"), "exited with status 3: no"),
        (shell("kill -TERM 0"), "was killed by signal 15"),
        (shell("sleep 1000 & sleep 1000") + "#attempt-timeout=300ms", "was still running"),
        (shell("sleep 1000 & exit 4"), "exited with status 4"),
        (python(ZOMBIE), "exited with status 0"),
        ("exec:///no/such/program", "does not exist"),
    ],
)
def test_the_application_sees_only_status_0(target: str, seen: str) -> None:
    """However a command and its children end, only the probe gets the status."""
    assert_unnoticed(target, seen)


def test_an_embedded_interpreter() -> None:
    """In uWSGI, `sys.executable` is the server, which cannot run the supervisor."""
    assert_unnoticed(shell("exit 3"), "exited with status 3", "sys.executable = '/bin/false'")


def test_a_command_ends_with_the_application(tmp_path: Path) -> None:
    """When the application exits, the running command and its children are killed."""
    pids = tmp_path / "pids"
    target = shell(f"sleep 1000 & echo $$ $! > {pids}.new; mv {pids}.new {pids}; wait")
    ran = run_python(
        "import os, threading, time, service_precheck\n"
        f"threading.Thread(target=service_precheck.check, args=[{target!r}], daemon=True).start()\n"
        f"while not os.path.exists({str(pids)!r}): time.sleep(0.01)"
    )
    assert ran.returncode == 0
    wait_until(lambda: not any(alive(int(pid)) for pid in pids.read_text().split()))


def test_a_command_inherits_no_descriptors() -> None:
    """A background process that inherits a server's listening socket would block the server's
    restart."""
    target = shell("test ! -e /proc/$$/fd/77 && test ! -e /proc/$PPID/fd/77")
    ran = run_python(
        "import os, service_precheck\nos.dup2(1, 77)\n"
        f"print(bool(service_precheck.check({target!r})))"
    )
    assert ran.stdout == "True\n"


@pytest.mark.parametrize(
    ("limit", "leave"),
    [
        ("10m", "os.kill(os.getpid(), 9)"),
        # The fork keeps the reading ends of the supervisor's pipes open.
        ("10m", "os.fork() and os._exit(0); os.closerange(1, 3); wait_while(f'/proc/{pid}')"),
        # The process stays, but it knows nothing about the command any more.
        ("2s", "os.execlp('sh', 'sh', '-c', f'while test -e /proc/{pid}; do sleep 0.1; done')"),
    ],
    ids=["killed", "daemon", "exec"],
)
def test_a_command_ends_without_the_application(limit: str, leave: str, tmp_path: Path) -> None:
    """If the application cannot kill the command any more, the supervisor does."""
    file = tmp_path / "pid"
    script = f"echo $$ > {file}.new; mv {file}.new {file}; exec sleep 60"
    target = f"{shell(script)}#attempt-timeout={limit}"
    ran = run_python(
        "import os, threading, time, service_precheck\n"
        "def wait_while(path):\n"
        "    while os.path.exists(path): time.sleep(0.01)\n"
        f"threading.Thread(target=service_precheck.wait, args=[{target!r}], daemon=True).start()\n"
        f"while not os.path.exists({str(file)!r}): time.sleep(0.01)\n"
        f"pid = int(open({str(file)!r}).read())\n{leave}"
    )
    assert "Error" not in ran.stderr
    wait_until(lambda: not alive(int(file.read_text())))


@pytest.mark.parametrize("ending", ["return", "cancel"])
def test_a_command_ends_with_the_call(tmp_path: Path, ending: str) -> None:
    """When a call ends, its command and the command's children are killed long before their time
    limit."""
    pids = tmp_path / "pids"
    script = f"sleep 1000 & echo $$ $! > {pids}.new; mv {pids}.new {pids}; wait"
    target = shell(script) + "#attempt-timeout=60s"

    async def cancel() -> None:
        call = asyncio.create_task(wait_async(target))
        await asyncio.to_thread(wait_until, pids.exists)
        call.cancel()

    if ending == "cancel":
        asyncio.run(cancel())
    else:
        wait(f"any({target}, {shell(f'test -e {pids}')})")
    wait_until(lambda: not any(alive(int(pid)) for pid in pids.read_text().split()))
