"""`Server(name, folder)`: an application with the guides' lines, under a real server.

    with Server("uWSGI", folder) as server:
        workers = server.wait_for_workers()
        server.wait_for_monitor(workers)
        server.reload(workers)

Each server has four workers, and otherwise its default settings. `options` adds to its command
line. The code in `before` and `after` runs around the guides' lines.
"""

import contextlib
import os
import signal
import sys
import sysconfig
from collections.abc import Collection, Mapping
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPException
from pathlib import Path

from harness.monitor.replicas import Replica
from harness.ports import free_port
from harness.process import SOURCE

WORKERS = 4
START_SECONDS = 60.0

# `note` creates a file such as `check.123`, which shows what has run in which process.
START = """
import os, time
from pathlib import Path
from service_precheck import Monitor

def note(event):
    Path(f"{event}.{os.getpid()}").touch()

def work():
    note("answer")
    # Meanwhile, another worker has to take the next request.
    time.sleep(0.05)
"""
LINES = """
health = Monitor()
health.check(name="own")(lambda: note("check"))
health.serve(int(os.environ["PORT"]))
"""
WSGI = """
def app(environ, start_response):
    work()
    start_response("200 OK", [])
    return [b"ok"]

app = health.wrap(app, endpoints=False)
"""
ASGI = """
async def app(scope, receive, send):
    if scope["type"] == "http":
        work()
        await send({"type": "http.response.start", "status": 200, "headers": []})
        await send({"type": "http.response.body", "body": b"ok"})

app = health.wrap(app, endpoints=False)
"""
# Only the worker's own process can reach this broker, so the worker sends its tasks itself.
TASKS = """
from celery import Celery, signals
from service_precheck.integrations.celery import track_tasks

app = Celery(broker="memory://", broker_transport_options={"polling_interval": 0.05})
task = app.task(work)
track_tasks(health)

@signals.worker_ready.connect
def send_tasks(**_):
    for _ in range(1000):
        task.delay()
"""
UWSGI = "uwsgi --processes 4 --http-socket 127.0.0.1:{port} --module shop:app --die-on-term"
GUNICORN = "gunicorn --workers 4 --bind 127.0.0.1:{port} shop:app"
# The application and the command line of each server.
SERVERS = {
    "uWSGI": (WSGI, f"{UWSGI} --master"),
    "gunicorn": (WSGI, GUNICORN),
    "gunicorn --preload": (WSGI, f"{GUNICORN} --preload"),
    "uvicorn": (ASGI, "uvicorn --workers 4 --port {port} shop:app"),
    "Granian": (WSGI, "granian --workers 4 --port {port} --interface wsgi shop:app"),
    "Celery": (TASKS, "celery --app shop worker --concurrency 4"),
}
# The script starts the monitor first, and then a server that forks.
EMBEDDED = """
import sys
from gunicorn.app.base import BaseApplication

class Embedded(BaseApplication):
    def load_config(self):
        self.cfg.set("bind", sys.argv[1])
        self.cfg.set("workers", 4)

    def load(self):
        return app

Embedded().run()
"""
SPAWNING = """
if __name__ == "__main__":
    import sys, uvicorn
    uvicorn.run("__main__:app", port=int(sys.argv[1]), workers=4)
"""
VARIANTS = {
    "uWSGI without a master": (WSGI, UWSGI),
    "gunicorn in a script": (WSGI + EMBEDDED, "python shop.py 127.0.0.1:{port}"),
    "uvicorn in a script": (ASGI + SPAWNING, "python shop.py {port}"),
    "gunicorn's dirty worker": (
        "from gunicorn.dirty import DirtyApp\nclass Model(DirtyApp): ...",
        "gunicorn -b 127.0.0.1:{port} --dirty-app shop:Model --dirty-workers 1 builtins:print",
    ),
}


class Server(Replica):
    """A server in a pod of its own. See the module's docstring."""

    def __init__(
        self,
        name: str,
        folder: Path,
        *options: str,
        before: str = "",
        after: str = "",
        env: Mapping[str, str] | None = None,
    ) -> None:
        self.app = free_port()
        self._folder = folder
        application, command = (SERVERS | VARIANTS)[name]
        (folder / "shop.py").write_text(f"{START}{before}{LINES}{application}{after}")
        program, *words = command.format(port=self.app).split()
        argv = ("env", f"--chdir={folder}", str(Path(sys.executable).with_name(program)), *words)
        # The first probes of a closed port keep the monitor's threads busy during a fork.
        targets = "file:///etc#name=db", f"postgresql://127.0.0.1:{free_port()}#optional"
        # uWSGI's wheel leaves the virtual environment when it reloads.
        paths = {"PYTHONPATH": f"{SOURCE}:{sysconfig.get_path('purelib')}"}
        super().__init__(*targets, argv=(*argv, *options), env=paths | dict(env or {}))

    def noted(self, event: str) -> set[int]:
        """Return the processes in which the application has called `note(event)`."""
        return {int(file.suffix[1:]) for file in self._folder.glob(f"{event}.*")}

    def wait_for_workers(
        self, old: Collection[int] = (), timeout: float = START_SECONDS
    ) -> set[int]:
        """Wait until four workers, not counting `old`, have handled a request. Return their ids."""

        def request(path: str) -> None:
            with contextlib.suppress(OSError, HTTPException):
                self.ask(path, self.app)

        def have_all_answered() -> bool:
            list(clients.map(request, 2 * WORKERS * ["/"]))
            return len(self.noted("answer").difference(old)) >= WORKERS

        with ThreadPoolExecutor(2 * WORKERS) as clients:
            self.wait_until(have_all_answered, timeout)
        return self.noted("answer").difference(old)

    def wait_for_monitor(self, workers: set[int], timeout: float = START_SECONDS) -> None:
        """Wait until all workers run the check, and the monitor shows a result and the requests."""
        self.wait_until(lambda: workers <= self.noted("check"), timeout)
        self.wait_for("/readyz", "warn", timeout)
        self.wait_for("/healthz", '"requests"', timeout)

    def reload(self, workers: set[int]) -> None:
        """Make the server replace its workers, and wait until the old ones have ended."""
        os.kill(self.pid, signal.SIGHUP)
        self.wait_until(lambda: not any(map(_is_running, workers)), START_SECONDS)


def _is_running(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False
