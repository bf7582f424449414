"""Tests for writing to pipes, files and terminals.

A report never waits for a reader, and never writes half a line.
"""

import os
import resource
import subprocess
import sys
from pathlib import Path

import pytest

from service_precheck.report import output

SOURCE = str(Path(output.__file__).parents[2])


@pytest.fixture(autouse=True)
def _forget_cut_lines(monkeypatch: pytest.MonkeyPatch) -> None:
    """Later tests may use the same descriptors. Their text must not begin with an empty line."""
    monkeypatch.setattr(output, "_torn", set())


def filled_pipe() -> tuple[int, int]:
    """Return both ends of a full pipe."""
    reading, writing = os.pipe()
    os.set_blocking(writing, False)
    with pytest.raises(BlockingIOError):
        while True:
            os.write(writing, b"x" * 4096)
    os.set_blocking(writing, True)
    return reading, writing


def test_full_pipe_skips_whole_lines() -> None:
    """If a pipe is full, the report skips the line instead of waiting.

    When the pipe has room again, the next line arrives whole.
    """
    reading, writing = filled_pipe()
    try:
        output.write(writing, "lost\n")
        os.set_blocking(reading, False)
        with pytest.raises(BlockingIOError):
            while True:
                os.read(reading, 65536)
        os.set_blocking(reading, True)
        output.write(writing, "kept\n")
        os.close(writing)
        rest = b""
        while piece := os.read(reading, 65536):
            rest += piece
        assert rest == b"kept\n"
    finally:
        os.close(reading)


def test_long_text_is_cut_between_lines() -> None:
    """If a pipe has room for only a part of the text, that part ends with a complete line."""
    reading, writing = os.pipe()
    try:
        lines = [f"{number:04} {'y' * 995}" for number in range(200)]
        output.write(writing, "\n".join(lines) + "\n")
        os.close(writing)
        got = b""
        while piece := os.read(reading, 65536):
            got += piece
        arrived = got.decode().splitlines()
        assert got.endswith(b"\n")
        assert 10 < len(arrived) < 200
        assert arrived == lines[: len(arrived)]
    finally:
        os.close(reading)


@pytest.mark.slow
def test_line_after_a_cut_one_starts_on_a_new_line(tmp_path: Path) -> None:
    """A full disk may cut a line in the middle. The next text then starts on a new line."""
    script = (
        "import sys; sys.path.insert(0, sys.argv[1]); import os, resource\n"
        "from service_precheck.report import output\n"
        "output.write(1, 'a' * 600 + '\\n')\n"
        "output.write(1, 'b' * 600 + '\\n')\n"
        "soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)\n"
        "resource.setrlimit(resource.RLIMIT_FSIZE, (hard, hard))\n"
        "output.write(1, 'c\\n')\n"
    )
    file = tmp_path / "out"
    unlimited = resource.getrlimit(resource.RLIMIT_FSIZE)[1]
    with file.open("wb") as out:
        # Python ignores SIGXFSZ, so a write beyond the limit does not end the process, but is cut
        # short.
        done = subprocess.run(
            [sys.executable, "-c", script, SOURCE],
            stdout=out,
            check=True,
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1000, unlimited)),
        )
    assert done.returncode == 0
    assert file.read_text() == "a" * 600 + "\n" + "b" * 399 + "\nc\n"


@pytest.mark.parametrize("text", ["line\n", "x" * 10_000 + "\n"])
def test_full_disk_and_closed_reader_are_ignored(text: str) -> None:
    """Writing to /dev/full or to a pipe without a reader raises nothing."""
    full = os.open("/dev/full", os.O_WRONLY)
    reading, writing = os.pipe()
    os.close(reading)
    try:
        output.write(full, text)
        output.write(writing, text)
    finally:
        os.close(full)
        os.close(writing)


@pytest.mark.slow
def test_descriptor_that_was_closed_gets_no_text() -> None:
    """If standard error is closed, a socket may get its descriptor number.

    We never write our text to that socket.
    """
    script = (
        "import sys; sys.path.insert(0, sys.argv[1]); import os\n"
        "from service_precheck.report import formats, output\n"
        "os.close(2)\n"
        "formats.choose('plain', False, False, '', keeps_result=False)\n"
        "reading, writing = os.pipe()\n"
        "assert 2 in (reading, writing) or os.dup2(writing, 2)\n"
        "other, writing = os.pipe(); os.dup2(writing, 2)\n"
        "output.write(2, 'secret')\n"
        "os.set_blocking(other, False)\n"
        "try: os.read(other, 9); os._exit(1)\n"
        "except BlockingIOError: os._exit(0)\n"
    )
    done = subprocess.run([sys.executable, "-c", script, SOURCE], capture_output=True, timeout=50)
    assert done.returncode == 0


def test_full_terminal_does_not_delay_the_caller() -> None:
    """Writing to a terminal that has no room does not block."""
    ours, theirs = os.openpty()
    try:
        for _ in range(200):
            output.write(theirs, "z" * 4000 + "\n")
        assert os.get_blocking(theirs)
    finally:
        os.close(ours)
        os.close(theirs)
