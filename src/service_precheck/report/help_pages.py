"""The pages of `precheck help` about schemes, options and the list of causes."""

import shlex
from collections import defaultdict
from collections.abc import Iterable
from textwrap import fill
from typing import NamedTuple

from service_precheck.catalogue.lookup import scheme_over_tls
from service_precheck.catalogue.tested import TESTED_SERVERS
from service_precheck.connections.kinds import ALIASES
from service_precheck.core import remedies
from service_precheck.targets import schemes
from service_precheck.targets.groups import AUTO
from service_precheck.targets.option import AnyOption
from service_precheck.targets.options.security import TLS_OPTIONS
from service_precheck.targets.target import Scheme
from service_precheck.targets.values import FLAG, write_duration

COLUMNS = 80
# The meanings of options start after this many columns.
INDENT = 26
# The names of the options that many schemes share, under their headings.
SHARED = {
    "migrations": "migration migration-dir migration-ignore migration-tool migration-table "
    "on-unknown-revision",
    "login": "user password-file password-env token-file on-auth-refused aws-iam aws-region",
    "connection": "unix-socket proxy",
    "TLS": "tls starttls min-tls ca server-name verify-ca min-days alpn cert cert-key insecure",
}


class Use(NamedTuple):
    """An option, the `#` or `--` before its name, and the targets or the command that have it."""

    prefix: str
    option: AnyOption
    owner: str


def about_causes() -> str:
    """Return the list of all causes, each with the first sentence of its meaning."""
    rows = []
    for cause, advice in remedies.ADVICE.items():
        summary = advice.meaning.replace("`", "").split(". ")[0].removesuffix(".")
        rows.append(_row(cause, summary))
    return "\n".join(rows) + "\n"


def about_option(uses: Iterable[Use]) -> str:
    """Return the page about the options with one name. Owners with the same text share it."""
    owners: dict[str, list[str]] = defaultdict(list)
    for use in uses:
        owners[_option_row(use.option, use.prefix)].append(use.owner)
    parts = (f"{_wrapped('for ' + ', '.join(names))}:\n{row}\n" for row, names in owners.items())
    return "\n".join(parts)


def about_scheme(scheme: Scheme) -> str:
    """Return the page about a scheme. The example stays on one line, for copying."""
    facts = f"Ready proves that {scheme.proves}. It does not prove {scheme.not_proves}."
    parts = [f"example:\n  precheck {shlex.quote(scheme.example)}", _wrapped(facts)]
    if scheme.name != AUTO:
        details = (_row(f"  {label}", text) for label, text in _details(scheme).items() if text)
        parts.append("\n".join(("details", *details)))
    own = f"options of {scheme.name}://" if scheme.common else "options"
    rows: dict[str, list[str]] = {heading: [] for heading in (own, *SHARED)}
    for option in scheme.options:
        rows[_heading(option) or own].append(_option_row(option, "#"))
    parts += ["\n".join((heading, *lines)) for heading, lines in rows.items() if lines]
    if common := ", ".join(f"#{option.name}" for option in scheme.common):
        parts.append(_wrapped(f"Every target also has {common}."))
    return "\n\n".join(parts) + "\n"


def _details(scheme: Scheme) -> dict[str, str]:
    """Return the facts about a scheme by their labels. A fact that does not apply is empty."""
    aliases = (f"{alias}://" for alias, name in ALIASES.items() if name == scheme.name)
    over_tls = scheme_over_tls(scheme.name) if scheme.name in schemes.BUILT_IN else scheme.name
    return {
        "aliases": ", ".join(aliases),
        "default port": str(scheme.port or ""),
        "with TLS": _variant(over_tls) if over_tls != scheme.name else "",
        "without TLS": _variant(scheme.plain) if scheme.plain else "",
        "attempt timeout": write_duration(scheme.attempt_timeout),
        "authentication": ", ".join(scheme.logins),
        "cost per attempt": scheme.cost,
        "specific causes": ", ".join(sorted(scheme.causes)),
        "tested with": ", ".join(TESTED_SERVERS.get(scheme.protocol, ())),
    }


def _variant(name: str) -> str:
    """Return the name and the default port of the same scheme with or without TLS."""
    variant = schemes.built_in(name)
    if variant and variant.port:
        return f"{name}://, default port {variant.port}"
    return f"{name}://"


def _heading(option: AnyOption) -> str | None:
    # In some schemes, `#key=` is not about TLS.
    if option in TLS_OPTIONS:
        return "TLS"
    return next((head for head, names in SHARED.items() if option.name in names.split()), None)


def _option_row(option: AnyOption, prefix: str) -> str:
    usage = f"  {prefix}{option.name}"
    if option.kind is not FLAG:
        usage += f"={option.kind.shape}"
    remarks = option.remarks()
    if not option.allowed_in_annotation:
        remarks.append("not in an annotation")
    return _row(usage, f"{option.meaning} ({'; '.join(remarks)})" if remarks else option.meaning)


def _row(usage: str, meaning: str) -> str:
    text = _wrapped(meaning, " " * INDENT)
    if len(usage) + 2 > INDENT:
        return f"{_broken_at_choices(usage)}\n{text}"
    return usage + text[len(usage) :]


def _broken_at_choices(usage: str) -> str:
    if len(usage) <= COLUMNS or "|" not in usage:
        return usage
    spaced = usage.replace("|", "| ")
    lines = fill(spaced, COLUMNS, subsequent_indent="    ", break_on_hyphens=False)
    return lines.replace("| ", "|")


def _wrapped(text: str, indent: str = "") -> str:
    return fill(
        text, COLUMNS, initial_indent=indent, subsequent_indent=indent, break_on_hyphens=False
    )
