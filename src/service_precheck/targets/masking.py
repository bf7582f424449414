"""Decide how much of an input a message may repeat.

Nobody knows where the secret is in a text that cannot be parsed. So a message shows only text that
has no place for one: names, paths, ports, variables, and URLs and groups that consist of these.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import islice

from service_precheck.core.errors import InvalidInput, Masked
from service_precheck.core.secrets import Secrets

# Only errors need these patterns, so `re` compiles them at their first use.
_HARMLESS = r"""(?x)
    (?!-\w.)                                # not an option with its value, such as -pSECRET
    (?>(?: dotnet:(?:postgresql|mysql|sqlserver|redis):(?=env\(\w+\)\Z) )?)
    (?>(?: (?:jdbc:)?[a-z]+:(?=/) )?)       # a scheme, perhaps with too few slashes
    (?>(?: ://
      | :\d{0,5} (?=[/,)]|\Z)               # a port
      | :(?=\$[({]?\w+[)}]?+(?:[/,)]|\Z))   # the colon before a port in a variable
      | :(?=env\([A-Z_\d]+\)(?:[/,)]|\Z))
      | \$[({]?[A-Z_][A-Z_\d]*\b[)}]?       # a variable
      | \[[\da-f:.]+\]                      # an IPv6 address
      | ,[ ]?
      | [\w./~*()!-]
    )*)
"""
_SCHEME = r"(?:jdbc:)?[a-z][a-z3+]{1,24}://"
# A setting in a connection string, whose value may be in quotes or braces.
_SETTING = r"""\b(\w++)\s*=\s*(?=(?:'([^']*)|"([^"]*)|\{([^}]*)|([^;&]*)))"""
_HARMLESS_SETTING = "host(addr)?|server|port|dbname|database|user(name)?|uid|ssl(mode)?"
MAX_SETTINGS = 100


def mask(text: str) -> Masked:
    """Return a harmless text unchanged. Of any other text, return the harmless start and `***`."""
    if re.fullmatch(_HARMLESS, text):
        return Masked(text)
    start = re.split(r"[#?\s]", text, maxsplit=1)[0]
    # Everything before an @ may belong to the credentials.
    if "@" not in text and re.fullmatch(_HARMLESS, start):
        return Masked(f"{text[: len(start) + 1]}***")
    scheme = re.match(_SCHEME, text)
    return Masked(f"{scheme[0] if scheme else ''}***")


def secrets_in(text: str) -> Iterator[str]:
    """Yield everything that could be a secret in a URL or a connection string of any driver."""
    if userinfo := text.rpartition("@")[0]:
        password = userinfo.split("://", 1)[-1].split(":", 1)[-1]
        yield password
        # Oracle's URLs contain `USER/PASSWORD@`.
        yield password.partition("/")[2]
    for setting in islice(re.finditer(_SETTING, text), MAX_SETTINGS):
        name, *values = setting.groups("")
        if not re.fullmatch(_HARMLESS_SETTING, name.lower()):
            # Drivers differ in the characters that end a value.
            rest = text[setting.end() :]
            yield from (*values, rest, re.split(r"[;&\s]", rest, maxsplit=1)[0])


def redacted(errors: Iterable[InvalidInput], secrets: tuple[str, ...]) -> tuple[InvalidInput, ...]:
    """Return the errors with `***` in place of known secrets, which a scheme may quote."""
    redact = Secrets(secrets).redact
    return tuple(
        error._replace(problem=redact(error.problem), correction=redact(error.correction))
        for error in errors
    )
