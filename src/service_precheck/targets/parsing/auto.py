"""Read `auto` with its options. It stands for the targets that `discovery` finds later."""

from collections.abc import Iterable
from typing import NoReturn

from service_precheck.core.errors import invalid
from service_precheck.targets.groups import AUTO, Node, is_auto
from service_precheck.targets.options.auto import FILE, IGNORE
from service_precheck.targets.target import OPTIONAL, TIMEOUT, Form, Scheme, Target

from .option_reader import read_options


def _probe(*_: object) -> NoReturn:
    raise AssertionError("the caller must replace auto with the targets that it finds")


SCHEME = Scheme(
    AUTO,
    Form.OBJECT,
    _probe,
    proves="the databases, caches, queues and search servers in the environment variables answer",
    not_proves="that they accept the application's credentials, because the gate sends none",
    example="auto#ignore=REDIS_HOST",
    options=(
        IGNORE,
        FILE,
        TIMEOUT.replace(
            meaning="start without a server after this long (default: 1m for Redis and "
            "Memcached, 3m for others, and never with --timeout)"
        ),
        OPTIONAL.replace(meaning="report the servers, but do not wait for them"),
    ),
    common=(),
)


def read(text: str) -> Target:
    """Return the target for `auto#OPTION=VALUE`. Raises UsageError."""
    _, *options = text.split("#")
    target = Target(SCHEME, host=AUTO, bare=True, given=read_options(options, SCHEME))
    if any(set(pattern) & set(", \n") for pattern in target[IGNORE]):
        advice = "repeat the option, as in auto#ignore=REDIS_HOST#ignore=old-db"
        raise invalid("#ignore= takes one variable or host", advice, part="#ignore=")
    if any("://" in path for path in target[FILE]):
        raise invalid("#file= cannot read a URL", "write the path of a file", part="#file=")
    return target


def merged(nodes: Iterable[Node]) -> Target:
    """Return one `auto` with the options of all that are among the nodes."""
    given = tuple(pair for node in nodes if is_auto(node) for pair in node.given)
    return Target(SCHEME, host=AUTO, bare=True, given=given)
