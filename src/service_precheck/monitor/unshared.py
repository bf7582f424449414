"""Explains why a master that preloads cannot see the checks of its workers. Only such a master imports this module."""

from __future__ import annotations

import os

from .board import FOLDER, Board


def explanation(board: Board) -> str:
    """Return why this process cannot use the folder of the board, and what to do."""
    if os.access(board.path, os.F_OK) and board.path != FOLDER:
        advice = "remove the folder"
    else:
        advice = f"mount a writable {FOLDER}"
    if board.user != os.geteuid():
        advice += ", make sure that the master has the capabilities CHOWN and DAC_OVERRIDE,"
    return (
        f"the monitor cannot use the folder {board.path} ({board.problem}), "
        "so the master cannot see the checks of its workers and will never report ready; "
        f"{advice} and restart the server"
    )
