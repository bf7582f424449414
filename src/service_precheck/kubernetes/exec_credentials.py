"""Run exec plugins, which are programs that print credentials for the API server.

See "client-go credential plugins" in the Kubernetes documentation. If several targets use the same
program with the same arguments and environment, they share one run and its credentials. The
credentials stay in use until shortly before they expire, or until the API server refuses them.

A run may take longer than an attempt. In that case, the attempt ends at its own deadline, and the
next attempt waits for the same run. Once no target waits for a run any more, the run is killed.
"""

import os
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import keep_secret, printable
from service_precheck.core.text import seconds
from service_precheck.formats import json
from service_precheck.net import http1
from service_precheck.net.attempt import CANCEL_CHECK_SECONDS, Attempt, Cancelled
from service_precheck.system import clock, threads
from service_precheck.system.command import Command, keep_variables, start_command
from service_precheck.system.environment import child_environment

from .certificate import certificate_error, key_error, memory_file
from .objects import part, text

Environment = tuple[tuple[str, str], ...]

# The variable that describes the cluster to a plugin.
INFO_VARIABLE = "KUBERNETES_EXEC_INFO"
# Kill a plugin that has not returned credentials after this many seconds.
RUN_TIMEOUT_SECONDS = 60.0
# Run the plugin again this many seconds before its credentials expire.
REFRESH_MARGIN_SECONDS = 10.0
# Wait this many seconds before the next run if the last run failed, or if its credentials were
# expired or refused.
RETRY_SECONDS = 5.0


@dataclass(frozen=True)
class Credentials:
    """A token, a certificate with its key in PEM format, or both. Missing parts are empty."""

    token: str = field(repr=False)
    certificate: str
    key: str = field(repr=False)


class _Waiter:
    """A target that waits for a plugin's credentials. It keeps waiting between its attempts."""

    def __init__(self, plugin: Plugin) -> None:
        self._plugin = plugin

    def close(self) -> None:
        """Stop waiting for the plugin."""
        self._plugin.leave(self)


class Plugin:
    """An exec plugin and its credentials.

    Several threads may wait for one run of the plugin. Only the thread that holds the lock `_turn`
    reads the plugin's output, for at most a second at a time. The other threads wait for the lock.
    `leave` ends the run only after the last waiter has left, so no thread can be reading the output
    at that moment.
    """

    def __init__(
        self, path: str, arguments: tuple[str, ...], environment: Environment, hint: str
    ) -> None:
        self._path = path
        self._arguments = arguments
        self._environment = environment
        self._hint = hint
        self._turn = threading.Lock()
        self._waiters_lock = threading.Lock()
        self._waiters: set[_Waiter] = set()
        self._run: Command | None = None
        self._began = 0.0
        self._credentials: Credentials | None = None
        # The time at which to replace the credentials. It is wall-clock time, because plugins
        # report the expiry that way.
        self._refresh_at = 0.0
        # The time of the last failure, and the error that it caused.
        self._failed: tuple[float, NotReady] | None = None
        # `_replaces` is true if the current run replaces refused credentials. `_replaced` is the
        # time when the last such run ended.
        self._replaces = False
        self._replaced = float("-inf")

    def credentials(self, attempt: Attempt, refused: str | None = None) -> Credentials:
        """Return the plugin's credentials. Raises NotReady (`local`).

        `refused` is a token that the API server has refused, or None. The plugin then runs again to
        replace the token, unless another run has just done so.
        """
        # The plugin may repeat its command line and its environment in an error message.
        keep_variables(os.environ)
        for secret in _secrets(self._arguments, self._environment):
            keep_secret(secret)
        waiter = _Waiter(self)
        with self._waiters_lock:
            self._waiters.add(waiter)
        # If this attempt fails, the waiter stays until the next attempt, so that the run continues.
        before, attempt.kept = attempt.kept, waiter
        if before is not None:
            before.close()
        credentials = self._wait(attempt, refused)
        attempt.kept = None
        waiter.close()
        keep_secret(credentials.token)
        return credentials

    def leave(self, waiter: _Waiter) -> None:
        """Remove a waiter. If it was the last one, kill the run that it waited for."""
        with self._waiters_lock:
            self._waiters.discard(waiter)
            if self._waiters or self._run is None:
                return
            run, self._run = self._run, None
        run.end()

    def _wait(self, attempt: Attempt, refused: str | None) -> Credentials:
        while True:
            now = clock.monotonic()
            next_check = min(attempt.deadline, now + CANCEL_CHECK_SECONDS)
            if self._turn.acquire(timeout=max(0.0, next_check - now)):
                try:
                    credentials = self._take_turn(next_check, refused)
                finally:
                    self._turn.release()
                if credentials is not None:
                    return credentials
            if attempt.cancelled is not None and attempt.cancelled():
                raise Cancelled
            now = clock.monotonic()
            if now >= attempt.deadline:
                waited = seconds(now - self._began) if self._run is not None else attempt.limit()
                raise self._error(f"has not returned credentials after {waited}")

    def _take_turn(self, until: float, refused: str | None) -> Credentials | None:
        """Start a run if necessary. Return its credentials, or None if it has none by `until`."""
        if self._run is None:
            credentials = self._credentials
            if credentials is not None and time.time() < self._refresh_at:
                # Replace refused credentials only if the last replacement was long enough ago.
                if (
                    credentials.token != refused
                    or clock.monotonic() < self._replaced + RETRY_SECONDS
                ):
                    return credentials
                self._replaces = True
            self._start()
        assert self._run is not None
        end = self._began + RUN_TIMEOUT_SECONDS
        ended = self._run.wait(min(until, end))
        if not ended and clock.monotonic() < end:
            return None
        run, self._run = self._run, None
        status = run.end()
        try:
            if not ended:
                raise self._error(f"returned no credentials within {seconds(RUN_TIMEOUT_SECONDS)}")
            self._read(run, status)
        except NotReady as error:
            self._failed = clock.monotonic(), error
            raise NotReady(error.verdict.replace(retry_after=RETRY_SECONDS)) from error
        return self._credentials

    def _start(self) -> None:
        if self._failed is not None:
            since, failure = self._failed
            left = since + RETRY_SECONDS - clock.monotonic()
            if left > 0:
                raise NotReady(failure.verdict.replace(retry_after=left))
        self._credentials = self._failed = None
        self._began = clock.monotonic()
        environment = {**child_environment(), **dict(self._environment)}
        end = self._began + RUN_TIMEOUT_SECONDS
        try:
            self._run = start_command(
                self._path, self._arguments, environment, end, self._hint, separate_errors=True
            )
        except NotReady as error:
            self._failed = self._began, error
            raise

    def _read(self, run: Command, status: int | None) -> None:
        """Read the credentials from the output of a run that has ended."""
        if status:
            complaint = printable(run.errors.decode("utf-8", "replace").strip(), 200)
            how = (
                f"exited with status {status}" if status > 0 else f"was killed by signal {-status}"
            )
            detail = f": {complaint}" if complaint else ""
            raise self._error(f"{how}{detail}")
        try:
            credentials = part(json.parse(run.output), "status")
        except ValueError as error:
            raise self._error("did not print an ExecCredential") from error
        token, certificate, key = (
            text(credentials, name) for name in ("token", "clientCertificateData", "clientKeyData")
        )
        if not (token or certificate) or bool(certificate) != bool(key):
            needed = "it needs a token, or a certificate and its key"
            raise self._error(f"printed an incomplete ExecCredential: {needed}")
        if fault := _credentials_error(token, certificate, key):
            raise self._error(f"printed an unusable ExecCredential: {fault}")
        self._credentials = Credentials(token, certificate, key)
        # Try credentials for a short time even if they seem to have expired, because clocks differ.
        ends = _timestamp(text(credentials, "expirationTimestamp"))
        self._refresh_at = max(ends - REFRESH_MARGIN_SECONDS, time.time() + RETRY_SECONDS)
        if self._replaces:
            self._replaces = False
            self._replaced = clock.monotonic()

    def _error(self, problem: str) -> NotReady:
        return blocked(Cause.LOCAL, f"the exec plugin {self._path} {problem}")


