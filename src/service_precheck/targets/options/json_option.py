"""The kind of value of `#json=`, for the schemes that read JSON."""

from service_precheck.core.errors import UsageError, invalid
from service_precheck.targets.options.json_rules import JsonRule
from service_precheck.targets.values import ValueKind


def _json_rule(text: str) -> str:
    try:
        JsonRule(text)
    except UsageError as error:
        found = error.errors[0]
        example = "use a value like status:UP, count:>0 or nodes[0].id"
        raise invalid(found.problem, found.correction or example) from None
    return text


# A field of a JSON document, and perhaps the value that it must have.
JSON_RULE = ValueKind("PATH:VALUE", _json_rule)
