r"""Run the `console` blocks of a page in a terminal with 80 columns, against real servers.

| in a block                          | meaning                                                  |
|-------------------------------------|----------------------------------------------------------|
| `$ export ...`                      | sets variables for the rest of the section               |
| `$ cat FILE`                        | creates the file from the lines that follow              |
| any other `$ COMMAND`               | runs; it must print the lines that follow                |
| `precheck: 0 of 1 ready after ...`  | the gate keeps waiting; this is its table with the hint  |
| `...`                               | stands for any text                                      |

The comparison ignores line breaks, durations, time stamps and PostgreSQL's version.
"""

import contextlib
import re
import shlex
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple, Self

from harness.netns import Etc, NetworkNamespace
from harness.process import SOURCE, START, Gate, need_cached
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis
from harness.screen import Screen

COLUMNS, ROWS = 80, 60
DATABASE, CACHE = "10.0.0.5", "10.0.0.6"
HOSTS = f"127.0.0.1 localhost\n{DATABASE} db\n{CACHE} cache\n"
COMMAND = re.compile(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ |```).*\n)*)", re.MULTILINE)
HEADING_OF_TABLE = re.compile(r"precheck: \d+ of \d+ ready after")
VARYING = {
    r"\d{4}-\d\d-\d\dT[\d:]+Z": "TIME",
    r"(?<![\w.])(\d+ min \d+ s|<?\d+(\.\d)? (ms|s|min)|now)\b": "DURATION",
    r"PostgreSQL \d+\.\d+": "PostgreSQL VERSION",
}
# The width of a duration decides whether this label is beside a name, or amid the reason.
KIND = re.compile(r"\((postgresql|redis)\)")
# Hints differ in a container, and the tests may run in one.
ON_A_MACHINE = "import service_precheck.system.environment as e; e.CONTAINER_FILES = ()"
PRECHECK = START.format(path=str(SOURCE), name="precheck", module="cli.precheck").replace(
    "from service_precheck", f"{ON_A_MACHINE}; from service_precheck"
)


class Example(NamedTuple):
    """A command on a page, the output that the page shows, and that output's position."""

    command: str
    shown: str
    span: tuple[int, int]


def examples(text: str) -> Iterator[Example]:
    """Yield the commands in the `console` blocks of a text."""
    for block in re.finditer(r"(?ms)^```console\n(.*?)^```$", text):
        for found in COMMAND.finditer(text, *block.span(1)):
            yield Example(found[1], found[2], found.span(2))


def is_shown(printed: str, shown: str) -> bool:
    """Return True if a page's text is this output."""
    parts = re.split(r"(?m)^ *\.\.\.$", shown)
    pattern = ".*".join(re.escape(_normalised(part)) for part in parts)
    return bool(re.fullmatch(pattern, _normalised(printed)))


def _normalised(text: str) -> str:
    text = " ".join(KIND.sub("", text).split())
    for pattern, name in VARYING.items():
        text = re.sub(pattern, name, text)
    return text


def screen_of(program: Gate) -> Screen:
    """Return the terminal with a program's output so far. It does not break long lines."""
    screen = Screen(10 * COLUMNS, ROWS)
    # The program may be in the middle of an escape sequence.
    screen.feed(re.sub(r"\x1b(\[[?\d;]*)?\Z", "", program.stdout))
    return screen


def wait_for_table(gate: Gate, accepts: Callable[[str], bool], timeout: float = 60) -> str:
    """Return the first live table of a gate that meets a condition."""
    end = time.monotonic() + timeout
    while True:
        screen = screen_of(gate)
        for frame in screen.frames:
            if accepts(table := "\n".join((*frame, ""))):
                return table
        assert gate.running(), "\n".join(screen.lines)
        assert time.monotonic() < end, "\n".join(screen.lines)
        time.sleep(0.2)


class Console:
    """A shell in an empty folder. Its network has PostgreSQL at `db`, and Redis at `cache`.

    The user `app` has the password `secret`, and owns the database `shop`.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.variables = {"PATH": f"{folder}/.bin:/usr/bin:/bin"}

    def __enter__(self) -> Self:
        self._install("precheck", sys.executable, "-c", PRECHECK)
        self._install("my-app", "echo", "my-app has started")
        with contextlib.ExitStack() as stack:
            netns = stack.enter_context(NetworkNamespace(DATABASE, CACHE))
            self._place = netns, stack.enter_context(Etc(hosts=HOSTS))
            hba = "local all all trust", "host all all all scram-sha-256"
            self.database = stack.enter_context(
                PostgreSQL(f"listen_addresses = '{DATABASE}'", hba=hba, inside=[netns], port=5432)
            )
            self.database.sql("CREATE USER app PASSWORD 'secret'")
            self.database.sql("CREATE DATABASE shop OWNER app")
            self.cache = stack.enter_context(
                Redis("--bind", CACHE, "--protected-mode", "no", port=6379, inside=(netns,))
            )
            self._exit = stack.pop_all()
        return self

    def __exit__(self, *error: object) -> None:
        self._exit.close()

    def _install(self, name: str, *words: str) -> None:
        self.write(f".bin/{name}", f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n').chmod(0o755)

    def install(self, name: str) -> None:
        """Put a program of `tools.servers` on the path."""
        self._install(name, need_cached(name))

    def write(self, name: str, text: str) -> Path:
        """Create a file in the folder."""
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def start(self, command: str) -> Gate:
        """Start a command in a terminal of its own."""
        words = ["/bin/sh", "-c", command]
        size = COLUMNS, ROWS
        return self._exit.enter_context(
            Gate(command=words, inside=self._place, cwd=self.folder, env=self.variables, tty=size)
        )

    def run(self, command: str) -> str:
        """Run a command to its end, and return the text on the screen."""
        program = self.start(command)
        program.wait(120)
        text = "\n".join(screen_of(program).lines)
        return text and f"{text}\n"

    def follow(self, example: Example) -> str:
        """Do what an example shows, and return the real output."""
        first, *words = shlex.split(example.command.replace("\\\n", ""))
        if first == "export":
            self.variables |= dict(word.split("=", 1) for word in words)
            return ""
        if first == "cat":
            self.write(*words, example.shown)
            return example.shown
        if HEADING_OF_TABLE.match(example.shown):
            return wait_for_table(self.start(example.command), lambda table: "hint for" in table)
        return self.run(example.command)
