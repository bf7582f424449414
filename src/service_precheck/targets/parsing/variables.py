"""Replace `env(NAME)` in targets with the values of environment variables.

`$(NAME)` means the same, but Kubernetes, Flux, Compose or a shell may change it on its way here.

The place of a variable in the target decides what its value can be. Before the first `#`, a value
can contain a host, a list of hosts, or the start of a URL. Everywhere else, a value is only text: a
`#`, `@`, `,` or `%` in a password belongs to the password. So this module encodes each value for
its place.
"""

import re
from collections.abc import Callable, Mapping

from service_precheck.core import secret_names
from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError, invalid, similar
from service_precheck.net.addresses import is_address
from service_precheck.system.environment import secret_problem
from service_precheck.targets import schemes
from service_precheck.targets.drivers.driver_urls import (
    SQL_SERVER,
    as_settings,
    as_value,
    ends_in_dotnet_value,
    ends_in_value,
    is_dotnet,
)
from service_precheck.targets.groups import GROUP_START, as_member, from_member
from service_precheck.targets.target import (
    IN_PATH,
    MAX_TARGET_LENGTH,
    VARIABLE_NAME,
    Form,
    password_start,
    quoted,
)

# The usual reason for a line break at the end of a value.
ECHO_ADDS_LINE_BREAK = "`echo | base64` adds a line break to a Secret, so use `printf %s`"
# Scripts and queries call `getenv(name)`, `get_env(name)` or yq's `strenv(NAME)`.
_NO_FUNCTION = r"(?<!\b[Gg]et)(?<!\bget_)(?<!\bstr)"
# A reference to a variable. The group is its name. `$(ls -A /x)` is not a reference.
REFERENCE = re.compile(rf"(?:{_NO_FUNCTION}env|\$)\(({VARIABLE_NAME})\)")
# For each secret, `secret_values` reads the whole target again.
MAX_REFERENCES = 100
# The spellings of other tools, such as `env("NAME")`, `ENV(NAME)`, `env:NAME` and `{env:NAME}`.
_MISSPELT = r"(?<![^/:@,=( ])(?i:env\(|\{env[:.])|^env:(?://)?[A-Z_]\w*$"
# The start of a TCP target that ends inside an option with backslash escapes.
_IN_BYTES = r"(?:(?i:tcp)://|(?![^#]*://))(?>(?:[^#]*+#)+)(?:send|expect)=[^#]*"
# The start of a group, or of a program. A driver's URL may have a prefix and a suffix, as in
# `jdbc:postgresql:` and `postgresql+psycopg:`.
_NOT_AN_ADDRESS = rf"{GROUP_START.pattern}|(?i:(?:\w+:)*exec(?:\+\w+)*:/)"
# These characters would end a user's name, a password or a parameter, so they are encoded there.
_IN_USERINFO = b"+:/?@ $"
_IN_QUERY = b"&=+;/:?@ $"
# Takes the place of a secret, to find out whether the output would show it.
_STAND_IN = "qzstandinzq"


def expand(text: str, environment: Mapping[str, str]) -> str:
    """Return a target or group with values in place of its variables. Raises UsageError."""
    address = REFERENCE.sub("x", text.partition("#")[0])
    if "env" in address.lower() and (found := re.search(_MISSPELT, address)):
        advice = "write env(NAME), without quotes, spaces or a default inside"
        raise invalid("the reference to a variable is not valid", advice, part=found[0])
    if len(REFERENCE.findall(text)) > MAX_REFERENCES:
        message = f"the target uses variables more than {MAX_REFERENCES} times"
        raise invalid(message, "write several targets as several arguments or lines")
    expanded, problems = _expand(text, environment)
    if problems:
        raise UsageError(*problems)
    return expanded


def _expand(text: str, environment: Mapping[str, str]) -> tuple[str, list[InvalidInput]]:
    done, end = "", 0
    problems = []
    for variable in REFERENCE.finditer(text):
        if len(done) > MAX_TARGET_LENGTH:
            # The parser rejects this text anyway.
            break
        done += text[end : variable.start()]
        name, end = variable[1], variable.end()
        before, after = _last_member(done), text[end:]
        if _ends_in_argument(before) and _is_for_shell(variable, done, environment):
            # An argument of `exec:` may be a script with `$(hostname)`. Encode its parentheses.
            done += f"$%28{name}%29"
            continue
        if problem := _check_variable(variable, environment, before, after):
            problems.append(problem)
        value = _encode(environment.get(name, ""), before, after)
        if not problem and (problem := _check_start(variable, before, value, after)):
            problems.append(problem)
        done += as_member(value) if GROUP_START.match(done) else value
    return done + text[end:], problems


def _is_for_shell(variable: re.Match[str], before: str, environment: Mapping[str, str]) -> bool:
    """Return True if `$(name)` in a script is more likely a command than a variable."""
    if not variable[0].startswith("$"):
        return False
    if before.endswith("$"):
        return True
    name = variable[1]
    return name not in environment and name != name.upper()


