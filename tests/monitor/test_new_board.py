"""The replica stays ready at each step of the move to a new board."""

from __future__ import annotations

import shutil
from contextlib import closing
from typing import Any

import pytest

from service_precheck import Monitor
from service_precheck.monitor.board import Board
from service_precheck.monitor.runner import Runner
from tests.bed.ports import free_port
from tests.bed.sockets import Server, hang
from tests.monitor.running import until


@pytest.mark.parametrize("has_app", [False, True])
def test_read_during_the_move(monkeypatch: pytest.MonkeyPatch, has_app: bool) -> None:
    """One thread has opened the new board, and has started no watcher yet. Meanwhile, the pages may get a request."""
    statuses: list[str] = []
    boards: list[Board] = []
    join = Runner._join

    def join_and_read(runner: Runner) -> Board:
        board = join(runner)
        if boards:
            statuses.append(runner.health().status)
        boards.append(board)
        return board

    monkeypatch.setattr(Runner, "_join", join_and_read)
    with (
        Server(hang) as db,
        Server(hang) as app,
        closing(Monitor(f"127.0.0.1:{db.port}", every=1)) as health,
    ):
        options: dict[str, Any] = {"app": f"127.0.0.1:{app.port}"} if has_app else {}
        health.serve(free_port(), host="127.0.0.1", **options)
        until(lambda: health.status() == "pass")
        shutil.rmtree(boards[0].path)
        until(lambda: health.status() == "pass" and bool(statuses))
    assert "fail" not in statuses
