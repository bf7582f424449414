"""Read the URLs of drivers, such as `jdbc:postgresql://db/shop?user=app`.

The module `urls` of a protocol knows how its drivers read them, and returns a `DriverAddress`.
This module writes it as a target.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import TYPE_CHECKING

from service_precheck.core.errors import InvalidInput, UsageError, invalid
from service_precheck.core.text import percent_decoded
from service_precheck.net.addresses import is_address
from service_precheck.targets import schemes
from service_precheck.targets.groups import GROUP_OPTIONS, as_member
from service_precheck.targets.options import misplaced
from service_precheck.targets.options.security import SLASH_IN_PASSWORD
from service_precheck.targets.target import (
    MAX_TARGET_LENGTH,
    Scheme,
    cut_password,
    quoted,
    second_query,
    unknown_notes,
    written_userinfo,
)

from .userinfo import check_unambiguous, precedes_url, without_wrapper

if TYPE_CHECKING:
    from .demands import Demands

SQL_SERVER = ("jdbc:sqlserver://", "sqlserver://")
# PHP's names for its drivers.
_PDO = {"mysql": "mysql", "pgsql": "postgresql"}
# Celery's library kombu has default credentials for these schemes.
_OF_KOMBU = ("librabbitmq", "pyamqp")
# Go's driver for MySQL has the network before the address: `app@tcp(db:3306)/shop`. golang-migrate
# adds `mysql://`.
_GO = ("tcp(", "unix(")
# libpq's connection strings start with one of these: `host=db dbname=shop`.
_LIBPQ = ("host", "hostaddr", "port", "dbname", "user", "password", "sslmode", "application_name")
_SQLITE = ("sqlite", "sqlite3", "sqlite+aiosqlite", "sqlite+pysqlite", "spatialite")
# Celery accepts a list of brokers with these schemes: `amqp://one;amqp://two`.
_BROKERS = ("amqp", "amqps", "kafka", "redis", "rediss", "sentinel")
_WAIT_FOR_MIGRATIONS = ("migration", "migration-dir")
_IMPLY_TLS = ("ca=", "cert=", "alpn=", "min-days=")
# These characters would end the host.
_ENCODED = {ord(mark): f"%{ord(mark):02X}" for mark in "#/?@"}
# Starts an escape in a connection string, where a % alone is ordinary text. Users write `%24` for a
# `$` there.
_ESCAPE = "%$%"
# The starts of .NET's connection strings: `Host=db;` and `cache:6379,ssl=`. Most targets do not
# need these patterns, so `re` compiles them at their first use.
_DOTNET = r"dotnet:[A-Za-z]+:|(?i:trusted_)?[A-Za-z][A-Za-z -]*=[^;#]*;"
_DOTNET_REDIS = (
    r"dotnet:redis:|(?![\w.-]++:\d*+[^, ])[\w.:\[\] -]++,(?>(?:[\w.:\[\] -]*+,)*)[\w%$ ]+="
)


class DriverAddress:
    """What a driver connects to, and what it requires.

    hosts: each host as in a target, with or without a port.
    path: a database or a virtual host, decoded and without the slash before it.
    scheme: the name of our scheme, if the parameters change it.
    demands: the security settings, or None if there are none, or if they stay in `query`.
    inherits_tls: True if the URL leaves the mode of TLS to environment variables.
    options: options of the gate, as `NAME=VALUE`, that require the same as the other parameters.
    group: how many of several hosts the driver needs: "any", "all", or "first" for the first one
        and any of the others. It is "" if a target can contain them all.
    query: parameters that the scheme reads itself, as in the URL.
    default_credentials: the user and the password that the driver takes if the URL lacks them.
    password_variable: the variable from which the driver takes a user's missing password, or "".
    creates_database: True if the driver creates a database that is missing.
    migration_table: the table of migrations, if the URL names one.
    needs: options that the user must add, each with the error if it is missing.
    unknown: the parameters that the gate does not know, with their values.
    notes: sentences for the start of the log.
    """

    def __init__(
        self,
        hosts: list[str],
        user: str = "",
        password: str = "",
        path: str = "",
        group: str = "any",
    ) -> None:
        self.hosts = hosts
        self.user = user
        self.password = password
        self.path = path
        self.scheme = ""
        self.demands: Demands | None = None
        self.inherits_tls = False
        self.options: list[str] = []
        self.group = group
        self.query = ""
        self.default_credentials = ("", "")
        self.password_variable = ""
        self.creates_database = False
        self.migration_table = ""
        self.needs: dict[str, InvalidInput] = {}
        self.unknown: dict[str, str] = {}
        self.notes: list[str] = []


def split(url: str) -> DriverAddress:
    """Split `//USER:PASSWORD@HOST:PORT,HOST/PATH`, and leave out the query.

    Raises UsageError if the password contains a slash or a question mark.
    """
    rest = url.removeprefix("//").partition("?")[0]
    authority, _, path = rest.partition("/")
    userinfo, _, hosts = authority.rpartition("@")
    user, _, password = userinfo.partition(":")
    if any(":" in host and is_address(host) for host in hosts.split(",")):
        raise invalid("an IPv6 address needs brackets", "write [ADDRESS]:PORT", part=hosts)
    if password and "@" in path:
        raise UsageError(SLASH_IN_PASSWORD)
    if error := cut_password(authority, url.partition("?")[2]):
        raise UsageError(error)
    return DriverAddress(
        [host for host in hosts.split(",") if host],
        percent_decoded(user),
        percent_decoded(password),
        percent_decoded(path),
    )


def pairs(url: str) -> list[tuple[str, str]]:
    """Return the names and decoded values of the parameters in a URL. Raises UsageError."""
    query = url.partition("?")[2]
    if error := second_query(query):
        raise UsageError(error)
    given = (pair.partition("=") for pair in query.split("&") if pair)
    return [(percent_decoded(name), percent_decoded(value)) for name, _, value in given]


def literal(text: str) -> str:
    """Encode a connection string that its driver does not decode, so that decoding restores it.

    Only `%23` and `%24` stand for `#` and `$`, because these two have a meaning in targets. The
    escapes from `as_value` become ordinary ones, so split the result before you decode it.
    """
    return "%".join(
        part.replace("%", "%25").replace("%2523", "%23").replace("%2524", "%24")
        for part in text.split(_ESCAPE)
    )


def as_value(text: str) -> str:
    """Encode a text for a connection string, so that none of its characters counts as syntax."""
    return quoted(text, b" '\"\\;=&?@$(){},").replace("//", "%2F%2F").replace("%", _ESCAPE)


def as_settings(text: str) -> str:
    """Encode whole settings for a connection string, so that `literal` keeps even their `%23`."""
    return text.replace("%", "%25").replace("#", "%23").replace("$", "%24").replace("%", _ESCAPE)


def has_reader(text: str) -> bool:
    """Return True if `translate` knows the driver of a server's URL or connection string."""
    return text.startswith((*SQL_SERVER, "jdbc:oracle:")) or _driver(text)[1] in schemes.DRIVERS


