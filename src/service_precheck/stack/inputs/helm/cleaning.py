"""Change a chart's files so that Helm fetches nothing, is quick, and always prints the same."""

from __future__ import annotations

import re
from collections.abc import Mapping

from service_precheck.stack.model.api.unknown import HELM_MARK

# `or` returns its first argument, so it takes the place of a function with any arguments.
_TEXT = f"or `{HELM_MARK}`"
_CERTIFICATE = f"or (dict `Cert` `{HELM_MARK}` `Key` `{HELM_MARK}`)"
# The functions that depend on chance or on the time. See https://masterminds.github.io/sprig/.
_STAND_INS = {
    **dict.fromkeys(("randAlpha", "randAlphaNum", "randAscii", "randBytes", "randNumeric"), _TEXT),
    **dict.fromkeys(("bcrypt", "encryptAES", "genPrivateKey", "htpasswd"), _TEXT),
    **dict.fromkeys(("date", "dateInZone", "unixEpoch"), _TEXT),
    **dict.fromkeys(("buildCustomCert", "genCA", "genCAWithKey"), _CERTIFICATE),
    **dict.fromkeys(("genSelfSignedCert", "genSelfSignedCertWithKey"), _CERTIFICATE),
    **dict.fromkeys(("genSignedCert", "genSignedCertWithKey"), _CERTIFICATE),
    "now": "(toDate `2006` `2000`)",
    "randInt": "min",
    "shuffle": "print",
    "uuidv4": f"(print `{HELM_MARK}`)",
}
_FUNCTION = re.compile(rf"(?<=[\s({{|=])(?:{'|'.join(_STAND_INS)})(?![^\s)|}}])")
# A comment or a string. Each pattern matches even without its end, which keeps the time linear.
_LITERAL = r'/\*.*?(?:\*/|\Z)|"(?>(?:[^"\\\n]|\\.)*)"?|`[^`]*+`?'
_ACTION = re.compile(rf"\{{\{{(?>(?:[^}}\"`/\\]++|\\.|{_LITERAL}|/)*)", re.DOTALL)
_TOKEN = re.compile(rf"\\.|{_LITERAL}|{_FUNCTION.pattern}", re.DOTALL)
_KIND = re.compile(r"\nkind: *[\"']?(\w*)")
_OTHER_OUTPUT = re.compile(r"\{\{-? *define |\n\{\{-? *(include|template|tpl) ")


def cleaned(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Return the files of one chart as Helm may get them."""
    templates = {name for name in files if name.startswith("templates/")}
    reads_crds = any(b"crds/" in files[name] for name in templates)
    kept = {}
    for name, data in files.items():
        # Helm follows each `$ref` in a schema, to any URL or file.
        if name == "values.schema.json":
            continue
        # Helm would split this name, and could find a schema or a subchart in it.
        if "\\" in name:
            continue
        if name.startswith("crds/") and not reads_crds:
            continue
        if name not in templates and b"{{" not in data:
            kept[name] = data
            continue
        # This encoding keeps any bytes as they are.
        source = data.decode("latin-1")
        if name in templates and has_only_crds(source):
            source = ""
        kept[name] = repeatable(source).encode("latin-1")
    return kept


def repeatable(template: str) -> str:
    """Return a template without random values. Through `tpl`, any text can be a template."""
    if "{{" not in template or not any(name in template for name in _STAND_INS):
        return template
    return _ACTION.sub(_repeatable_action, template)


def has_only_crds(source: str) -> bool:
    """Return True for CustomResourceDefinitions. They are huge, and no command needs them."""
    kinds = set(_KIND.findall(f"\n{source}"))
    return kinds == {"CustomResourceDefinition"} and not _OTHER_OUTPUT.search(source)


def _repeatable_action(action: re.Match[str]) -> str:
    if not action.string.startswith("}}", action.end()):
        return action[0]
    return _TOKEN.sub(lambda token: _STAND_INS.get(token[0], token[0]), action[0])
