"""Create `docs/pictures/live.svg`, the picture of the live table in the README.

The picture replays a real run. The gate waits for real servers that start one after another, and we
record what it writes to a terminal. The servers run in a network namespace, where they have the
names and ports of a real stack. This needs root, PostgreSQL and Redis:

    .venv/bin/python -m tools.install base services
    .venv/bin/python -m docgen.picture

Two runs never take exactly the same time. The file stays as it is if only measured numbers changed.
"""

import contextlib
import itertools
import os
import re
import subprocess
import sys
import termios
import threading
import time
from html import escape
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from harness.names import ScriptedDNS
from harness.netns import Etc, NetworkNamespace, resolv_conf
from harness.process import CLI, Gate
from harness.protocols.postgresql.server import HBA, PostgreSQL, program, unprivileged
from harness.protocols.redis.server import Redis
from harness.screen import Screen

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    Steps = Sequence[tuple[float, Callable[[], object]]]
    # Seconds since the start, and what the gate wrote then.
    Recording = list[tuple[float, str]]
    # The column, the colour and the text of each piece of a line.
    Line = tuple[tuple[int, str, str], ...]
    Frame = tuple[Line, ...]

SVG = "http://www.w3.org/2000/svg"
PICTURE = Path(__file__).resolve().parent.parent / "docs/pictures/live.svg"
COLUMNS, ROWS = 100, 14
DNS, DATABASE, CACHE = (f"10.96.0.{last}" for last in (10, 21, 22))
VARIABLES = {"DATABASE_URL": "postgres://app:secret@db/shop", "REDIS_URL": "redis://:secret@cache"}
MY_APP = ("echo", "my-app has started")
COMMAND = (
    f"$ export {' '.join(f'{name}={value}' for name, value in VARIABLES.items())}\r\n"
    "$ precheck -- my-app\r\n"
)

# Output within this many seconds belongs to the same frame.
SAME_FRAME_SECONDS = 0.05
# Nobody can read a frame that is visible for less than this many seconds, so we remove it.
BRIEF_SECONDS = 0.2
# The last frame stays this long before the picture starts again.
REST_SECONDS = 5.0

# Pixels: the width of a character at this font size, the height of a line, and the margin.
CHARACTER, LINE, MARGIN = 8.4, 20, 16
STYLE = """\
text{font:14px ui-monospace,SFMono-Regular,Menlo,Consolas,"Liberation Mono",monospace;fill:#1f2328}
.page{fill:#f6f8fa;stroke:#d1d9e0}
.c2{fill:#59636e}.c31{fill:#cf222e}.c32{fill:#1a7f37}.c33{fill:#9a6700}
@media (prefers-color-scheme:dark){
text{fill:#f0f6fc}
.page{fill:#151b23;stroke:#3d444d}
.c2{fill:#9198a1}.c31{fill:#f85149}.c32{fill:#3fb950}.c33{fill:#d29922}
}"""


def main() -> int:
    """Write the picture. Return 1 if this machine cannot run the servers."""
    try:
        with stack() as (inside, steps):
            recording = record(inside, steps)
    except pytest.skip.Exception as error:
        print(f"cannot create the picture: {error}", file=sys.stderr)
        return 1
    new = draw(frames([(0.0, COMMAND), *recording]))
    if not PICTURE.exists() or content(PICTURE.read_text()) != content(new):
        PICTURE.write_text(new)
    return 0


@contextlib.contextmanager
def stack() -> Iterator[tuple[tuple[NetworkNamespace, Etc], Steps]]:
    """Prepare the servers.

    Yield the gate's environment, and the steps that make the servers ready.
    """
    hba = (*HBA, "host all all all scram-sha-256")
    with (
        NetworkNamespace(DNS, DATABASE, CACHE) as netns,
        ScriptedDNS(host=DNS, port=53, place=netns) as names,
        Redis("--bind", CACHE, "--requirepass", "secret", port=6379, inside=(netns,)) as cache,
        PostgreSQL(f"listen_addresses = '{DATABASE}'", hba=hba, port=5432, inside=(netns,)) as db,
        Etc(resolv_conf(DNS)) as etc,
    ):
        names.add("db", "A", DATABASE)
        names.add("cache", "A", CACHE)
        db.sql("CREATE DATABASE shop")
        # The gate would hold at an empty database in which the user may create nothing.
        db.sql("GRANT CREATE ON DATABASE shop TO PUBLIC")
        db.stop()
        cache.stop()
        # The server stays in recovery, and refuses logins, until its promotion.
        (db.data / "standby.signal").touch()
        db.configure("hot_standby = off")
        promote = [*unprivileged(), program("pg_ctl"), "promote", "--silent", f"--pgdata={db.data}"]
        yield (
            (netns, etc),
            (
                (2.0, cache.start),
                (3.5, db.start),
                (7.0, lambda: subprocess.run(promote, check=True, cwd="/")),
                (10.0, lambda: db.sql("CREATE USER app PASSWORD 'secret'")),
            ),
        )


