"""Make one attempt on a target, as the gate does."""

from typing import Protocol

from service_precheck import reading
from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import Secrets
from service_precheck.core.verdict import Verdict
from service_precheck.engine import session
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.protocols.mysql.abandoned import abandoned_logins
from service_precheck.reading import expanded
from service_precheck.system import clock
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.target import Target


class Ask(Protocol):
    """The type of a function that makes one attempt on a target and returns the verdict."""

    def __call__(self, text: str, timeout: float = 5.0) -> Verdict: ...


def probe(text: str, names: Shared, timeout: float = 5.0) -> Verdict:
    """Make one attempt on a target and return the verdict, even if the probe raises it as an
    exception."""
    leaf = reading.parse(text)
    assert isinstance(leaf, Target)
    return verdict_on(leaf, Attempt(clock.monotonic() + timeout, names))


def verdict_on(leaf: Target, attempt: Attempt) -> Verdict:
    """Make this attempt on a parsed target as a new process would, and return the verdict."""
    abandoned_logins.clear()
    attempt.sends_credentials = leaf.has_credentials
    try:
        with Secrets(leaf.secrets, str(leaf)):
            return session.probe(leaf, attempt)
    except NotReady as error:
        return error.verdict
    finally:
        if attempt.kept is not None:
            attempt.kept.close()


def built(text: str, variables: dict[str, str]) -> Node:
    """Return the only target or group that a text, such as `auto`, means with some variables."""
    (node,) = expanded(reading.parse_all([(text, "")], variables), variables).members
    return node


def single(text: str, variables: dict[str, str]) -> Target:
    """Like `built`, for a text that does not mean a group."""
    target = built(text, variables)
    assert isinstance(target, Target)
    return target


def guessed(**variables: str) -> Target:
    """Return the only anonymous target that `auto` finds in some variables."""
    return single("auto#login=false", variables)


def ask_with(text: str, **variables: str) -> Verdict:
    """Return the verdict on `auto` or `env(NAME)`. Of alternatives, one must be ready."""
    verdicts = []
    for target in leaves(built(text, variables)):
        attempt = Attempt(clock.monotonic() + target.attempt_seconds, Shared())
        verdicts.append(verdict_on(target, attempt))
        if verdicts[-1].ready:
            return verdicts[-1]
    return verdicts[0]


def ask_auto(**variables: str) -> Verdict:
    """Make one attempt without credentials on the only server that `auto` finds."""
    return ask_with("auto#login=false", **variables)
