"""The options that compare an object's fields: `condition`, `jsonpath` and `key`."""

import re

from service_precheck.core.causes import Cause
from service_precheck.core.errors import invalid
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict, ready
from service_precheck.kubernetes.objects import Json, part
from service_precheck.kubernetes.rules import condition
from service_precheck.kubernetes.status import MAX_REASON_LENGTH, contents, options_for
from service_precheck.targets.options.json_rules import JSON_RULE, JsonRule, shown


def read_condition(text: str) -> str:
    """Return the value of the option `condition` if it is valid. Raises UsageError.

    Examples of valid values are `Ready`, `Ready:False` and kubectl's form `Ready=False`.
    """
    name, mark, status = _split(text)
    if not name or (mark and status.lower() not in ("true", "false", "unknown")):
        raise invalid(
            f"{text!r} is not a condition", "write it like Ready, Ready:False or Ready:Unknown"
        )
    return text


def read_path(text: str) -> str:
    """Return the value of the option `jsonpath` if it is valid. Raises UsageError."""
    if ".conditions[?(" not in text:
        return JSON_RULE.read(text)
    # A condition says nothing about its other fields, such as the reason.
    status = r"""type *== *['"]?([\w./-]+)['"]?\)\]\.status(?:.*[=:]['"]?(False|Unknown))?"""
    found = re.search(status, text)
    meant = ":".join(filter(None, found.groups())) if found else "NAME"
    raise invalid("filters are not supported", f"write #condition={meant}")


def compare_fields(
    resource: Json, conditions: tuple[str, ...], paths: tuple[str, ...], *, hidden: bool
) -> Verdict:
    """Return ready if the given conditions and fields of an object have the expected values.

    With `hidden`, the verdict does not show the values of fields. This is necessary for all fields
    of a Secret, because its annotations may contain a copy of its data.
    """
    found = []
    for expected in conditions:
        name, _, value = _split(expected)
        value = value or "True"
        status, reason = condition(resource, name)
        if not status:
            seen = f"exists, but has no condition {name}; {contents(resource)}"
            hint = f"if it never gets this condition, write {options_for(resource)}"
            return Verdict(Cause.NOT_READY, seen, hint, urgent=bool(part(resource, "status")))
        if status.lower() != value.lower():
            detail = f" ({reason})" if reason else ""
            actual = f"{status}{detail}"
            return Verdict(Cause.NOT_READY, f"exists, but {name} is {actual}, not {value}")
        found.append(f"{name} is {status}")
    for expected in paths:
        rule = JsonRule(expected)
        try:
            field = rule.look(resource)
        except LookupError:
            field = None
        if field is None:
            return Verdict(Cause.NOT_READY, f"exists, but has no field {rule.path}")
        seen = "***" if hidden else printable(shown(field), 80) or "empty"
        # Like kubectl, accept any value if the target names none. Even false may be what the user
        # expects.
        if rule.sign and not rule.accepts(field):
            difference = "has another value" if hidden else f"is {seen}, expected {rule.expected()}"
            return Verdict(Cause.NOT_READY, f"exists, but {rule.path} {difference}")
        found.append(f"{rule.path} is {seen}")
    return ready(f"exists, and {', '.join(found)}")


def compare_keys(resource: Json, keys: tuple[str, ...]) -> Verdict:
    """Return whether a configmap or secret has all the given keys.

    A key may have an empty value.
    """
    known = {*part(resource, "data"), *part(resource, "binaryData")}
    missing = [key for key in keys if key not in known]
    if missing:
        return Verdict(Cause.MISSING_OBJECT, f"exists, but has no key {printable(missing[0], 100)}")
    noun = "keys" if len(keys) > 1 else "key"
    return ready(f"has the {noun} {printable(', '.join(keys), MAX_REASON_LENGTH)}")


def _split(text: str) -> tuple[str, str, str]:
    """Return the name of a condition, the `:` after it, and the expected status."""
    return text.replace("=", ":").partition(":")
