"""The kind of value of `#json=`, for the schemes that read JSON."""

from service_precheck.core.errors import split_advice
from service_precheck.net.json_rules import JsonRule
from service_precheck.targets.values import ValueKind, Wrong


def _json_rule(text: str) -> str:
    try:
        JsonRule(text)
    except ValueError as error:
        message, advice = split_advice(str(error))
        advice = advice or "use a value like status:UP, count:>0 or nodes[0].id"
        raise Wrong(f"{message}; {advice}") from error
    return text


# A field of a JSON document, and perhaps the value that it must have.
JSON = ValueKind("PATH:VALUE", _json_rule)
