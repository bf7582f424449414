"""Commands: does a program exit with status 0?

Each option `arg` is one argument. No shell is involved. The command inherits the gate's environment
and working directory, but its standard input is empty. It runs in its own process group, which the
gate kills at the end of the probe.
"""

import re
import signal
from collections.abc import Iterable
from urllib.parse import unquote

from service_precheck.core.causes import Cause
from service_precheck.core.errors import InvalidInput, NotReady, blocked, suggestion
from service_precheck.core.secret_names import may_be_secret, password_start
from service_precheck.core.secrets import Secrets, keep_secret, printable, redacted
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt
from service_precheck.system.command import keep_variables, start_command
from service_precheck.system.environment import child_environment
from service_precheck.system.files import native_path
from service_precheck.targets.masking import secrets_in
from service_precheck.targets.option import Option
from service_precheck.targets.spelling import quoted
from service_precheck.targets.target import Form, Scheme, Target
from service_precheck.targets.values import TEXT

MAX_LINE_CHARACTERS = 300
# Shells and programs such as `timeout` use the statuses from here on if they could not run a
# command, or if a timeout or a signal ended it.
MIN_UNFINISHED_STATUS = 124

# Without a command, they exit with status 0.
_SHELLS = ("sh", "ash", "bash", "dash", "zsh")


def _keep_secrets(variables: dict[str, str]) -> None:
    """Mask the secrets in environment variables, also those in connection strings."""
    keep_variables(variables)
    lines = (line for value in variables.values() for line in value.splitlines())
    for line in filter(_is_like_connection_string, lines):
        for secret in secrets_in(line):
            keep_secret(secret)
            keep_secret(unquote(secret))


def _is_like_connection_string(text: str) -> bool:
    """Return True if a text may contain a secret besides `SCHEME://USER:PASSWORD@HOST`."""
    logins = sum(1 for url in text.split("://")[1:] if "@" in url.partition("/")[0])
    has_login = text.count("@") > logins and ":" in text.rpartition("@")[0] and text[0].isalnum()
    has_secret = any(map(may_be_secret, re.findall(r"\b(\w++)=", text)))
    return has_login or has_secret or password_start(text) > 0


class _Argument(Option[tuple[str, ...]]):
    """An option whose text does not show the secrets that `env(NAME)` has put into it."""

    def shown(self, value: object) -> str:
        """Return an argument without the values of secret variables, which Kubernetes inserts."""
        text = super().shown(value)
        with Secrets():
            _keep_secrets(
                {name: value for name, value in child_environment().items() if value in text}
            )
            return redacted(text)


ARG = _Argument("arg", TEXT, "one argument for the program", many=True)
_OPTIONS = (ARG,)


def check(target: Target) -> Iterable[InvalidInput]:
    """Return the error if a shell gets no command, or gets one that it cannot find."""
    arguments = target[ARG]
    script = arguments[0] if arguments else "COMMAND"
    is_file = bool(arguments) and (" " not in script or script[0] == "/")
    if target.path.rpartition("/")[2] not in _SHELLS or is_file:
        return ()
    problem = "the shell needs -c before its command" if arguments else "the shell gets no command"
    corrected = f"exec://{target.path}#arg=-c#arg={quoted(script.removeprefix('-c '))}"
    return (InvalidInput(problem, suggestion(corrected)),)


def probe(target: Target, attempt: Attempt) -> Verdict:
    """Return ready if the command exits with status 0 before the deadline."""
    path = native_path(target.path)
    variables = child_environment()
    command = start_command(path, target[ARG], variables, attempt.deadline)
    try:
        ended = command.wait(attempt.deadline, attempt.is_abandoned)
    finally:
        status = command.end()
    if command.output:
        _keep_secrets(variables)
    line = _last_line(command.output)
    if not ended:
        output = f"; its last output: {line}" if line else ""
        raise blocked(Cause.NO_REPLY, f"{path} was still running after {attempt.limit()}{output}")
    output = f": {line}" if line else ""
    if status is None:
        # This can happen only in an application, if the command has no supervisor or somebody has
        # killed it.
        hint = "this program must not ignore SIGCHLD, nor wait for processes that it did not start"
        raise blocked(Cause.LOCAL, f"the exit status of {path} is unknown", hint)
    if status:
        how = f"exited with status {status}"
        if status < 0:
            name = signal.strsignal(-status) or "unknown"
            how = f"was killed by signal {-status} ({name})"
        # After a signal or with one of the high statuses, the command did not finish its check.
        finished = 0 < status < MIN_UNFINISHED_STATUS
        raise NotReady(Verdict(Cause.NOT_READY, f"{path} {how}{output}", inconclusive=not finished))
    return ready(f"{path} exited with status 0{output}")


def _last_line(output: bytes) -> str:
    lines = output.decode("utf-8", "replace").rstrip().splitlines()
    return printable(lines[-1].strip(), MAX_LINE_CHARACTERS) if lines else ""


SCHEMES = (
    Scheme(
        "exec",
        Form.PATH,
        probe,
        proves="the command exits with status 0",
        not_proves="anything that the command does not check",
        example="exec:///usr/bin/pg_isready#arg=-h#arg=db.shop.svc",
        gone=(Cause.NOT_READY,),
        options=_OPTIONS,
        check=check,
    ),
)
