"""Read `auto` with its options. It stands for the targets that `discovery` finds later."""

from collections.abc import Iterable
from typing import NoReturn

from service_precheck.core.errors import invalid
from service_precheck.targets.groups import AUTO, Node, is_auto
from service_precheck.targets.masking import mask
from service_precheck.targets.target import Form, Option, Scheme, Target
from service_precheck.targets.values import DURATION, FLAG, PATH, TEXT

from .option_reader import read_options


def _probe(*_: object) -> NoReturn:
    raise AssertionError("the caller must replace auto with the targets that it finds")


class _Pattern(Option):
    """An option in which people may paste a variable's value instead of its name."""

    def shown(self, value: object) -> str:
        """Return a pattern, or only the harmless start of a URL or a connection string."""
        text = str(value)
        return mask(text) if set(text) & set("@=?") else text


SCHEME = Scheme(
    AUTO,
    Form.OBJECT,
    _probe,
    proves="the databases, caches, queues and search servers in the environment variables answer",
    not_proves="that they accept the application's credentials, because the gate sends none",
    example="auto#ignore=REDIS_HOST",
    options=(
        _Pattern(
            "ignore", TEXT, "a variable, HOST or HOST:PORT to drop; * is a wildcard", many=True
        ),
        Option(
            "file",
            PATH,
            "also read this YAML, JSON, TOML, INI, properties or dotenv file",
            many=True,
        ),
        Option(
            "timeout",
            DURATION,
            "start without a server after this long (default: 1m for Redis and Memcached, 3m for "
            "others, and never with --timeout)",
        ),
        Option("optional", FLAG, "report the servers, but do not wait for them", False),
    ),
    common=(),
)


def read(text: str) -> Target:
    """Return the target for `auto#OPTION=VALUE`. Raises UsageError."""
    _, *options = text.split("#")
    target = Target(SCHEME, host=AUTO, bare=True, given=read_options(options, SCHEME))
    if any(set(pattern) & set(", \n") for pattern in target.texts("ignore")):
        advice = "repeat the option, as in auto#ignore=REDIS_HOST#ignore=old-db"
        raise invalid("#ignore= takes one variable or host", advice, part="#ignore=")
    if any("://" in path for path in target.texts("file")):
        raise invalid("#file= cannot read a URL", "write the path of a file", part="#file=")
    return target


def merged(nodes: Iterable[Node]) -> Target:
    """Return one `auto` with the options of all that are among the nodes."""
    given = tuple(pair for node in nodes if is_auto(node) for pair in node.given)
    return Target(SCHEME, host=AUTO, bare=True, given=given)
