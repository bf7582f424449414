"""Common commands in wait scripts, each with its targets, and the code that runs both sides.

    @for_lines("nc -z db")                           # one test for each line that starts like this
    def test_port(line: Line) -> None:
        line = line.swap({"db": "127.0.0.1", "5432": "1"})
        expect(NEITHER, line)                   # neither the old command nor the gate succeeds

The project does not install the programs in `OPTIONAL`. Without them, the tests still check the
gate's side of their lines. To run such a program too, put it into a folder under its name in
`OPTIONAL`, and set `PRECHECK_ORIGINALS` to that folder.
"""

import contextlib
import os
import re
import shlex
import shutil
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

import pytest

from harness.process import GATE, Gate, Wrapper

ORIGINALS = os.environ.get("PRECHECK_ORIGINALS", "")
# These programs retry by themselves. Each prints its text after an attempt has failed.
OPTIONAL = {
    "docker-compose-wait": "not yet available",
    "dockerize": "Problem with dial",
    "k8s-wait-for": "Waiting for",
    "kubernetes-entrypoint": "failed:",
    "wait4x": "Expectation failed",
}
# These programs read a variable instead of arguments.
READERS = ("docker-compose-wait", "kubernetes-entrypoint")
TIMEOUT_SECONDS = 100.0


def provided(program: str) -> str | None:
    """Return the path of a program in `OPTIONAL`, or None if the developer has not provided it."""
    if not ORIGINALS:
        return None
    assert Path(ORIGINALS).is_dir(), f"PRECHECK_ORIGINALS is not a folder: {ORIGINALS}"
    return shutil.which(program, path=Path(ORIGINALS).resolve())


@dataclass(frozen=True)
class Line:
    """A translation. `old` is a command for a shell, and `new` contains the gate's arguments.

    `tool` is the program that needs `old` as its arguments or as its variable, if `old` does not
    name it.
    """

    old: str
    new: str
    tool: str = ""

    def swap(self, swaps: Mapping[str, str]) -> Line:
        """Return the line with other texts, such as the addresses of a test's servers."""
        pattern = re.compile("|".join(map(re.escape, swaps)))
        old, new = (
            pattern.sub(lambda found: swaps[found[0]], text) for text in (self.old, self.new)
        )
        return replace(self, old=old, new=new)

    @property
    def program(self) -> str:
        """The name of the old program."""
        return self.tool or self.old.partition(" ")[0]

    @property
    def command(self) -> str:
        """The whole old command."""
        if self.tool in READERS:
            return f"{self.old} {self.tool}"
        return f"{self.tool} {self.old}".strip()


LINES = [
    Line("nslookup db.shop.svc", "db.shop.svc"),
    Line("getent hosts db", "db"),
    Line("nc -z db 5432", "db:5432"),
    Line("nc -z $DB_HOST $DB_PORT", "env(DB_HOST):env(DB_PORT)"),
    Line("wait-for-it.sh db:5432 -t 30", "db:5432#timeout=30s"),
    Line("dockerize -wait tcp://db:5432 -timeout 60s", "db:5432#timeout=60s"),
    Line("wait4x tcp db:5432 cache:6379", "db:5432 cache:6379"),
    Line("WAIT_HOSTS=db:5432,cache:6379", "db:5432 cache:6379", "docker-compose-wait"),
    Line("curl http://api:8080/health", "http://api:8080/health#status=200-599"),
    Line("curl -f http://api:8080/health", "http://api:8080/health#status=200-399"),
    Line("curl -fL http://api:8080/health", "http://api:8080/health#redirects=any"),
    Line("wget -q --spider http://api:8080/health", "http://api:8080/health#redirects=any"),
    Line(
        "curl -s http://api:8080/health | grep healthy",
        "http://api:8080/health#status=200-599#contains=healthy",
    ),
    Line(
        "wait4x http http://api:8080/health --expect-status-code 204",
        "http://api:8080/health#status=204",
    ),
    Line("pg_isready -h db -p 5432", "postgresql://db:5432"),
    Line('psql -h db -p 5432 -U app -d shop -c "SELECT 1"', "postgresql://db:5432/shop#user=app"),
    Line("mysqladmin ping -h db -P 3306", "mysql://db:3306"),
    Line(
        'mysql -h db -P 3306 -u app -p$DB_PASSWORD -e "SELECT 1"',
        "mysql://db:3306#user=app#password-env=DB_PASSWORD",
    ),
    Line("redis-cli -h cache -p 6379 ping", "redis://cache:6379"),
    Line(
        "redis-cli -h cache -p 6379 -a $DB_PASSWORD ping",
        "redis://cache:6379#password-env=DB_PASSWORD",
    ),
    Line("test -e /shared/done", "file:///shared/done"),
    Line("test -f /shared/done", "file:///shared/done#min-size=0"),
    Line("test -d /shared/done", "file:///shared/done/"),
    Line("test -s /shared/done", "file:///shared/done#min-size=1"),
    Line("test ! -f /shared/done", "not(file:///shared/done#min-size=0)"),
    Line("test -S /run/app.sock", "unix:///run/app.sock"),
    Line(
        "python manage.py migrate --check",
        "exec:///usr/local/bin/python#arg=manage.py#arg=migrate#arg=--check#attempt-timeout=60s",
    ),
    Line(
        "alembic current --check-heads",
        "exec:///usr/local/bin/alembic#arg=current#arg=--check-heads#attempt-timeout=60s",
    ),
    Line("job migrate", "kube://job/migrate", "k8s-wait-for"),
    Line("job-wr migrate", "kube://job/migrate", "k8s-wait-for"),
    Line("pod -lapp=web", "kube://pod#selector=app=web", "k8s-wait-for"),
    Line(
        "DEPENDENCY_SERVICE=db,shop:cache",
        "kube://service/db kube://shop/service/cache",
        "kubernetes-entrypoint",
    ),
    Line("DEPENDENCY_JOBS=migrate", "kube://job/migrate", "kubernetes-entrypoint"),
    Line("DEPENDENCY_DAEMONSET=agent", "kube://daemonset/agent#same-node", "kubernetes-entrypoint"),
    Line("DEPENDENCY_SOCKET=/run/app.sock", "unix:///run/app.sock", "kubernetes-entrypoint"),
]