def is_dotnet(text: str) -> bool:
    """Return True if a target starts like a connection string of .NET."""
    address = text.partition("#")[0]
    if "=" not in address and not address.startswith("dotnet:"):
        return False
    if _starts_like_libpq(address):
        return False
    return bool(re.match(_DOTNET, address)) or is_dotnet_redis(address)


def is_dotnet_redis(text: str) -> bool:
    """Return True if a target starts like a connection string of StackExchange.Redis."""
    return bool(re.match(_DOTNET_REDIS, text))


def ends_in_dotnet_value(text: str) -> bool:
    """Return True if the start of a connection string of .NET ends inside a value."""
    if is_dotnet_redis(text):
        return "=" in text.rpartition(",")[2]
    whole_settings = (
        r"""(?>(?:[^=]*+= *+(?:(?>(?:"[^"]*+")+)|(?>(?:'[^']*+')+)|(?!["']))[^;]*+;)*)"""
    )
    return bool(re.match(f"{whole_settings}[^=]*=", text))


def ends_in_value(text: str) -> bool:
    """Return True if a text ends inside a value in a connection string of libpq or PHP."""
    in_quotes = text.replace("\\'", "").count("'") % 2 == 1
    is_between = text.endswith((" ", ";")) and not text.rstrip().endswith(("=", "\\"))
    return _driver(text)[0] in ("libpq", "pdo") and (in_quotes or not is_between)


def with_port(host: str, port: str) -> str:
    """Return a host as in a target, with a port unless it has one already. `port` may be empty."""
    if host.count(":") > 1 and not host.startswith("["):
        host = f"[{host}]"
    has_port = ":" in host.rpartition("]")[2]
    if has_port or not port:
        return host
    return f"{host}:{port}"


def _is_sqlite(url: str) -> bool:
    """Return True for a URL like `sqlite:///shop.db`, `sqlite3:shop.db` or `jdbc:sqlite:shop`."""
    scheme, _, rest = url.lower().removeprefix("jdbc:").partition(":")
    is_host = not rest or rest[0].isdecimal()
    return without_wrapper(scheme) in _SQLITE and not is_host and not precedes_url(rest)


