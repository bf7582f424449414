"""Tests of the recordings that the shared tests replay, and of the command that makes them."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from tests.bed.recording import Recording


def test_a_wrong_name_is_explained() -> None:
    """The command suggests a name that works, before it connects to the server."""
    words = ("-m", "tests.bed.recording", "rediss", "rediss://{place}#ca={ca}", "127.0.0.1:1")
    root = Path(__file__).parents[2]
    done = subprocess.run(
        [sys.executable, *words], cwd=root, capture_output=True, text=True, check=False
    )
    assert done.returncode == 1
    assert done.stderr.endswith("; write redis or redis-SUFFIX\n")


def test_a_missing_entry_in_the_facts_is_explained() -> None:
    """The message names the recording and the field."""
    with pytest.raises(AssertionError, match="add redis-new to `lies`"):
        Recording("redis-new", "redis://{place}", []).lies()