_plugins: dict[tuple[str, tuple[str, ...], Environment], Plugin] = {}
threads.after_fork(_plugins.clear)


def plugin(path: str, arguments: tuple[str, ...], environment: Environment, hint: str) -> Plugin:
    """Return the plugin that all targets with this command share. `hint` is how to install it."""
    new_plugin = Plugin(path, arguments, environment, hint)
    return _plugins.setdefault((path, arguments, environment), new_plugin)


def _secrets(arguments: tuple[str, ...], environment: Environment) -> Iterator[str]:
    """Yield everything that could be a secret in a plugin's command line and environment.

    Subcommands and the names of options are not secrets. In `login get-token --key=x -p y`, only
    `x` and `y` are.
    """
    has_options = False
    for argument in arguments:
        if argument.startswith("-"):
            has_options = True
            yield argument.partition("=")[2]
        elif has_options or not argument.replace("-", "").isalpha():
            yield argument
    for name, value in environment:
        if name != INFO_VARIABLE:
            yield value
            continue
        # Of the description of the cluster, only the plugin's own settings can contain secrets.
        try:
            left = [part(json.parse(value.encode()), "spec", "cluster").get("config")]
        except ValueError:
            left = [value]
        while left:
            setting = left.pop()
            if isinstance(setting, str):
                yield setting
            elif isinstance(setting, dict | list):
                left += setting.values() if isinstance(setting, dict) else setting


def _credentials_error(token: str, certificate: str, key: str) -> str:
    """Return the reason why credentials are unusable, or an empty text if they are usable."""
    if token and (fault := http1.check_header("Authorization", token)):
        return fault
    if not certificate:
        return ""
    with (
        memory_file(certificate.encode()) as certificate_path,
        memory_file(key.encode()) as key_path,
    ):
        if fault := certificate_error(certificate_path):
            return f"clientCertificateData {fault}"
        fault = key_error(certificate_path, key_path)
        return f"clientKeyData {fault}" if fault else ""


def _timestamp(text: str) -> float:
    """Return an RFC 3339 time as seconds since the epoch, or infinity if it is invalid."""
    try:
        return datetime.fromisoformat(text).timestamp()
    except ValueError, OverflowError:
        return float("inf")
