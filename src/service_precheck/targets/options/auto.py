"""The options of `auto`, besides those that every target has."""

from service_precheck.targets.masking import mask
from service_precheck.targets.target import Option
from service_precheck.targets.values import PATH, TEXT


class _Pattern(Option[tuple[str, ...]]):
    """An option in which people may paste a variable's value instead of its name."""

    def shown(self, value: object) -> str:
        """Return a pattern, or only the harmless start of a URL or a connection string."""
        text = str(value)
        return mask(text) if set(text) & set("@=?") else text


IGNORE = _Pattern(
    "ignore", TEXT, "a variable, HOST or HOST:PORT to drop; * is a wildcard", many=True
)
FILE = Option(
    "file", PATH, "also read this YAML, JSON, TOML, INI, properties or dotenv file", many=True
)
