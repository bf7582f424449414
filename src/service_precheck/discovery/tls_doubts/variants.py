"""Find the text that may change an application's settings, although it names no servers.

| a variant | example |
|---|---|
| a later document of a file | `---` in YAML, `#---` in properties |
| the keys for one profile | `%prod.db.sslmode` |
| JSON in a setting | `SPRING_APPLICATION_JSON`, `NODE_CONFIG` |
| a variable that another spelling hides | `DB_SSL_MODE` beside `DB_SSLMODE` |

The gate cannot know whether the application applies a variant. So `rules.py` judges a connection
once more with each of them.
"""

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from itertools import starmap

from service_precheck.connections.demands import TLS_SCHEMES, is_about_security
from service_precheck.discovery.servers.addresses import Skip, addresses_in
from service_precheck.discovery.servers.index import ServerIndex
from service_precheck.discovery.settings.names import Meaning, key_named
from service_precheck.discovery.settings.prefixes import Prefix
from service_precheck.discovery.settings.tls import is_about_tls
from service_precheck.discovery.settings.values import Settings, letters_of, shown

from .stray_settings import kinds_in

# JSON that has keys. Templates such as `{{ name }}` have a brace, too.
_JSON_START = r"""[\s\[]*\{\s*(["']|\w+\s*:|/[/*])"""
_FROM_PYTHON = {"True": "true", "False": "false", "None": "null"}


class Variant:
    """Further settings, and their description.

    `unread_kinds` has the kinds of server in a text that mentions TLS, but has no readable values.
    """

    def __init__(self, name: str, values: Mapping[str, str], unread_kinds: Prefix = ()) -> None:
        self.name = shown(name)
        self.values = values
        self.unread_kinds = unread_kinds

    def spellings_of(self, name: str) -> list[str]:
        """Return the values with which the variant replaces a setting."""
        letters = letters_of(name)
        return [value for other, value in self.values.items() if letters_of(other) == letters]

    def hosts_in(self, name: str) -> Iterator[str]:
        """Yield the hosts with which the variant replaces those of a setting."""
        for value in self.spellings_of(name):
            with suppress(Skip):
                yield from (address.host for address in addresses_in(value))


def variants_in(settings: Settings) -> Iterator[Variant]:
    """Yield the variants in the module's table, except those that cannot concern security."""
    for variant in _all_in(settings):
        if variant.unread_kinds or any(starmap(_may_matter, variant.values.items())):
            yield variant


def _may_matter(name: str, value: str) -> bool:
    """Return False for a setting such as `log.level=info`. Judging a variant takes time."""
    key = key_named(name)
    is_plain = key.meaning in (Meaning.OTHER, Meaning.NAME) and re.fullmatch(r"[\w.-]*", value)
    has_word = is_about_tls(key.words, value) or is_about_security(f"{name} {value}")
    return not is_plain or has_word or value.lower() in TLS_SCHEMES


def _all_in(settings: Settings) -> Iterator[Variant]:
    for name, value in settings.values.items():
        yield from _in_json(name, value)
    for name, values in settings.files.variants.items():
        yield from _with_inner(name, values)
    for name, value in settings.variables.items():
        others = settings.named([letters_of(name)])
        if others and settings.exact[others[0]] != value and not key_named(name).is_skipped:
            yield Variant(name, {name: value})


def applied(variant: Variant, index: ServerIndex) -> Settings:
    """Return the settings with those of a variant, but with the same servers at the same ports."""
    values = dict(index.settings.exact)
    for name, value in variant.values.items():
        replaced = index.settings.named([letters_of(name)])
        if any(key_named(other).is_address or index.readable(other) for other in replaced):
            # The rules then compare both addresses.
            values[f"{name} again"] = value
        elif key_named(name).meaning is not Meaning.PORT:
            values[name] = value
    return Settings(values)


def _with_inner(name: str, values: Mapping[str, str]) -> Iterator[Variant]:
    """Yield a variant, and the JSON in its values. A key may be a secret, so all share its name."""
    yield Variant(name, values)
    for value in values.values():
        yield from _in_json(name, value)


def _in_json(name: str, text: str) -> Iterator[Variant]:
    if "{" not in text or not re.match(_JSON_START, text):
        return
    from service_precheck.discovery.files import flattened  # noqa: PLC0415 few settings have JSON
    from service_precheck.formats import jsonc  # noqa: PLC0415
    from service_precheck.formats.text import InvalidText  # noqa: PLC0415

    # These words are all that keeps most of Python's dicts from being JSON5.
    as_json = re.sub(rf"\b({'|'.join(_FROM_PYTHON)})\b", lambda word: _FROM_PYTHON[word[0]], text)
    try:
        values = flattened(jsonc.read(as_json))
    except InvalidText, RecursionError:
        # A template may still demand TLS from each kind of server that it names.
        if re.search("(?i)ssl|tls", text):
            yield Variant(name, {}, kinds_in(f"{name} {text}"))
        return
    # These keys are whole names. The other rules see them as parameters of their setting.
    yield from _with_inner(name, values)
