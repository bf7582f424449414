"""Describe a scheme and its options, for `precheck help`."""

import shlex
from textwrap import fill

from service_precheck.targets.options.security import TLS_OPTIONS
from service_precheck.targets.target import AnyOption, Scheme
from service_precheck.targets.values import FLAG

COLUMNS = 80
# The meanings of options start after this many columns.
INDENT = 26
# The names of the options that many schemes share, under their headings.
SHARED = {
    "migrations": "migration migration-dir migration-tool migration-table on-unknown-revision",
    "login": "user password-file password-env token-file on-auth-refused aws-iam aws-region",
    "connection": "unix-socket proxy",
    "TLS": "tls starttls min-tls ca server-name verify-ca min-days alpn cert cert-key insecure",
}


def scheme_help(scheme: Scheme) -> str:
    """Return the page about a scheme. Only the example may be wider than `COLUMNS`."""
    facts = f"Ready proves that {scheme.proves}. It does not prove {scheme.not_proves}."
    if scheme.port:
        facts += f" The default port is {scheme.port}."
    parts = [f"example:\n  precheck {shlex.quote(scheme.example)}", _wrapped(facts)]
    own = f"options of {scheme.name}://" if scheme.common else "options"
    rows: dict[str, list[str]] = {heading: [] for heading in (own, *SHARED)}
    for option in scheme.options:
        rows[_heading(option) or own].append(_row(option))
    parts += ["\n".join((heading, *lines)) for heading, lines in rows.items() if lines]
    if common := ", ".join(f"#{option.name}" for option in scheme.common):
        parts.append(_wrapped(f"Every target also has {common}."))
    return "\n\n".join(parts) + "\n"


def _heading(option: AnyOption) -> str | None:
    # In some schemes, `#key=` is not about TLS.
    if option in TLS_OPTIONS:
        return "TLS"
    return next((head for head, names in SHARED.items() if option.name in names.split()), None)


def _row(option: AnyOption) -> str:
    usage, meaning = f"  #{option.name}", option.meaning
    if option.kind is not FLAG:
        usage += f"={option.kind.shape}"
        if default := option.default_text():
            meaning += f" (default: {default})"
    if option.many:
        meaning += " (repeatable)"
    text = _wrapped(meaning, " " * INDENT)
    if len(usage) + 2 > INDENT:
        return f"{usage}\n{text}"
    return usage + text[len(usage) :]


def _wrapped(text: str, indent: str = "") -> str:
    return fill(
        text, COLUMNS, initial_indent=indent, subsequent_indent=indent, break_on_hyphens=False
    )
