"""The application's own checks in the pools of Celery."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from tests.monitor.replicas import Replica

TASKS = """
import os
from celery import Celery, signals
from service_precheck import Monitor

health = Monitor(every=float(os.environ["EVERY"]))
app = Celery(broker="memory://")

@health.check
def pool():
    with open("callers", "a") as callers:
        print(os.getpid(), file=callers)

@signals.worker_process_init.connect
def start_monitor(**_):
    health.serve(int(os.environ["PORT"]))
"""


@pytest.mark.parametrize(("pool", "in_parent"), [("prefork", False), ("solo", True)])
def test_the_hook(tmp_path: Path, pool: str, in_parent: bool) -> None:
    """With the documented hook, only the processes that run tasks run the checks."""
    (tmp_path / "tasks.py").write_text(TASKS)
    program = str(Path(sys.executable).with_name("celery"))
    argv = (program, f"--workdir={tmp_path}", "--app=tasks", "worker", f"--pool={pool}", "-c2")
    with Replica("file:///etc", argv=argv) as worker:
        worker.wait_for("/readyz", "pass")
        assert (str(worker.pid) in (tmp_path / "callers").read_text().split()) == in_parent
