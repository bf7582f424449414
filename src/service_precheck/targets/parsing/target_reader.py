"""Read one target in the gate's own syntax.

Only a word before `://` is a scheme. Each `#` starts an option, because no protocol sends that part
of a URL. The functions in this module raise UsageError.
"""

import re
from collections.abc import Iterator, Mapping

from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError, invalid, origin
from service_precheck.core.secrets import Password, Secrets
from service_precheck.net.addresses import is_address, is_name, one_spelling, read_port
from service_precheck.system import extras
from service_precheck.system.environment import secret_problem
from service_precheck.targets import schemes
from service_precheck.targets.drivers.userinfo import precedes_url
from service_precheck.targets.masking import redacted
from service_precheck.targets.options import proxies
from service_precheck.targets.options.security import UNENCODED_CREDENTIALS, wants_tls
from service_precheck.targets.target import (
    IN_PATH,
    Form,
    Scheme,
    Target,
    cut_password,
    is_usual_name,
    password_start,
)
from service_precheck.targets.values import VARIABLE

from . import guesses
from .option_reader import decode, read_options

_INSTANCE_OR_NOTHING = r"([\w.-]+\\\w+)(?::(\d{1,5}))?|"  # HOST\INSTANCE:PORT


def read_target(text: str, environment: Mapping[str, str] | None) -> Target:
    """Return the target that a text describes.

    `environment` contains the variables with passwords, or is None if nothing will be probed.
    """
    address, *options = text.split("#")
    name, separator, rest = address.partition("://")
    if not separator:
        # Check a connection if there is a port, else look up the name.
        has_port = ":" in address.rpartition("]")[2]
        name = "tcp" if has_port else "dns"
        rest = address
    if " #" in text:
        raise invalid("there is a space before a #", "remove it", part=" #")
    scheme = _load_scheme(name, address)
    if text.count("://") > 1 and _has_second_url(rest, options):
        raise UsageError(guesses.several_urls(scheme))
    try:
        target = _read_parts(Target(scheme, bare=not separator), rest, options)
    except Exception as error:
        if isinstance(error, UsageError) or scheme.name in schemes.BUILT_IN or scheme.has_driver:
            raise
        package = schemes.package_of(name.lower())
        message = f"the package {package}, which adds {name}://, has a defect: {origin(error)}"
        raise invalid(message, "report it to the authors of the package") from None
    if environment is None:
        return target
    problems = list(_missing_secrets(target, environment))
    if missing := extras.missing("this target", scheme.requires(target)):
        problems.insert(0, InvalidInput(missing.problem, missing.remedy))
    if problems:
        raise UsageError(*problems)
    if proxies.PROXY in scheme.options:
        proxies.check_variables(target, environment, wants_tls(target))
    return target


def _has_second_url(rest: str, options: list[str]) -> bool:
    if precedes_url(rest):
        return True
    return any(precedes_url(option, ",") for option in options)


def _load_scheme(name: str, address: str) -> Scheme:
    try:
        scheme = schemes.load(name.lower()) if name.isascii() and name else None
    except schemes.Unusable as error:
        is_missing = isinstance(error.__cause__, ImportError)
        advice = (
            "install it with its dependencies"
            if is_missing
            else "report this to the package's authors"
        )
        raise invalid(f"the package that adds {name}:// does not load: {error}", advice) from None
    if scheme is None:
        raise UsageError(guesses.unknown_scheme(address))
    return scheme


def _read_parts(target: Target, rest: str, options: list[str]) -> Target:
    """Fill an empty target with its address and options. Code of other packages runs here."""
    scheme = target.scheme
    # If an @ follows the host, other messages might repeat a part of a password as a path.
    may_be_cut = scheme.form != Form.PATH and "@" in _split_authority(rest)[1]
    if any("@" in option.partition("=")[0] for option in options):
        raise UsageError(UNENCODED_CREDENTIALS)
    problems: tuple[InvalidInput, ...] = ()
    try:
        target = _with_address(target, rest)
    except UsageError as error:
        if target.bare and (guess := guesses.without_scheme(rest)):
            raise UsageError(guess) from None
        problems = (UNENCODED_CREDENTIALS,) if may_be_cut else error.errors
    try:
        with Secrets() as secrets:
            given = read_options(options, scheme)
    except UsageError as error:
        raise UsageError(*problems, *error.errors) from None
    if problems:
        raise UsageError(*problems)
    target = target.replace(given=given, secrets=tuple(secrets.values))
    if problems := _check(target):
        raise UsageError(UNENCODED_CREDENTIALS) if may_be_cut else UsageError(*problems)
    return target.replace(notes=scheme.notes(target)) if scheme.notes else target


