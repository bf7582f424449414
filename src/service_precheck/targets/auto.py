"""The target `auto` and its options. `auto.planning` replaces it with the servers later."""

from collections.abc import Iterable, Iterator
from typing import NoReturn

from service_precheck.core.errors import InvalidInput, UsageError, invalid

from .common_options import INTERVAL, NEVER_LOCKS, OPTIONAL, TIMEOUT
from .groups import AUTO, Node, is_auto
from .masking import mask
from .option import Option
from .target import Form, Scheme, Target
from .values import DURATION, FLAG, PATH, TEXT, ValueKind


class _Pattern(Option[tuple[str, ...]]):
    """An option in which people may paste a variable's value instead of its name."""

    def shown(self, value: object) -> str:
        """Return a pattern, or only the harmless start of a URL or a connection string."""
        text = str(value)
        return mask(text) if set(text) & set("@=?") else text


LOGIN = Option(
    "login", FLAG, "log in with the application's settings; =false sends no password", True
)
REQUIRED = Option(
    "required", FLAG, "never start without a server, and fail if there is none", False
)
IGNORE = _Pattern(
    "ignore", TEXT, "a variable, HOST or HOST:PORT to drop; * is a wildcard", many=True
)
FILE = Option(
    "file", PATH, "also read this YAML, JSON, TOML, INI, properties or dotenv file", many=True
)


def _read_timeout(text: str) -> float:
    """Read a duration. People write `0` or `never` for the default."""
    try:
        return DURATION.read(text)
    except UsageError as error:
        found = error.errors[0]
        advice = f"{found.correction}; to wait for ever, remove #timeout"
        raise invalid(found.problem, advice) from None


def _probe(*_: object) -> NoReturn:
    raise AssertionError("the caller must replace auto with the targets that it finds")


def _check(target: Target) -> Iterator[InvalidInput]:
    if target[REQUIRED] and target[OPTIONAL]:
        advice = "remove #optional, and add env(NAME)#optional for each server that may be down"
        yield InvalidInput("#required and #optional contradict each other", advice)
    if any(set(pattern) & set(", \n") for pattern in target[IGNORE]):
        advice = "repeat the option, as in auto#ignore=REDIS_HOST#ignore=old-db"
        yield InvalidInput("#ignore= takes one variable or host", advice, part="#ignore=")
    if any("://" in path for path in target[FILE]):
        yield InvalidInput("#file= cannot read a URL", "write the path of a file", part="#file=")


SCHEME = Scheme(
    AUTO,
    Form.OBJECT,
    _probe,
    proves="the databases, caches, queues and search servers in the environment variables accept "
    "the application's login, and take writes",
    not_proves="that the application's tables exist, or that its user may write to them",
    example="auto#ignore=REDIS_HOST",
    options=(
        LOGIN,
        REQUIRED,
        IGNORE,
        FILE,
        TIMEOUT.replace(
            kind=ValueKind(DURATION.shape, _read_timeout, DURATION.write),
            meaning="start without a server after this long, or fail with #required",
        ),
        OPTIONAL.replace(meaning="report the servers, but do not wait for them"),
        INTERVAL,
        NEVER_LOCKS.replace(meaning="the servers lock no account, so retry refused logins quickly"),
    ),
    check=_check,
    common=(),
)


def merged(nodes: Iterable[Node]) -> Target:
    """Return one `auto` with the options of all that are among the nodes."""
    given = tuple(pair for node in nodes if is_auto(node) for pair in node.given)
    if (LOGIN.name, False) in given:
        # No other list of targets may undo this.
        given = tuple(pair for pair in given if pair[0] != LOGIN.name) + LOGIN.given(False)
    return Target(SCHEME, host=AUTO, bare=True, given=given)
