"""Turn the text of a configuration file into flat settings, such as `database.host`."""

import re
import tomllib
from collections.abc import Iterator
from itertools import islice

from service_precheck.core.errors import NotReady
from service_precheck.formats import json
from service_precheck.system import extras

from .servers.addresses import Skip
from .servers.index import MAX_VALUE_LENGTH
from .settings.names import MAX_NAME_LENGTH

# With YAML's aliases, a small file can contain billions of values.
MAX_VALUES = 20_000
MAX_LIST_ITEMS = 20
_SECTION = re.compile(r"\[([^]]*+)\]")
_SETTING = re.compile(
    r"""(?:export\s++)?(?P<name>[\w.-]++)\s*+[=:]\s*+(?:(?P<quoted>"[^"]*+"|'[^']*+')|(?P<bare>.*))"""
)


def settings_in(text: str, path: str) -> dict[str, str]:
    """Return the settings in a file. The end of its path selects the format. Raises Skip."""
    text = text.removeprefix("\ufeff")
    suffix = path.rpartition(".")[2].lower()
    if suffix not in ("json", "toml", "yaml", "yml"):
        return dict(islice(_in_lines(text, is_java=suffix == "properties"), MAX_VALUES))
    try:
        values = islice(_flattened(_parse(text, suffix), ""), MAX_VALUES)
        return {name: value for name, value in values if value}
    except (ValueError, RecursionError, NotReady):
        # The parser's message may quote a password.
        raise Skip(f"it is not valid {suffix.upper()}") from None


def _parse(text: str, suffix: str) -> object:
    if suffix == "toml":
        # The memory that tomllib needs grows with the square of a key's depth.
        if re.search(r"(?:\.[\w-]++){100}", text):
            raise ValueError("nested too deeply")
        return tomllib.loads(text)
    if suffix == "json":
        # .NET's appsettings.json may contain comments.
        return json.parse(re.sub(r"(?m)^[ \t]*+//.*", "", text).encode())
    if missing := extras.missing("YAML", [extras.YAML._replace(purpose="")]):
        raise Skip(f"{missing.problem}; {missing.remedy}")
    from service_precheck.formats import yaml  # noqa: PLC0415 it needs an extra

    return yaml.read(text, "")


def _flattened(value: object, name: str) -> Iterator[tuple[str, str]]:
    """Yield the name and the text of each value. That of a mapping with keys is empty."""
    if isinstance(value, list) and all(isinstance(item, str) for item in value[:MAX_LIST_ITEMS]):
        is_short = sum(map(len, value[:MAX_LIST_ITEMS])) < MAX_VALUE_LENGTH
        value = ",".join(value[:MAX_LIST_ITEMS]) if is_short else ""
    # `tls: {}` turns TLS on.
    yield name, str(value) if isinstance(value, str | int) or (name and value == {}) else ""
    if isinstance(value, list):
        value = dict(enumerate(value[:MAX_LIST_ITEMS]))
    if isinstance(value, dict):
        for key, item in value.items():
            yield from _flattened(item, _joined(name, str(key)))


def _in_lines(text: str, *, is_java: bool) -> Iterator[tuple[str, str]]:
    """Yield the settings of an INI, properties or dotenv file. Other lines do not matter."""
    section = ""
    for line in map(str.strip, text.splitlines()):
        if is_java and line in ("#---", "!---"):
            # Spring's further documents are for other profiles.
            return
        if heading := _SECTION.match(line):
            section = heading[1]
        elif setting := _SETTING.match(line):
            quoted = setting["quoted"]
            if quoted:
                value = quoted[1:-1]
            elif is_java:
                # Java has no comments after a value, but it escapes punctuation.
                value = re.sub(r"\\(\W)", r"\1", setting["bare"])
            else:
                value = _without_comment(setting["bare"]).replace("\\:", ":").replace("\\=", "=")
            yield _joined(section, setting["name"]), value


def _without_comment(value: str) -> str:
    before, *comment = re.split(r"\s[#;]", value, maxsplit=1)
    may_be_password = comment and "@" in comment[0]
    return value if may_be_password else before


def _joined(parent: str, key: str) -> str:
    return f"{parent}.{key}".removeprefix(".")[-MAX_NAME_LENGTH:]