def starting(*starts: str) -> list[Line]:
    """Return the lines that start with one of these texts."""
    for start in starts:
        assert any(line.old.startswith(start) for line in LINES), f"no line starts with {start!r}"
    return [line for line in LINES if line.old.startswith(starts)]


def for_lines(*starts: str) -> pytest.MarkDecorator:
    """Run a test once for each line that starts with one of these texts.

    Its parameter is `line`.
    """
    return pytest.mark.parametrize("line", starting(*starts), ids=lambda line: line.old)


def together(*starts: str) -> pytest.MarkDecorator:
    """Run a test once for all lines that start with one of these texts.

    Its parameter is `lines`.
    """
    return pytest.mark.parametrize("lines", [starting(*starts)], ids=[""])


@dataclass(frozen=True)
class Side:
    """The surroundings of one side of a line. `prefix` precedes its command."""

    env: Mapping[str, str] = field(default_factory=dict)
    cwd: Path | None = None
    inside: Sequence[Wrapper] = ()
    prefix: Sequence[str] = ()

    def start(self, *words: str) -> Gate:
        """Return a program that runs in these surroundings."""
        folders = [str(Path(ORIGINALS).resolve())] if ORIGINALS else []
        folders += [str(Path(sys.executable).parent), "/usr/local/bin:/usr/bin:/bin:/usr/sbin"]
        env = {**self.env, "PATH": ":".join(filter(None, (self.env.get("PATH"), *folders)))}
        return Gate(*words, command=self.prefix, env=env, cwd=self.cwd, inside=self.inside)


@dataclass(frozen=True)
class Outcome:
    """Whether the old command and the gate succeed."""

    old: bool
    gate: bool


NEITHER, BOTH = Outcome(old=False, gate=False), Outcome(old=True, gate=True)
ONLY_OLD, ONLY_GATE = Outcome(old=True, gate=False), Outcome(old=False, gate=True)
PLAIN = Side()


def expect(outcome: Outcome, *lines: Line, side: Side = PLAIN, old: Side | None = None) -> None:
    """Run both sides of the lines at the same time, and fail unless each line has this outcome.

    The old commands run in the surroundings `old`, if these differ from the gate's.
    """
    with contextlib.ExitStack() as stack:
        started = []
        for line in lines:
            gate = stack.enter_context(side.start(*GATE, *shlex.split(line.new)))
            started.append((gate, outcome.gate, " waiting: "))
            if line.program not in OPTIONAL or provided(line.program):
                original = stack.enter_context((old or side).start("bash", "-c", line.command))
                started.append((original, outcome.old, OPTIONAL.get(line.program, "")))
        for program, succeeds, retries in started:
            _check(program, succeeds, retries)


def _check(program: Gate, succeeds: bool, retries: str) -> None:
    """Check that a program succeeds, or that it does not.

    It prints `retries` if it keeps waiting.
    """
    end = time.monotonic() + TIMEOUT_SECONDS
    while program.running() and time.monotonic() < end:
        if not succeeds and retries and retries in program.stdout + program.stderr:
            return
        time.sleep(0.02)
    done = program.wait(1)
    output = done.stdout + done.stderr
    details = f"{shlex.join(program.argv)} ended with status {done.status}:\n{output}"
    assert (done.status == 0) == succeeds, details
    # A program that is missing, or that rejects its arguments, proves nothing.
    assert succeeds or (done.status not in (126, 127) and retries in output), details
