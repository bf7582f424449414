"""The pictures in the documentation are valid, and show what the program prints."""

import re
import xml.etree.ElementTree as ET

from docgen import page_picture
from docgen.picture import PICTURE, SVG, draw, frames
from service_precheck.core.causes import Cause
from service_precheck.report.table import MARKS

WAITING = (
    "\x1b[?25l\r\x1b[?7l\x1b[2K0 of 1\r\n"
    "\x1b[J\x1b[33m• waiting \x1b[mcache  <1 s  refused: R&D\x1b[?7h\r"
)
READY = "\r\x1b[1A\x1b[J\x1b[32m✓ ready   \x1b[mcache  1.4 s\r\nopen\r\n\x1b[?7h\x1b[?25h"
RECORDING = [(0.0, "$ service-precheck redis://cache\r\n"), (0.3, WAITING), (1.4, READY)]


def lines(picture: str) -> list[list[list[str]]]:
    """Return the frames of the picture.

    Each frame is a list of lines, and each line is a list of texts.
    """
    found = []
    for frame in ET.fromstring(picture).iterfind(f".//{{{SVG}}}g[@transform]"):
        rows: dict[str, list[str]] = {}
        for text in frame:
            rows.setdefault(text.attrib["y"], []).append(text.text or "")
        found.append(list(rows.values()))
    return found


def test_picture_replays_a_recording() -> None:
    """The picture has one frame for each recorded state of the screen.

    Without animation, it shows the last frame.
    """
    picture = draw(frames(RECORDING))
    command = ["$ service-precheck redis://cache"]
    assert lines(picture) == [
        [command],
        [command, ["0 of 1"], ["• waiting", "cache", "<1 s", "refused: R&D"]],
        [command, ["✓ ready", "cache", "1.4 s"], ["open"]],
    ]
    assert ".film{transform:translateY(-120px);animation" in picture
    assert '<g transform="translate(0 120)">' in picture
    assert picture.replace("\n", "").isprintable()


def test_picture_has_no_short_frames() -> None:
    """The picture skips states of the screen that last only a moment."""
    command, waiting, ready = (text for _, text in RECORDING)
    shown = frames([(0.0, command), (1.0, waiting), (1.1, ready)])
    assert [at for at, _ in shown] == [0.0, 1.0]
    assert lines(draw(shown))[-1][-1] == ["open"]


def test_picture_shows_known_states_and_causes() -> None:
    """All states and causes in the documentation's picture exist in the program."""
    picture = PICTURE.read_text()
    assert len(picture.encode()) < 40_000
    assert picture.replace("\n", "").isprintable()
    shown = lines(picture)
    rows = [row for frame in shown for row in frame if row[0][0] in MARKS.values()]
    assert {row[0] for row in rows} <= {f"{mark} {state}" for state, mark in MARKS.items()}
    causes = set(re.findall(r"\[([a-z-]+)\]</text>", picture))
    assert causes
    assert causes <= set(Cause)
    ready = [row for row in shown[-1] if row[0] == f"{MARKS['ready']} ready"]
    assert len(ready) == 2


def test_picture_of_the_monitor_is_current() -> None:
    """The picture shows the monitor's page as it is now. `make docs` updates it."""
    picture = page_picture.draw()
    ET.fromstring(picture)
    assert page_picture.PICTURE.read_text() == picture
