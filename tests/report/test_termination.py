"""The termination log. `tests/system/test_streams.py` tests it with a real gate."""

from pathlib import Path

import pytest

from service_precheck.report.termination import MAX_LOG_BYTES, TerminationLog


@pytest.mark.parametrize("character", ["x", "é", "€"])
def test_a_long_text_is_cut(tmp_path: Path, character: str) -> None:
    """The log stays within its limit, and the cut never divides a character."""
    file = tmp_path / "log"
    file.touch()
    TerminationLog(str(file)).write(character * 2000)
    assert MAX_LOG_BYTES - 3 < len(file.read_bytes()) <= MAX_LOG_BYTES
    assert file.read_text("utf-8").endswith(f"{character}...\n")


def test_a_new_text_replaces_the_old_one(tmp_path: Path) -> None:
    """Nothing remains of a longer text."""
    file = tmp_path / "log"
    file.write_text("db refused the connection")
    TerminationLog(str(file)).write("timeout")
    assert file.read_text() == "timeout"


def test_a_missing_file_stays_missing(tmp_path: Path) -> None:
    """Only the kubelet creates the file."""
    TerminationLog(str(tmp_path / "log")).write("text")
    assert list(tmp_path.iterdir()) == []