def _encode(value: str, before: str, after: str) -> str:
    """Return a value as it must be written between these parts of a target."""
    if re.fullmatch(_IN_BYTES, before):
        value = value.replace("\\", "\\\\")
    if _is_in_string(before, after):
        return as_value(value)
    if _is_in_dotnet(before, value.replace("#", "%23") + after) and not is_address(value):
        return as_settings(value)
    special = _special_characters(before, after)
    if special is not None:
        return quoted(value, special)
    value = value.strip()
    if ":" in value and is_address(value) and not before.endswith("["):
        return f"[{value}]"
    # A # in a URL belongs to its password, because options cannot come from a variable.
    return value.replace("#", "%23").replace("$", "%24")


def _check_variable(
    variable: re.Match[str], environment: Mapping[str, str], before: str, after: str
) -> InvalidInput | None:
    """Return the problem of a variable between these parts of a target, if it has one."""
    name, part = variable[1], variable[0] + after
    prefix = variable[0].partition("(")[0]
    # A secret may contain `$(`, too. But it hardly looks like the name of a variable.
    shown = "***"
    if name.isupper() or name in environment or _is_in_address(before, after):
        shown = name
    subject = f"the environment variable {shown}"
    if prefix == "$" and before.endswith("$"):
        message = f"$$({shown}) works only in Kubernetes manifests, which turn it into $({shown})"
        return InvalidInput(message, f"write env({shown}), which works everywhere", part=part)
    if before.endswith("-env="):
        message = "this option takes the name of a variable, not its value"
        return InvalidInput(message, f"write {shown} without {prefix}( )", part=part)
    if name not in environment:
        advice = _how_to_set(name, environment)
        may_be_function = prefix == "env" and not name.isupper() and not _is_raw(before, after)
        if _ends_in_argument(before) or may_be_function:
            advice += f" (if it is not a variable, write {prefix}%28{shown}))"
        return InvalidInput(f"{subject} is not set", advice, part=part, kind=ErrorKind.UNSET)
    return _check_value(environment[name], subject, part, before, after)


def _check_value(
    value: str, subject: str, part: str, before: str, after: str
) -> InvalidInput | None:
    """Return the problem of a variable that is set. `subject` and `part` are for the message."""
    is_raw = _is_raw(before, after)
    # With an empty value, most targets would check something else.
    may_be_empty = not is_raw and _may_be_empty(before, after)
    if may_be_empty and not value:
        return None
    if reason := secret_problem(value.strip()):
        advice = "set it to a value"
        if _is_in_address(before, after):
            advice = "set it to a host or a URL"
        advice += ", or remove it from the target"
        return InvalidInput(f"{subject} {reason}", advice, part=part, kind=ErrorKind.VARIABLE)
    if is_raw and value != value.strip():
        # The application would get the value as it is, and fail after the gate has opened.
        message = f"{subject} starts or ends with white space or a line break"
        advice = f"remove it from the value; {ECHO_ADDS_LINE_BREAK}"
        return InvalidInput(message, advice, part=part, kind=ErrorKind.VARIABLE)
    return None


def _check_start(
    variable: re.Match[str], before: str, value: str, after: str
) -> InvalidInput | None:
    """Return a problem if a value would make a target a program, a group or a negation.

    The value is the application's setting. Changing it must not give control of the gate.
    """
    start = re.match(_NOT_AN_ADDRESS, before + value + after)
    if start is None or start.end() <= len(before):
        return None
    what = "a group or a negation" if start[0].endswith("(") else "a program"
    message = f"the environment variable {variable[1]} contains {what}, not an address"
    advice = "set it to a host or a URL; to pass whole targets in a variable, use PRECHECK_TARGETS"
    return InvalidInput(message, advice, part=variable[0] + after, kind=ErrorKind.VARIABLE)


def _how_to_set(name: str, environment: Mapping[str, str]) -> str:
    near = [f"env({known})" for known in similar(name, environment, "_")]
    if near:
        return f"did you mean {' or '.join(near)}?"
    return "set it in the container's env, or export it if you run the gate from a shell"


def reject_shell_variable(text: str) -> None:
    """Raise UsageError if a part of a target's address is `$NAME`, `${NAME}` or `$(cat FILE)`."""
    address = text.partition("#")[0]
    words = re.findall(r"(?<![^/:@,?&= ])\$[^/:@,?&= ]+", address)
    found = [word for word in words if word.startswith("${") or word.isupper()]
    found += re.findall(r"(?<=[:=])\$\(cat ", address)
    if found:
        message = "the target contains a shell variable that was not expanded"
        advice = "write env(NAME), which service-precheck replaces itself"
        corrected = re.sub(r"\$\{?(\w+)\}?", r"env(\1)", address)
        raise UsageError(InvalidInput(message, advice, part=found[0], corrected=corrected))


