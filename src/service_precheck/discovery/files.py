"""Turn the text of a configuration file into flat settings, such as `database.host`.

Only the first document names servers. Later documents, and Quarkus' keys such as `%prod.db.host`,
are for profiles, and the gate does not know which of these the application uses. So they become
variants, which only `tls_doubts/` reads.
"""

# ruff: noqa: PLC0415

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import islice, starmap

from service_precheck.core.file_settings import FileSettings
from service_precheck.formats.text import InvalidText, reject_nul
from service_precheck.system import extras

from .settings.names import MAX_NAME_LENGTH
from .settings.values import Settings, letters_of

MAX_VALUES = 20_000
_BY_SUFFIX = {
    **dict.fromkeys(("yaml", "yml"), "yaml"),
    **dict.fromkeys(("json", "jsonc", "json5"), "json"),
    **dict.fromkeys(("ini", "cfg", "cnf", "conf"), "ini"),
    **{suffix: suffix for suffix in ("toml", "properties", "env")},
}
# Without one of these suffixes, the text shows its format. Any other text is a dotenv file.
_BY_CONTENT = {"json": r'\A\s*(\{|\[\s*[{"]|/[/*])', "ini": r"(?:^|[\r\n])[ \t]*\[[\w .:-]+\]"}
_SUFFIX_ADVICE = "for another format, end the name with .yaml, .json, .toml, .ini or .properties"


def with_file(
    earlier: FileSettings, path: str, text: str, environment: Mapping[str, str]
) -> FileSettings:
    """Return the settings of some earlier files, with those of a further one. Raises InvalidText.

    The references in a dotenv file get their values from the `environment` and the earlier files.
    """
    reject_nul(text)
    if not text.strip():
        return earlier
    try:
        documents = list(_documents(path, text, environment, earlier.values))
    except RecursionError:
        raise InvalidText("the values are nested too deeply") from None
    _check_count(sum(map(len, documents)))
    values, variants = dict(earlier.values), defaultdict[str, dict[str, str]](dict)
    for number, document in enumerate(documents, 1):
        place = path if number == 1 else f"document {number} of {path}"
        for name, value in document.items():
            if of_profile := re.fullmatch(r"(%[\w,-]+)\.(.+)", name):
                variants[f"the profile {of_profile[1]} in {place}"][of_profile[2]] = value
            elif number > 1:
                variants[place][name] = value
            else:
                values[name] = value
    return FileSettings(values, {**earlier.variants, **variants})


def with_env_file(
    earlier: dict[str, str], text: str, environment: Mapping[str, str]
) -> dict[str, str]:
    """Return the `earlier` variables with those of a further `--env-file`. Raises InvalidText."""
    from service_precheck.formats import dotenv

    values = dotenv.read(text, environment, earlier)
    _check_count(len(values))
    return earlier | values


def with_replacements(files: FileSettings, environment: Mapping[str, str]) -> FileSettings:
    """Return the settings in which `db.host` has the value of `DB_HOST`, if that replaces it."""
    settings = Settings(environment, files)
    values = dict(files.values)
    for name in values:
        for winner in settings.named([letters_of(name)]):
            values[name] = settings.exact[winner]
    return FileSettings(values, files.variants)


def flattened(document: object) -> dict[str, str]:
    """Return the name and the text of each value in a document. Raises InvalidText.

    This leaves out empty values, because a variable with another name often fills them.
    """
    try:
        values = list(islice(_values_in(document, ""), MAX_VALUES + 1))
    except ValueError:
        raise InvalidText("a number has too many digits") from None
    _check_count(len(values))
    return dict(values)


def _check_count(count: int) -> None:
    if count > MAX_VALUES:
        advice = "name a smaller file with the settings for the servers"
        raise InvalidText(f"the file has more than {MAX_VALUES:,} values", 0, advice)


def _values_in(value: object, name: str) -> Iterator[tuple[str, str]]:
    if isinstance(value, list) and all(isinstance(item, str) for item in value):
        value = ",".join(value)
    if isinstance(value, list):
        value = dict(enumerate(value))
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    if isinstance(value, dict) and value:
        for key, item in value.items():
            yield from _values_in(item, _joined(name, str(key)))
    elif name and value not in (None, ""):
        # This includes `tls: {}`, which turns TLS on.
        yield name, str(value)


def _documents(
    path: str, text: str, environment: Mapping[str, str], earlier: Mapping[str, str]
) -> Iterable[Mapping[str, str]]:
    """Return the settings in each document. This imports only the library for the file's format."""
    match _format_by_name(path) or _format_by_content(text):
        case "yaml":
            if missing := extras.missing("YAML", [extras.YAML._replace(purpose="")]):
                raise InvalidText(missing.problem, 0, missing.remedy)
            from service_precheck.formats import yaml

            return map(flattened, yaml.Documents(text, _read_word, keeps_tags=True))
        case "json":
            from service_precheck.formats import jsonc

            return [flattened(jsonc.read(text))]
        case "toml":
            from service_precheck.formats import toml

            return [flattened(toml.read(text))]
        case "properties":
            from service_precheck.formats import properties

            return properties.read(text)
        case "ini":
            from service_precheck.formats import ini

            return [dict(starmap(_ini_setting, ini.read(text)))]
    from service_precheck.formats import dotenv

    try:
        return [dotenv.read(text, environment, earlier)]
    except InvalidText as error:
        if not _format_by_name(path):
            error.correction += f"; {_SUFFIX_ADVICE}"
        raise


def _ini_setting(section: str, name: str, value: str | None) -> tuple[str, str]:
    # In MySQL's files, a name such as `ssl` alone turns that option on.
    if value is None and "ssl" in name:
        value = "true"
    return _joined(section, name), value or ""


def _read_word(word: str) -> str | None:
    """Keep the spelling of a password such as `yes` or `0123`."""
    return None if word in ("~", "null") else word


def _format_by_name(path: str) -> str:
    """Return the format for the last known suffix, as in `.env.local` or `a.yml.dist`, or ""."""
    suffixes = reversed(os.path.basename(path).lower().split(".")[1:])
    return next(filter(None, map(_BY_SUFFIX.get, suffixes)), "")


def _format_by_content(text: str) -> str:
    return next((name for name, pattern in _BY_CONTENT.items() if re.search(pattern, text)), "")


def _joined(parent: str, key: str) -> str:
    return f"{parent}.{key}".removeprefix(".")[-MAX_NAME_LENGTH:]
