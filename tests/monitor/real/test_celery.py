"""The application's own checks and tasks in the pools of Celery."""

import os
import signal
import sys
from pathlib import Path

import pytest

from harness.monitor.replicas import Replica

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
@pytest.mark.parametrize("hook", ["worker_init", "worker_process_init"])
def test_the_hook(tmp_path: Path, pool: str, in_parent: bool, hook: str) -> None:
    """If a signal starts the monitor, only the processes that run tasks run the checks."""
    (tmp_path / "tasks.py").write_text(TASKS.replace("worker_process_init", hook))
    program = str(Path(sys.executable).with_name("celery"))
    argv = (program, f"--workdir={tmp_path}", "--app=tasks", "worker", f"--pool={pool}", "-c2")
    with Replica("file:///etc", argv=argv) as worker:
        worker.wait_for("/readyz", "pass")
        assert (str(worker.pid) in (tmp_path / "callers").read_text().split()) == in_parent


def solo_worker(tmp_path: Path, tasks: str) -> Replica:
    (tmp_path / "tasks.py").write_text(TASKS + tasks)
    program = str(Path(sys.executable).with_name("celery"))
    argv = (program, f"--workdir={tmp_path}", "--app=tasks", "worker", "--pool=solo")
    return Replica("file:///etc", argv=argv)


JOBS = """
from celery.exceptions import Ignore
from service_precheck.integrations.celery import track_tasks

track_tasks(health)
track_tasks(health)

@app.task(bind=True, throws=(KeyError,))
def job(self, kind):
    if kind == "retry" and not self.request.retries:
        raise self.retry(countdown=0)
    if kind == "eager":
        job.apply(["bug"])
    if error := {"bug": OSError, "expected": KeyError, "ignore": Ignore}.get(kind):
        raise error

@signals.worker_ready.connect
def send(**_):
    job.apply_async(["bug"], expires=-1)
    for kind in ("retry", "eager", "expected", "ignore", *5 * ["bug"]):
        job.delay(kind)
"""


def test_tasks(tmp_path: Path) -> None:
    """Only unexpected exceptions are failures. Retries, revoked and eager tasks do not count."""
    with solo_worker(tmp_path, JOBS) as worker:
        worker.wait_for(
            "/healthz", "5 of 9 requests failed; the cause is unknown, and the probes pass"
        )


HANGS = """
import time
from service_precheck.integrations.celery import track_tasks

track_tasks(health)

@app.task(time_limit=1)
def job():
    time.sleep(600)

@signals.worker_ready.connect
def send(**_):
    job.delay()
"""


def test_a_single_stalled_task(tmp_path: Path) -> None:
    """A task stalls at its timeout, which this pool does not even enforce."""
    with solo_worker(tmp_path, HANGS) as worker:
        worker.wait_for("/healthz", "1 of 1 request stalled")
        os.kill(worker.pid, signal.SIGKILL)
