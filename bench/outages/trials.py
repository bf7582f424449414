"""Plays one case, and records the replies to the users and to all watchers."""

import itertools
import random
import threading
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from bench.launch import Failed
from harness.monitor.replicas import Replica
from harness.monitor.shop.scene import Series
from harness.ports import free_port

from .cases import ALERT_SECONDS, PAGE, PAUSE, Case
from .deployments import START_SECONDS, WAGTAIL, WITHOUT_MONITOR, Deployment, Reply, Website, get
from .prometheus import Prometheus
from .scores import Record, Report

REQUEST_SECONDS = 0.5
POLL_SECONDS = 0.5
# The monitor probes this often, so django-health-check gets the same interval.
INTERVAL_SECONDS = 10
# This fills the monitor's window with successes, which a failure then has to outweigh.
WARM_UP_SECONDS = 30
QUICK_SECONDS = 30
# No request has to wait for an earlier one.
THREADS = 150
# A start needs a whole core. The other core is for the cases that already run.
STARTING = threading.Lock()


class Trial:
    """A new deployment with its users and watchers. It runs until the stack closes."""

    def __init__(self, stack: ExitStack, case: Case, folder: Path) -> None:
        self._case = case
        self.deployment = Deployment(stack, case.application, folder)
        self.deployment.restore()
        self._site = Website(self.deployment, case.env, case.options)
        self.pods = {"web": self._site.pod}
        if case.application is WAGTAIL:
            self.pods["worker"] = self._start_worker()
        for pod in self.pods.values():
            pod.wait_for("/readyz", "pass", START_SECONDS)
        ports = {name: pod.port for name, pod in self.pods.items()}

        self._alerts = self._competitor = None
        if case.seconds == ALERT_SECONDS:
            self._alerts = Series(stack, Prometheus(stack, ports).firing, 2)
        if case.has_competitor:
            ask = partial(
                get, self._site.port, "/health/?format=json", 10, {"User-Agent": "kube-probe/1.33"}
            )
            self._competitor = Series(stack, ask, INTERVAL_SECONDS, THREADS)
        self._pollers = {
            name: Series(stack, partial(get, port, "/healthz", 10), POLL_SECONDS, THREADS)
            for name, port in ports.items()
        }
        self.paths = itertools.cycle(case.before)
        self._requests = Series(stack, self._request, REQUEST_SECONDS, THREADS)

    def _start_worker(self) -> Replica:
        """Start Celery, and return the pod with its monitor."""
        deployment = self.deployment
        if not self._case.autoscales:
            return deployment.start_worker("--concurrency=2", {})
        deployment.start_worker("--autoscale=4,0", WITHOUT_MONITOR)
        targets = *deployment.targets, "env(BROKER_URL)#name=broker"
        port = free_port()
        sidecar = deployment.start(f"service_precheck monitor --port={port}", {}, *targets)
        sidecar.port = port
        return sidecar

    def _request(self) -> Reply | None:
        path = next(self.paths)
        if path == PAUSE:
            return None
        return self._site.get(self._case.application.page if path == PAGE else path)

    def record(self, began: float, ended: float) -> Record:
        """Wait for the requests of this period, and return all that happened in it."""
        requests = [reply for reply in self._requests.between(began, ended) if reply]
        record = Record(self._case, began, ended, requests)
        for pod, poller in self._pollers.items():
            replies = poller.between(began, ended)
            record.reports[pod] = [Report.of(reply) for reply in replies if reply.ended < ended]
        if self._competitor:
            record.competitor = [
                reply for reply in self._competitor.between(began, ended) if reply.ended < ended
            ]
        if self._alerts:
            record.alerts = list(itertools.chain(*self._alerts.between(began, ended)))
        return record


def play(case: Case, folder: Path, *, quick: bool) -> Record:
    """Start the case at a random moment of the interval. Raise `Failed` if it proves nothing."""
    with ExitStack() as stack:
        with STARTING:
            trial = Trial(stack, case, folder)
        time.sleep(WARM_UP_SECONDS + random.uniform(0, INTERVAL_SECONDS))
        now = time.monotonic()
        if not trial.record(now - INTERVAL_SECONDS, now).is_calm():
            raise Failed(f"not healthy before the case: {trial.pods['web'].log[-2000:]}")
        began = time.monotonic()
        with case.fault(trial.deployment):
            trial.paths = itertools.cycle(case.paths)
            time.sleep(QUICK_SECONDS if quick else case.seconds)
            ended = time.monotonic()
            trial.deployment.kill_pods()
        record = trial.record(began, ended)
        if case.is_healthy:
            if any(reply.has_failed and reply.ended < ended for reply in record.requests):
                raise Failed(f"a request failed: {trial.pods['web'].log[-2000:]}")
            if any("raised unexpected" in pod.log for pod in trial.pods.values()):
                raise Failed(f"a task failed: {trial.pods['worker'].log[-2000:]}")
        return record
