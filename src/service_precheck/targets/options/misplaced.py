"""Reject options in the syntax of a URL's query: `?role=primary`, `#name=db&role=primary`.

The gate would ignore such an option, and open too early.
"""

import re
from collections.abc import Mapping

from service_precheck.core.errors import ErrorKind, InvalidInput, UsageError, invalid
from service_precheck.core.text import percent_decoded
from service_precheck.targets.target import AnyOption, Scheme, password_start
from service_precheck.targets.values import FLAG

# Drivers have parameters with the names of these options.
_ALSO_PARAMETERS = ("description", "insecure", "interval", "name", "timeout", "tls")
_SERVER_ROLES = ("master", "primary", "replica", "secondary", "slave", "standby")
# The values of these options may contain any text, such as a URL with a query.
_FREE_TEXT = ("arg", "body", "contains", "expect", "expect-header", "json", "matches", "query")


def reject_in_query(url: str, unknown: Mapping[str, str], scheme: Scheme) -> None:
    """Raise UsageError if one of a URL's `unknown` parameters, or one without a value, is ours."""
    address, _, query = url.partition("?")
    is_in_path = not query and "&" in url.rpartition("@")[2] and not password_start(url)
    if is_in_path:
        address, _, query = url.rpartition("&")
    parameters, options = [], []
    for pair in query.split("&"):
        name, equals, value = pair.partition("=")
        is_ignored = is_in_path or name in unknown or not equals
        if is_ignored and _is_option(pair, scheme):
            options.append(name.lower() + equals + value)
        else:
            parameters.append(pair)
    if not options:
        _reject_in_settings(unknown, scheme)
        return
    if parameters:
        address += f"?{'&'.join(parameters)}"
    name = "".join(options[0].partition("=")[:2])
    # If a password contains an &, its end looks like another parameter.
    may_be_secret = password_start(query) or "@" in query
    raise UsageError(
        InvalidInput(
            f"?{name} is not a parameter of the URL, but an option of the gate",
            f"write #{name} at its end",
            kind=ErrorKind.MISPLACED_OPTION,
            part=url,
            corrected="" if may_be_secret else "#".join((address, *options)),
        )
    )


def _reject_in_settings(unknown: Mapping[str, str], scheme: Scheme) -> None:
    """Do the same for a connection string without a query, such as `host=db role=primary`."""
    for name, value in unknown.items():
        if _is_option(f"{name}={value}", scheme):
            problem = f"{name}= is not a setting of the driver, but an option of the gate"
            raise invalid(problem, f"write #{name.lower()}= at the end")


def _is_option(pair: str, scheme: Scheme) -> bool:
    name, equals, value = pair.partition("=")
    name = name.lower()
    option = scheme.option(name)
    if option is None or (equals and name in _ALSO_PARAMETERS):
        return False
    if name == "role":
        # Some drivers for PostgreSQL pass any other role on to SET ROLE.
        return percent_decoded(value).lower() in _SERVER_ROLES
    return bool(equals) or option.kind is FLAG


def in_option(text: str, table: Mapping[str, AnyOption]) -> InvalidInput | None:
    """Return the error if the text after one `#` contains a second option, or None."""
    name = text.partition("=")[0]
    is_secret = name in table and table[name].secret
    if is_secret or name in _FREE_TEXT or (name != "name" and "?" in text):
        return None
    # With a wrong name or description, the gate still opens. So suspect more in these two.
    is_label = name in ("name", "description")

    def corrected_mark(found: re.Match[str]) -> str:
        word, equals = found.groups()
        if word in table:
            is_option = bool(equals) or table[word].kind is FLAG
        else:
            is_option = bool(equals) and is_label
        return "#" if is_option else found[0]

    marks = "&,;?" if name == "name" else "&"
    if not any(mark in text for mark in marks):
        return None
    corrected = re.sub(f"[{marks}](?=([a-z-]+)(=?))", corrected_mark, text)
    if corrected == text:
        return None
    return InvalidInput(
        "each option needs its own #",
        "write # before each option, or percent-encode the separator if it belongs to the value",
        kind=ErrorKind.MISPLACED_OPTION,
        part=f"#{text}",
        corrected=f"#{corrected}",
    )