def _brokers(url: str) -> list[str]:
    """Return the URLs in Celery's list of alternative brokers, or none for any other text."""
    if ";" not in url:
        return []
    urls = re.split(r"; *(?=\w+://)", url.rstrip(";"))
    are_brokers = all(_driver(part)[1] in (*_BROKERS, *_OF_KOMBU) for part in urls)
    return urls if urls != [url] and are_brokers else []


def translate(text: str, environment: Mapping[str, str]) -> tuple[str, list[str]]:
    """Return the target or group that requires the same as a driver's URL, and notes for the log.

    The target is "" if the text is not for a known driver. `environment` may contain the
    variables of libpq. Raises UsageError.
    """
    url, *given = text.split("#")
    if url.startswith((*SQL_SERVER, "jdbc:oracle:")):
        target, notes = schemes.protocol("sql.jdbc").read(url, given)
        return "#".join((target, *given)), list(notes)
    if _is_sqlite(url) and {"table", "query"}.isdisjoint(map(_name_of, given)):
        misplaced.reject_in_query(url, dict(pairs(url)), schemes.protocol("sql.probe").SCHEME)
        # Each framework spells the path in its own way, and only these options need it.
        return "#".join(("sqlite://", *given)), []
    if brokers := _brokers(url):
        return _any_broker(brokers, given)
    driver, name, rest = _driver(url)
    # Only the clients of NATS repeat the scheme in a list of hosts.
    has_several_urls = rest.startswith("//") and precedes_url(rest) and name != "nats"
    if name not in schemes.DRIVERS or has_several_urls:
        return "", []
    module = schemes.protocol(schemes.DRIVERS[name])
    address: DriverAddress = module.read(name, driver, rest, environment)
    if not address.scheme:
        address.scheme = name.partition("+")[0]
    return as_target(address, given, url)


def _any_broker(urls: list[str], given: list[str]) -> tuple[str, list[str]]:
    """Like `translate`, for URLs of which one must be ready."""
    of_group, of_members = _divide_options(given)
    _check_size(len(urls), "#".join(of_members))
    members = []
    notes: list[str] = []
    for url in dict.fromkeys(urls):
        text = "#".join((url, *of_members))
        notes += check_unambiguous(text)
        target, own_notes = translate(text, {})
        members.append(as_member(target or text))
        notes += own_notes
    return "#".join((f"any({', '.join(members)})", *of_group)), list(dict.fromkeys(notes))


def as_target(address: DriverAddress, given: list[str], url: str) -> tuple[str, list[str]]:
    """Like `translate`, for an address that has its scheme. `given` has the user's options."""
    names = set(map(_name_of, given))
    _add_default_credentials(address, names)
    if address.user:
        names.add("user")
    if "insecure" in names:
        names.add("ca")
    if errors := [error for option, error in address.needs.items() if option not in names]:
        raise UsageError(*errors)
    scheme = schemes.built_in(address.scheme)
    assert scheme is not None
    misplaced.reject_in_query(url, address.unknown, scheme)
    address.options = _security_options(address, scheme, given, url) + address.options
    _adapt_to_migrations(address, names)
    notes = [*address.notes, *unknown_notes(address.unknown, url)]
    return _written(scheme.name, address, given), notes


def _add_default_credentials(address: DriverAddress, options: set[str]) -> None:
    """Add the driver's default user and password, unless the URL or these options have them."""
    user, password = address.default_credentials
    if not address.user and "user" not in options:
        address.user = user
    if address.password or not options.isdisjoint(("password-env", "password-file", "aws-iam")):
        return
    address.password = password
    if address.password_variable and (address.user or "user" in options):
        address.options.append(f"password-env={address.password_variable}")
        address.notes.append(f"the target has no password, so it uses {address.password_variable}")


def _adapt_to_migrations(address: DriverAddress, options: set[str]) -> None:
    """Apply the parameters whose meaning depends on whether something else migrates."""
    is_waiting = not options.isdisjoint(_WAIT_FOR_MIGRATIONS)
    if is_waiting and address.migration_table:
        address.options.append(f"migration-table={quoted(address.migration_table)}")
    if not is_waiting and address.creates_database:
        # The application creates the database, so the gate must not wait for it.
        address.path = ""


