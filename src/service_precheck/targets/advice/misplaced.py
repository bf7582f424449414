"""Notice options in the syntax of a URL's query: `?role=primary`, `#name=db&role=primary`.

The gate would ignore such an option, and open too early.
"""

import re
from collections.abc import Mapping, Sequence

from service_precheck.connections.connection import Connection, Unknown
from service_precheck.connections.kinds import Kind
from service_precheck.core.errors import InvalidInput, invalid, suggestion
from service_precheck.core.secret_names import password_start
from service_precheck.targets.option import AnyOption
from service_precheck.targets.syntax.template import OptionTemplate
from service_precheck.targets.target import Scheme
from service_precheck.targets.values import FLAG

# Drivers have parameters with the names of these options.
_ALSO_PARAMETERS = ("database", "description", "insecure", "interval", "name", "timeout", "tls")
_SERVER_ROLES = ("master", "primary", "replica", "secondary", "slave", "standby")
# The values of these options may contain any text, such as a URL with a query.
_FREE_TEXT = ("arg", "body", "contains", "expect", "expect-header", "json", "matches", "query")


def reject_in_connection(connection: Connection, scheme: Scheme) -> None:
    """Raise UsageError if one of a driver's parameters, or the end of the database, is ours."""
    parameters = list(connection.unknown)
    if "&" in connection.database and not password_start(connection.database):
        name, _, value = connection.database.rpartition("&")[2].partition("=")
        parameters.append(Unknown(name, value, may_be_secret=False))
    found = [
        (parameter, option)
        for parameter in parameters
        if (option := _option_for(parameter, scheme))
    ]
    if not found:
        return
    options = ""
    for parameter, option in found:
        options += f"#{option.name}"
        if parameter.value:
            # Any other value may have come from a variable, or belong to a password.
            is_choice = parameter.value in option.kind.shape.split("|")
            options += f"={parameter.value if is_choice else option.kind.shape}"
    problem = f"{found[0][1].name} is not a parameter of the driver, but an option of the gate"
    raise invalid(problem, f"remove it, and write {options} at the end of the target")


def _option_for(parameter: Unknown, scheme: Scheme) -> AnyOption | None:
    name, value = parameter.name.lower(), parameter.value
    option = scheme.option(name)
    if option is None or not value:
        return option if option and option.kind is FLAG else None
    # Some drivers for PostgreSQL pass any other role on to SET ROLE.
    is_other_role = name == "role" and value.lower() not in _SERVER_ROLES
    return None if name in _ALSO_PARAMETERS or is_other_role else option


def in_option(text: str, table: Mapping[str, AnyOption]) -> InvalidInput | None:
    """Return the error if the text after one `#` contains a second option, or None."""
    name = text.partition("=")[0]
    marks = "&,;?" if name == "name" else "&"
    is_secret = name in table and table[name].secret
    if is_secret or name in _FREE_TEXT or (name != "name" and "?" in text):
        return None
    if not any(mark in text for mark in marks):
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

    corrected = re.sub(f"[{marks}](?=([a-z-]+)(=?))", corrected_mark, text)
    if corrected == text:
        return None
    advice = (
        "write # before each option, or percent-encode the separator if it belongs to the value"
    )
    is_shown = all(_is_harmless(option, table) for option in corrected.split("#"))
    return InvalidInput(
        "each option needs its own #",
        suggestion(f"#{corrected}") if is_shown else advice,
        option=name if name in table else "",
        part=f"#{text}",
        corrected=f"#{corrected}" if is_shown else "",
    )


def _is_harmless(text: str, table: Mapping[str, AnyOption]) -> bool:
    name, _, value = text.partition("=")
    is_word = re.fullmatch(r"[\w./-]*|env\(\w+\)", value)
    return name in table and bool(is_word) and not table[name].is_secret(value)


def reject_settings_in(options: Sequence[OptionTemplate], kind: Kind) -> None:
    """Reject `#name=db;SSL Mode=VerifyFull` after a string of .NET. It would drop the demand."""
    from service_precheck.connections.formats import dotnet  # noqa: PLC0415 rarely used

    if any(dotnet.contains_setting(option.written, kind) for option in options):
        raise invalid("a setting follows a #", "write options last, and %23 for a # in a value")
