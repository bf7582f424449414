"""Read any URL or connection string. The docstring of the package describes the steps."""

from collections.abc import Callable, Mapping
from importlib import import_module

from service_precheck.core.errors import InvalidInput, UsageError, invalid
from service_precheck.core.secret_names import is_secret, password_start

from . import connectors
from .connection import Connection, Parts, Unsupported
from .formats import url
from .kinds import SEVERAL_URLS, Format, Kind, kind_of, precedes_url
from .services import other
from .text import Text

# The module under `formats` for each format. A run loads only those that it needs.
_FORMATS = {
    Format.URL: "url",
    Format.JDBC: "url",
    Format.R2DBC: "url",
    Format.LIBPQ: "keywords",
    Format.PDO: "keywords",
    Format.GO: "go",
    Format.DOTNET: "dotnet",
    Format.DOTNET_REDIS: "dotnet",
    Format.SQL_SERVER: "sql_server",
    Format.ORACLE: "oracle",
}
_DOTNET = (Format.DOTNET, Format.DOTNET_REDIS)
# Celery accepts a list of brokers with these schemes: `amqp://one;amqp://two`.
_BROKERS = ("amqp", "amqps", "kafka", "redis", "rediss", "sentinel")
_MISPLACED_PASSWORD = InvalidInput(
    "the password is inside the value of another setting, which the output would show",
    "correct the separator before it (? or & in a URL), or use #password-file=PATH",
)


def read(text: Text, environment: Mapping[str, str]) -> Connection:
    """Return what a string requires. `environment` may contain the variables of libpq.

    Raises UsageError if it is unclear which hosts the string names.
    """
    _check_printable(text)
    connectors.reject_scheme(text.outline)
    kind = kind_of(text.outline)
    if kind.scheme == "nats" and len(urls := text.split(", *(?=nats://)")) > 1:
        from .services import nats  # noqa: PLC0415 rarely needed

        return nats.merged([read(part, environment) for part in urls])
    rest = text[len(kind.prefix) :]
    if kind.format in (Format.URL, Format.JDBC, Format.R2DBC) and precedes_url(rest.outline):
        raise UsageError(SEVERAL_URLS)
    if not kind.service and kind.format not in _DOTNET:
        return other.read(rest, kind)
    module = import_module(f".formats.{_FORMATS[kind.format]}", __package__)
    split: Callable[[Text, Kind], Parts] = module.split
    return interpret(split(rest, kind), environment)


def readings_of(text: Text, environment: Mapping[str, str]) -> list[Connection]:
    """Return both meanings of a string of .NET that fits just PostgreSQL and MySQL, or else none.

    Each has the stricter TLS mode, and the unsupported settings of both. Raises UsageError.
    """
    kind = kind_of(text.outline)
    if kind.format is not Format.DOTNET or kind.prefix:
        return []
    from .formats import dotnet  # noqa: PLC0415 rarely needed

    protocols = ("postgresql", "mysql")
    if dotnet.possible_databases(text) != set(protocols):
        return []
    _check_printable(text)
    first, second = (
        interpret(dotnet.split(text, Kind(Format.DOTNET, name)), environment) for name in protocols
    )
    demands = first.demands.with_more(second.demands)
    unsupported = first.unsupported + second.unsupported
    return [found._replace(demands=demands, unsupported=unsupported) for found in (first, second)]


def split_general_url(text: Text, of_service: Kind) -> Parts:
    """Return the parts of a URL like `http://` or `tcp://`, for a service that it does not name.

    Raises UsageError as `read` does.
    """
    _check_printable(text)
    rest = text[len(kind_of(text.outline).prefix) :]
    if precedes_url(rest.outline):
        raise UsageError(SEVERAL_URLS)
    return url.split(rest, of_service)


def _check_printable(text: Text) -> None:
    if not text.outline.isprintable():
        raise invalid("a character is not printable", "remove it, or percent-encode it")


def interpret(parts: Parts, environment: Mapping[str, str]) -> Connection:
    """Return what the parts of a string mean to its service. Raises UsageError as `read` does."""
    connectors.reject_parameters(parts)
    name = "dotnet" if parts.kind.format in _DOTNET else parts.kind.service
    module = import_module(f".services.{name}", __package__)
    problems = parts.problems
    if _has_misplaced_password(parts):
        problems += (_MISPLACED_PASSWORD,)
    try:
        found: Connection = module.read(parts, environment)
    except UsageError:
        if problems:
            # It is the more likely cause.
            raise UsageError(problems[0]) from None
        raise
    unsupported = (*map(Unsupported, problems), *found.unsupported)
    return found._replace(unsupported=unsupported, notes=parts.notes + found.notes)


def _has_misplaced_password(parts: Parts) -> bool:
    """Return True for `?user=app;password=x`. Only a secret may contain any text."""
    fields = (("user", parts.user), ("database", parts.database), *parts.parameters)
    return any(
        password_start(value) and not (password_start(f"{name}=") or is_secret(name))
        for name, value in fields
    )


def brokers_in(text: Text) -> list[Text]:
    """Return the URLs in Celery's list of alternative brokers, or none for any other text."""
    if ";" not in text:
        return []
    urls = text[: len(text.outline.rstrip(";"))].split(r"; *(?=\w+://)")
    is_list = len(urls) > 1 or text.outline.endswith(";")
    return (
        urls if is_list and all(kind_of(part.outline).scheme in _BROKERS for part in urls) else []
    )