def _security_options(
    address: DriverAddress, scheme: Scheme, given: list[str], url: str
) -> list[str]:
    """Return the options that honour the demands of a URL. Raises UsageError if none can."""
    demands = address.demands
    if demands is None:
        return []
    if address.inherits_tls and any(option.startswith(_IMPLY_TLS) for option in given):
        # These imply `#tls=require`, which a variable must not weaken.
        demands = demands.overridden_by(["tls=require"])
    if scheme.option("ca"):
        demands = demands.overridden_by(given)
    if errors := list(demands.errors(scheme, address.unknown, url)):
        raise UsageError(*errors)
    options = demands.options(scheme)
    if any(option.startswith(("ca=", "server-name=", "min-days=")) for option in given):
        # These imply `#tls`.
        return _without_conflicts(options, ["tls"])
    return options


def _driver(url: str) -> tuple[str, str, str]:
    """Return the driver that a URL is for, the name of our scheme, and the rest of the URL.

    The driver is "" if the URL does not name one. All three are "" for a text that is not a
    driver's URL.
    """
    start, separator, rest = url.partition("://")
    if start.startswith(("jdbc:", "r2dbc:", "r2dbcs:")) and url.count(":") > 1:
        return _java_driver(url)
    if separator:
        return _driver_of_url(start.lower(), f"//{rest}")
    return _driver_of_string(url)


def _java_driver(url: str) -> tuple[str, str, str]:
    api, name, rest = url.split(":", 2)
    inner, _, after = rest.partition(":")
    # Some drivers wrap another one, as in `jdbc:p6spy:postgresql://db/shop`.
    is_wrapper = schemes.canonical(name) not in schemes.DRIVERS
    if is_wrapper and schemes.canonical(inner) in schemes.DRIVERS:
        name, rest = inner, after
    return f"{api}:{name}", schemes.canonical(name), rest


def _driver_of_url(scheme: str, rest: str) -> tuple[str, str, str]:
    name = without_wrapper(scheme)
    if name in _OF_KOMBU:
        return "kombu", name, rest
    driver = ""
    if name not in schemes.DRIVERS:
        name, _, driver = name.partition("+")
    if name == "mysql" and any(network in rest for network in _GO):
        driver = "migrate"
    return driver, schemes.canonical(name), rest


def _driver_of_string(text: str) -> tuple[str, str, str]:
    name, _, rest = text.partition(":")
    if name in _PDO and "=" in rest:
        return "pdo", _PDO[name], rest
    has_network = text.startswith(_GO) or any(f"@{network}" in text for network in _GO)
    if has_network and " " not in text.partition("(")[0]:
        return "go", "mysql", text
    if "=" in text and _starts_like_libpq(text):
        return "libpq", "postgresql", text
    return "", "", ""


def _starts_like_libpq(text: str) -> bool:
    return text.partition("=")[0].strip() in _LIBPQ and ";" not in text.split(maxsplit=1)[0]


def _written(scheme: str, address: DriverAddress, given: list[str]) -> str:
    """Return an address as a target, or as a group of targets. `given` contains further options."""
    start = f"{scheme}://{written_userinfo(address.user, address.password)}"
    path = f"/{quoted(address.path, b'/?@ $')}" if address.path or address.query else ""
    if address.query:
        path += f"?{address.query}"
    own = _without_conflicts(address.options, given)
    # Hosts from parameters are decoded. An encoded `#` must not start an option here.
    hosts = [host.translate(_ENCODED) for host in address.hosts]
    if len(hosts) < 2 or not address.group:
        return "#".join((f"{start}{','.join(hosts)}{path}", *own, *given))
    of_group, of_members = _divide_options(given)
    own += of_members
    _check_size(len(hosts), "#".join((start, path, *own)))
    members = [as_member("#".join((f"{start}{host}{path}", *own))) for host in hosts]
    if address.group == "first":
        group = f"all({members[0]}, any({', '.join(members[1:])}))"
    else:
        group = f"{address.group}({', '.join(members)})"
    return "#".join((group, *of_group))


def _divide_options(given: list[str]) -> tuple[list[str], list[str]]:
    """Return the options that belong to a whole group, and those for each of its members."""
    common = [option.name for option in GROUP_OPTIONS]
    of_group = [option for option in given if _name_of(option) in common]
    return of_group, [option for option in given if _name_of(option) not in common]


def _check_size(count: int, shared: str) -> None:
    """Raise UsageError before building a group in which each member repeats too much text."""
    if count * len(shared) > MAX_TARGET_LENGTH:
        raise invalid("the URL has too many hosts for its length", "write several targets")


def _without_conflicts(options: list[str], given: list[str]) -> list[str]:
    """Return the options from a URL, except those that options of the user replace."""
    names = set(map(_name_of, given))
    return [option for option in options if _name_of(option) not in names]


def _name_of(option: str) -> str:
    return option.partition("=")[0]
