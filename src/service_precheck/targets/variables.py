"""Replace `$(NAME)` in targets with the values of environment variables, as Kubernetes does in manifests.

The place of a variable in the target decides what its value can be. Before the first `#`, a value can contain a
host, a list of hosts, or the start of a URL. Everywhere else, a value is only text: a `#`, `@`, `,` or `%` in a
password belongs to the password. So this module encodes each value for its place.

The gate loads this module only for a text that contains `$`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from service_precheck.core.errors import similar
from service_precheck.net.addresses import is_address
from service_precheck.system.environment import secret_problem

from . import schemes
from .groups import ECHO_ADDS_LINE_BREAK, GROUPS, LONGEST, Findings, as_member
from .target import IN_PATH, Scheme, password_start, quoted

# These characters would end a user's name, a password or a parameter, so they are encoded there.
_IN_LOGIN = b"+:/?@ $"
_IN_QUERY = b"&=+;/:?@ $"
_GROUP_STARTS = tuple(f"{kind}(" for kind in GROUPS)
# A variable is a secret if its name ends like this. A wrong guess rejects a valid target, so this rule is narrower
# than the one for the output of commands: KEYCLOAK_HOST, SECRET_DIR and CACHE_KEY are not secrets.
_SECRET_ENDS = (
    *("PASSWORD", "PASSWD", "PASSPHRASE", "_PASS", "_PWD", "_PW", "SECRET", "TOKEN"),
    *("APIKEY", "API_KEY", "SECRET_KEY", "SECRET_ACCESS_KEY", "PRIVATE_KEY"),
)
# Takes the place of a secret, to find out whether the output would show it.
_STAND_IN = "qzstandinzq"


def replaced(text: str, environment: Mapping[str, str], findings: Findings) -> str:
    """Return the text of a target or group, with values in place of its variables.

    If a variable is not set, this adds a mistake to `findings`. But the arguments of an `exec:` target keep a
    name with a lower-case letter, because `$(hostname)` is also the syntax of a shell. An empty variable is a
    mistake, too, because the target would check something else. Only a part of such an argument and the password of
    a URL may be empty.
    """
    if scheme := _built_in_scheme(text):
        # A message masks all options, unless it knows their scheme.
        findings.schemes[scheme.name] = scheme
    done, at = "", 0
    for start, end, name in _variables(text):
        if len(done) > LONGEST:
            # The parser rejects this text anyway.
            break
        done += text[at:start]
        at = end
        member, in_group = _last_member(done)
        escaped = done.endswith("$")
        in_argument = _ends_in_argument(member)
        if in_argument and (escaped or (name not in environment and name != name.upper())):
            # `%28` is the encoded form of `(`.
            done += f"$%28{name}%29"
            continue
        value = environment.get(name, "")
        special = _special_characters(member, text[end:])
        in_string = _is_in_string(member, text[end:])
        may_be_empty = special is not None and _may_be_empty(member, text[end:])
        if escaped:
            wrong = f"$$({name}) is for Kubernetes manifests, which turn it into $({name})"
            findings.add(text, wrong, f"write $({name}) here")
        elif member.endswith("-env="):
            wrong = "this option takes the name of a variable, not its value"
            findings.add(text, wrong, f"write {name} without $( )")
        elif name not in environment:
            # A secret may contain `$(`, too. But it hardly looks like the name of a variable.
            shown = name if special is None or name.isupper() else "***"
            wrong = f"the environment variable {shown} is not set"
            right = _for_missing(name, environment, is_secret=shown != name)
            if in_argument:
                right += f" (if it is not a variable, write %24({shown}))"
            findings.add(text, wrong, right, is_unset=True)
        elif (value or not may_be_empty) and (why := secret_problem(value.strip())):
            is_place = special is None and not in_string
            right = "set it to a host or a URL" if is_place else "set it to a value"
            findings.add(
                text,
                f"the environment variable {name} {why}",
                f"{right}, or remove it from the target",
            )
        elif special is None and value != value.strip():
            # The application would get the value as it is, and fail after the gate has opened.
            wrong = (
                f"the environment variable {name} starts or ends with white space or a line break"
            )
            findings.add(text, wrong, f"remove it from the value; {ECHO_ADDS_LINE_BREAK}")
        if _has_escapes(member):
            value = value.replace("\\", "\\\\")
        if in_string:
            from .drivers import as_value

            value = as_value(value)
        else:
            value = _in_address(value, member) if special is None else quoted(value, special)
        done += as_member(value) if in_group else value
    return done + text[at:]


def secret_values(
    text: str, environment: Mapping[str, str], findings: Findings, shown: Callable[[str], str]
) -> set[str]:
    """Return the values of the secret variables in a text. Add a mistake if the gate would not mask one of them.

    `shown` returns the masked text of a target, or the mistakes in it. So the rule needs no list of places.
    """
    values = set()
    for name, before, member, after in _secret_variables(text, environment):
        if _STAND_IN in shown(replaced(before + _STAND_IN + after, environment, Findings())):
            right = "use it where the gate masks it, such as in a password, in a header or in the URL after '?'"
            if member.endswith("-file="):
                right = f"write the path of a file here, or for a password #password-env={name}"
            elif "?" in member and "#" not in member:
                right = "remove it, because the gate masks neither a setting that it reads nor a parameter's name"
            wrong = f"the variable {name} looks like a secret, and the output would show it here"
            findings.add(text, wrong, f"{right}; if it is not a secret, use another variable")
            break
        values.add(environment[name])
    # As in `keep_secret`, almost every text contains a shorter value.
    return {value for value in values if len(value) >= 3}


def _secret_variables(
    text: str, environment: Mapping[str, str]
) -> Iterator[tuple[str, str, str, str]]:
    """Yield each variable that must be masked: its name, the text before it, its target so far, and the rest."""
    for start, end, name in _variables(text):
        value = environment.get(name, "")
        if not _is_secret(name, value):
            continue
        before, after = text[:start], text[end:]
        member, _ = _last_member(replaced(before, environment, Findings()))
        if not _is_exempt(name, value, member, after):
            yield name, before, member, after


def _is_secret(name: str, value: str) -> bool:
    """Return True if the name or the value of a variable marks it as a secret."""
    if _has_password(value):
        return True
    folder, slash, _ = value[1:].partition("/")
    is_path = value.startswith("/") and bool(slash) and folder.isalpha() and folder.islower()
    name = "_" + name.upper().replace("-", "_").replace(".", "_")
    # PWD is the working directory.
    return bool(value) and name.endswith(_SECRET_ENDS) and name != "_PWD" and not is_path


def _has_password(value: str) -> bool:
    """Return True for a URL or a connection string with a password."""
    logins = (url.partition("/")[0].rpartition("@")[0] for url in value.split("://")[1:])
    return password_start(value) > 0 or any(":" in login for login in logins)


def _is_exempt(name: str, value: str, before: str, after: str) -> bool:
    """Return True if a secret variable may be between these parts of a target, although a stand-in would show."""
    if _ends_in_argument(before):
        # `exec:` masks the secret variables in its arguments.
        return True
    if "://" in value or _has_password(value):
        # If the value is the address of the target, the parser finds the secrets in it.
        return _special_characters(before, after) is None and not _is_in_string(before, after)
    # This is the name of a Secret, as in `kube://secret/$(TLS_SECRET)` and `/run/secrets/$(DB_SECRET)`.
    return name.upper().endswith("SECRET") and before.endswith(("secret/", "secrets/"))


def _variables(text: str) -> Iterator[tuple[int, int, str]]:
    """Yield the start, the end and the name of each variable. `$(ls -A /x)` is not one."""
    start = text.find("$(")
    while start >= 0:
        end = text.find(")", start)
        name = text[start + 2 : max(end, 0)]
        if name and not name[0].isdigit() and all(map(_may_be_in_name, name)):
            yield start, end + 1, name
        start = text.find("$(", start + 2)


def _may_be_in_name(character: str) -> bool:
    """Return True if Kubernetes allows this character in the name of a variable."""
    return character.isascii() and (character.isalnum() or character in "_-.")


def _last_member(text: str) -> tuple[str, bool]:
    """Return the end of a text from the start of its last member, and True. Without a group, return the text."""
    if not text.lstrip().startswith(_GROUP_STARTS):
        return text, False
    starts = (text.rfind(start) + len(start) for start in _GROUP_STARTS if start in text)
    return text[max(text.rfind(",") + 1, *starts) :].lstrip(), True


def _ends_in_argument(text: str) -> bool:
    """Return True if the start of a target ends inside an argument of `exec:`."""
    return text.rpartition("#")[2].startswith("arg=")


def _has_escapes(text: str) -> bool:
    """Return True if the start of a target ends inside an option in which a backslash starts an escape."""
    front, *options = text.split("#")
    name, separator, _ = front.lower().partition("://")
    is_tcp = not separator or schemes.ALIASES.get(name, name) == "tcp"
    return is_tcp and bool(options) and options[-1].startswith(("send=", "expect="))


def _special_characters(before: str, after: str) -> bytes | None:
    """Return what to encode in a value between these parts of a target, besides what `quoted` always encodes.

    Return None if the value is a part of an address, which may contain several hosts or a whole URL, or a part of a
    connection string that its driver does not decode.
    """
    if "#" in before:
        return b"$ "
    if _is_in_string(before, after) or ("?" in before and before.startswith("jdbc:mariadb:")):
        # These drivers decode nothing, so an encoded password would be a wrong one.
        return None
    end = min((place for place in map(after.find, "/?#,") if place >= 0), default=len(after))
    if "@" in after[:end]:
        return _IN_LOGIN
    if "?" in before:
        return _IN_QUERY
    scheme, rest = _built_in_scheme(before), before.partition("://")[2]
    is_path = scheme is not None and scheme.form in ("path", "object")
    return IN_PATH + b"$" if is_path or "/" in rest else None


def _is_in_string(before: str, after: str) -> bool:
    """Return True if a variable between these parts of a target is in a value that its driver does not decode."""
    if "#" in before:
        return False
    if "://" in before:
        parameter = before.partition("?")[2].rpartition("&")[2]
        return before.startswith("jdbc:mariadb:") and "=" in parameter
    if any(network in after.partition(",")[0] for network in ("@tcp(", "@unix(")):
        # This is the login in a string of Go's driver for MySQL.
        return True
    if "=" not in before:
        return False
    from .drivers import ends_in_value

    return ends_in_value(before)


def _built_in_scheme(text: str) -> Scheme | None:
    """Return the built-in scheme with which a text starts, or None."""
    name = text.partition("://")[0].lower()
    return schemes.load(name) if name in schemes.BUILT_IN or name in schemes.ALIASES else None


def _may_be_empty(before: str, after: str) -> bool:
    """Return True if a value between these parts of a target is a whole password, or only a part of an argument."""
    if _ends_in_argument(before):
        return not (before.endswith("#arg=") and after[:1] in ("", "#"))
    in_login = before.endswith(":") and after.startswith("@")
    return "#" not in before and (in_login or before.endswith(("?password=", "&password=")))


def _in_address(value: str, before: str) -> str:
    value = value.strip()
    if ":" in value and is_address(value) and not before.endswith("["):
        return f"[{value}]"
    # A # in a URL belongs to its password, because options cannot come from a variable.
    return value.replace("#", "%23").replace("$", "%24")


def _for_missing(name: str, environment: Mapping[str, str], *, is_secret: bool) -> str:
    """Return the advice for a variable that is not set."""
    service, _, field = name.rpartition("_SERVICE_")
    if service and not is_secret and (field == "HOST" or field.partition("_")[0] == "PORT"):
        host = service.lower().replace("_", "-")
        right = f"{host}, the Service's name" if field == "HOST" else "the number of the port"
        return f"write {right}, because Kubernetes sets this variable only if the Service is older than the pod"
    near = " or ".join(f"$({one})" for one in similar(name, environment, "_"))
    right = "set it in the container's env, or export it in your shell script"
    return f"did you mean {near}?" if near else right