def _check(target: Target) -> tuple[InvalidInput, ...]:
    """Return the problems that the scheme finds. They may quote what a valid target would show."""
    try:
        errors = target.scheme.errors(target)
    except UsageError as error:
        errors = error.errors
    errors = tuple(found._replace(kind=ErrorKind.COMBINATION) for found in errors)
    return redacted(errors, target.secrets)


def _split_authority(rest: str) -> tuple[str, str]:
    """Split the text after `://` before its path or query."""
    authority = re.split("[/?]", rest, maxsplit=1)[0]
    return authority, rest.removeprefix(authority)


def _with_address(target: Target, rest: str) -> Target:
    """Return the target with the fields in `rest`, the text between its scheme and its options."""
    scheme = target.scheme
    if scheme.form == Form.PATH:
        _check_file_path(scheme, rest)
    if scheme.form in (Form.PATH, Form.OBJECT):
        target = target.replace(path=decode(rest))
    else:
        target = _with_url(target, *_split_authority(rest))
    if password_start(target.path):
        advice = "use #password-file=PATH" if scheme.option("password-file") else "remove it"
        message = "the path contains a password, which the output would show"
        raise invalid(
            message, f"{advice}; only a ? starts the parameters of a URL", part=target.path
        )
    return target


def _check_file_path(scheme: Scheme, path: str) -> None:
    if not path.startswith("/"):
        raise invalid("the path is not absolute", guesses.expected_form(scheme), part=path)
    if " " in path:
        advice = "write each argument as #arg=" if scheme.option("arg") else "write %20 for it"
        raise invalid("the path contains a space", advice, part=path[path.index(" ") :])
    for mark in IN_PATH.decode():
        if mark in path:
            advice = f"name one file, or write %{ord(mark):02X} if it is a part of the name"
            raise invalid(f"{mark!r} is not a wildcard", advice, part=mark)


def _with_url(target: Target, authority: str, tail: str) -> Target:
    scheme = target.scheme
    userinfo, at, where = authority.rpartition("@")
    if scheme.has_driver:
        where, tail = schemes.protocol("sql.jdbc").normalized(scheme.name, where, tail)
    target = _with_hosts(target, where, tail)
    if scheme.form in (Form.NAME, Form.HOST_PORT):
        expected = guesses.expected_form(scheme)
        if at:
            raise invalid(f"{scheme.name}:// does not take credentials", expected, part=authority)
        if tail not in ("", "/"):
            raise invalid(f"{scheme.name}:// takes no path", expected, part=tail)
        return target
    if found := re.search("[^!-~].*", tail):
        message = "the path or query contains a space or a character that is not ASCII"
        raise invalid(message, "percent-encode it, as in %20 for a space", part=found[0])
    path, _, query = tail.partition("?")
    if error := cut_password(authority, query):
        raise UsageError(error)
    user, _, password = map(decode, userinfo.partition(":"))
    if not path:
        path = "/"
    return target.replace(path=path, query=query, user=user, password=Password(password))


def _with_hosts(target: Target, where: str, tail: str) -> Target:
    scheme = target.scheme
    if "," in where and scheme.form != Form.HOSTS:
        advice = "write any(A, B) with a target for each host, or all(A, B) if all must be ready"
        raise invalid(f"{scheme.name}:// takes one host", advice, part=where)
    if where.endswith(":") and tail.startswith("//"):
        raise invalid("the target has two schemes", guesses.expected_form(scheme), part=where)
    if scheme.option("unix-socket") and re.match("(/|%2[Ff]|unix:/).*sock", where + tail):
        advice = f"write {scheme.name}://localhost#unix-socket=PATH"
        raise invalid("a Unix socket is not a host", advice, part=where + tail)
    hosts = [_host_and_port(target, place) for place in where.split(",")]
    distinct = {(one_spelling(host), port) for host, port in hosts}
    if len(distinct) < len(hosts):
        raise invalid("a host appears twice", "name each host once", part=where)
    host, port = hosts[0]
    return target.replace(host=host, port=port or None, more=tuple(hosts[1:]))