def secret_values(
    text: str, environment: Mapping[str, str], shown: Callable[[str], str]
) -> set[str]:
    """Return the values of the secret variables in a text. Raises UsageError if one would show.

    `shown` returns the output about a target. So the rule needs no list of places.
    """
    values = set()
    for variable in REFERENCE.finditer(text):
        name, value = variable[1], environment.get(variable[1], "")
        if not is_secret(name, value):
            continue
        before, after = text[: variable.start()], text[variable.end() :]
        member = _last_member(_expand(before, environment)[0])
        if _is_exempt(name, value, member, after):
            continue
        if _STAND_IN in shown(_expand(before + _STAND_IN + after, environment)[0]):
            advice = "use it only where the gate masks it, as in #header=NAME: VALUE or a password"
            if member.endswith("-file="):
                advice = f"write the path of a file here, or for a password #password-env={name}"
            raise invalid(
                f"the variable {name} looks like a secret, and the output would show it here",
                f"{advice}; if it is not a secret, use another variable",
                part=variable[0] + after,
            )
        values.add(value)
    # As in `keep_secret`, almost every text contains a shorter value.
    return {value for value in values if len(value) >= 3}


def is_secret(name: str, value: str) -> bool:
    """Return True if the name or the value of a variable marks it as a secret."""
    if _has_password(value):
        return True
    folder, slash, _ = value[1:].partition("/")
    is_path = value.startswith("/") and bool(slash) and folder.isalpha() and folder.islower()
    if is_path or not value:
        return False
    return secret_names.is_secret(name)


def _has_password(value: str) -> bool:
    """Return True for a URL or a connection string with a password."""
    userinfos = (url.partition("/")[0].rpartition("@")[0] for url in value.split("://")[1:])
    return password_start(value) > 0 or any(":" in userinfo for userinfo in userinfos)


def _is_exempt(name: str, value: str, before: str, after: str) -> bool:
    """Return True if a secret variable may be here, although a stand-in would show."""
    if _ends_in_argument(before):
        # `exec:` masks the secret variables in its arguments.
        return True
    if "://" in value or _has_password(value):
        # If the value is the address of the target, the parser finds the secrets in it.
        return _is_in_address(before, after)
    # This is the name of a Secret, as in `kube://secret/$(TLS_SECRET)` and
    # `/run/secrets/$(DB_SECRET)`.
    return name.upper().endswith("SECRET") and before.endswith(("secret/", "secrets/"))


def _last_member(text: str) -> str:
    """Return the last member in the start of a group. Return any other text unchanged."""
    if not GROUP_START.match(text):
        return text
    return GROUP_START.split(text.rpartition(",")[2])[-1].lstrip()


def _ends_in_argument(text: str) -> bool:
    """Return True if the start of a target ends inside an argument of `exec:`."""
    return text.rpartition("#")[2].startswith("arg=")


def _special_characters(before: str, after: str) -> bytes | None:
    """Return what to encode in a value at this place, besides what `quoted` always encodes.

    Return None if the value is a part of an address, which may contain several hosts or a whole
    URL, or a part of a connection string that its driver does not decode.
    """
    if "#" in before:
        return b"$ &,;?"
    if _is_in_string(before, after) or ("?" in before and before.startswith("jdbc:mariadb:")):
        # These drivers decode nothing, so an encoded password would be a wrong one.
        return None
    if re.match("[^/?#,]*@", after):
        return _IN_USERINFO
    if "?" in before:
        return _IN_QUERY
    name, _, rest = before.partition("://")
    scheme = schemes.built_in(name.lower())
    has_only_path = scheme is not None and scheme.form in (Form.PATH, Form.OBJECT)
    if has_only_path or "/" in rest:
        return IN_PATH + b"$"
    return None


def _is_raw(before: str, after: str) -> bool:
    """Return True if nobody decodes a value at this place."""
    return _special_characters(before, after) is None


def _is_in_address(before: str, after: str) -> bool:
    """Return True if a value at this place may contain hosts or a whole URL."""
    return _is_raw(before, after) and not _is_in_string(before, after)


def _is_in_string(before: str, after: str) -> bool:
    """Return True if a variable at this place is in a value that its driver does not decode."""
    if "#" in before:
        return False
    if _is_in_dotnet(before, after):
        return ends_in_dotnet_value(from_member(before))
    if before.startswith(SQL_SERVER):
        return ";" in before
    if before.startswith("jdbc:oracle:"):
        return "@" not in before or "?" in before
    if "://" in before:
        parameter = before.partition("?")[2].rpartition("&")[2]
        return before.startswith("jdbc:mariadb:") and "=" in parameter
    if any(network in after.partition(",")[0] for network in ("@tcp(", "@unix(")):
        # These are the credentials in a string of Go's driver for MySQL.
        return True
    return "=" in before and ends_in_value(before)


def _is_in_dotnet(before: str, rest: str) -> bool:
    """Return True if the place between these texts is in a connection string of .NET."""
    return "#" not in before and is_dotnet(from_member(before + rest))


def _may_be_empty(before: str, after: str) -> bool:
    """Return True if a value at this place is a whole password, or only a part of an argument."""
    if _ends_in_argument(before):
        return not (before.endswith("#arg=") and after[:1] in ("", "#"))
    if "#" in before:
        return False
    in_userinfo = before.endswith(":") and after.startswith("@")
    return in_userinfo or before.endswith(("?password=", "&password="))