def record(inside: tuple[NetworkNamespace, Etc], steps: Steps) -> Recording:
    """Run the gate in a terminal while the steps happen. Return what it writes."""
    written: list[tuple[float, bytes]] = []
    ours, theirs = os.openpty()
    termios.tcsetwinsize(theirs, (ROWS, COLUMNS))

    def read() -> None:
        # Reading fails when the gate has ended.
        with contextlib.suppress(OSError):
            while data := os.read(ours, 65536):
                at = time.monotonic() - gate.started_at
                if written and at - written[-1][0] < SAME_FRAME_SECONDS:
                    at, before = written.pop()
                    data = before + data
                written.append((at, data))

    terminal = {"TERM": "xterm-256color", **VARIABLES}
    words = ("--", *MY_APP)
    with Gate(
        *words, command=CLI, inside=inside, stdout=theirs, stderr=theirs, env=terminal
    ) as gate:
        os.close(theirs)
        reader = threading.Thread(target=read)
        reader.start()
        # Start the servers in this thread, because each server ends when the thread that started it
        # ends.
        for at, step in steps:
            time.sleep(max(0.0, gate.started_at + at - time.monotonic()))
            step()
        status = gate.wait().status
        reader.join()
    os.close(ours)
    assert status == 0, f"the gate ended with {status}"
    return [(at, data.decode()) for at, data in written]


def frames(recording: Recording) -> list[tuple[float, Frame]]:
    """Return the frames that are visible long enough to read, and when each appeared."""
    screen = Screen(COLUMNS, ROWS)
    found: list[tuple[float, Frame]] = []
    for at, text in recording:
        screen.feed(text)
        frame = tuple(pieces(cells) for cells in screen.cells)
        if found and at - found[-1][0] < BRIEF_SECONDS:
            at, _ = found.pop()
        if not found or frame != found[-1][1]:
            found.append((at, frame))
    return found


def pieces(cells: list[tuple[str, str]]) -> Line:
    """Split a line where its colour changes, and at wide gaps.

    Each piece gets its own position, so columns stay aligned in every font.
    """
    found = []
    column = 0
    for colour, group in itertools.groupby(cells, lambda cell: cell[1]):
        text = "".join(character for character, _ in group)
        found += [
            (column + match.start(), colour, match[0])
            for match in re.finditer(r"\S+(?: \S+)*", text)
        ]
        column += len(text)
    return tuple(found)


def draw(shown: list[tuple[float, Frame]]) -> str:
    """Return the animated picture. All frames are on a long film, which moves behind a window."""
    height = LINE * max(
        number for _, frame in shown for number, line in enumerate(frame, 1) if line
    )
    width = COLUMNS * CHARACTER
    length = shown[-1][0] + REST_SECONDS
    film, moves = [], []
    for number, (at, frame) in enumerate(shown):
        moves.append(f"{at / length:.2%}{{transform:translateY({-number * height}px)}}")
        film.append(f'<g transform="translate(0 {number * height})">')
        for row, line in enumerate(frame):
            for column, colour, text in line:
                place = f'x="{column * CHARACTER:g}" y="{row * LINE + 15}"'
                style = f' class="c{colour}"' if colour else ""
                film.append(f"<text {place}{style}>{escape(text, quote=False)}</text>")
        film.append("</g>")
    # Without animation, the last frame is visible.
    rest = f"transform:translateY({(1 - len(shown)) * height}px)"
    box = f'width="{width + 2 * MARGIN - 1:g}" height="{height + 2 * MARGIN - 1}"'
    lines = [
        (
            f'<svg xmlns="{SVG}" role="img" viewBox="0 0 {width + 2 * MARGIN:g} '
            f'{height + 2 * MARGIN}">'
        ),
        "<title>The gate waits for PostgreSQL and Redis, and then starts the application</title>",
        f"<style>\n{STYLE}",
        f".film{{{rest};animation:film {length:.2f}s step-end infinite}}",
        f"@keyframes film{{{''.join(moves)}}}",
        "@media (prefers-reduced-motion:reduce){.film{animation:none}}",
        "</style>",
        f'<rect class="page" x=".5" y=".5" rx="6" {box}/>',
        f'<svg x="{MARGIN}" y="{MARGIN}" width="{width + MARGIN:g}" height="{height}">',
        '<g class="film">',
        *film,
        "</g>\n</svg>\n</svg>\n",
    ]
    return "\n".join(lines)


def content(picture: str) -> set[str]:
    """Return the lines of a picture without the parts that differ between runs, such as times."""
    return {
        re.sub(r"[0-9.]+", "0", line) if line.startswith("<text") else line
        for line in picture.splitlines()
        if not line.startswith(("<g", "@keyframes", ".film"))
    }


if __name__ == "__main__":
    sys.exit(main())