def _host_and_port(target: Target, where: str) -> tuple[str, int]:
    """Return a host with its port or the scheme's default. The port of a name look-up is 0."""
    scheme = target.scheme
    expected = "write HOST:PORT" if target.bare else guesses.expected_form(scheme)
    if scheme.has_driver and (found := re.fullmatch(_INSTANCE_OR_NOTHING, where)):
        instance, digits = found.groups("")
        return instance, int(digits) if digits else 0
    host, after = _split_ipv6(where) if where.startswith("[") else _split_host(where, expected)
    if scheme.form == Form.NAME:
        if after:
            raise invalid("a name lookup takes no port", expected, part=after)
        if is_address(host):
            raise invalid(
                "this is an IP address, so there is no name to look up",
                "write ADDRESS:PORT to check a port",
            )
        if target.bare and host.isdecimal():
            raise invalid("this is a port number without a host", expected)
        return host, 0
    port = read_port(after[1:]) if after else scheme.port
    if port is not None:
        return host, port
    if after[1:]:
        raise invalid("the port is not valid", "use a number from 1 to 65535", part=after)
    raise invalid("the port is missing", expected)


def _split_ipv6(where: str) -> tuple[str, str]:
    """Return the address in `[ADDRESS%ZONE]:PORT`, and the text after the brackets."""
    found = re.fullmatch(r"\[([^]%]*(?:%[\w.-]+)?)\](:.*|)", where.replace("%25", "%"))
    if not (found and ":" in found[1] and is_address(found[1])):
        advice = "use a value like [2001:db8::1]:80"
        raise invalid("the text in brackets is not an IPv6 address", advice, part=where)
    return found[1], found[2]


def _split_host(where: str, expected: str) -> tuple[str, str]:
    """Return the name or IPv4 address in `HOST:PORT`, and the text after it."""
    host, colon, port = where.partition(":")
    if colon and is_address(where):
        raise invalid("an IPv6 address needs brackets", "write [ADDRESS]:PORT", part=where)
    if not host:
        raise invalid("the host is missing", expected, part=where)
    if not host.isascii():
        raise invalid("the host name is not ASCII", "write it in its xn-- form", part=where)
    if not is_name(host) or host.startswith("-"):
        advice = "use letters, digits and hyphens: at most 63 between two dots, and 253 in all"
        raise invalid("the host name is not valid", advice, part=where)
    if re.fullmatch(r"\d+\.[\d.]+", host) and not is_address(host):
        raise invalid("the IP address is not valid", "use four numbers from 0 to 255", part=where)
    return host, colon + port


def _missing_secrets(target: Target, environment: Mapping[str, str]) -> Iterator[InvalidInput]:
    """Yield a problem for each secret that a probe could not get."""
    if target.password.reveal() == "***":
        yield InvalidInput(
            "the password is ***, so it was probably masked",
            "write the real password (in SQLAlchemy, url.render_as_string(hide_password=False))",
        )
    names = {option.name for option in target.scheme.options if option.kind is VARIABLE}
    for name, value in target.given:
        if name not in names:
            continue
        variable = str(value)
        reason = secret_problem(environment.get(variable, ""))
        if not reason:
            continue
        message = f"the environment variable {variable} {reason}"
        advice = "set it before service-precheck starts"
        if not is_usual_name(variable):
            message, advice = f"the variable that #{name}= names {reason}", f"write #{name}=NAME"
        elif name == "password-env" and variable not in environment:
            advice += ", or remove the option if the user has no password"
        elif name == "password-env" and not environment[variable]:
            advice += f"; to allow an empty password, write USER:env({variable})@HOST instead"
        kind = ErrorKind.VARIABLE if variable in environment else ErrorKind.UNSET
        yield InvalidInput(message, advice, part=f"#{name}=", kind=kind)
