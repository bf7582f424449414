"""The names and values of an application's settings."""

import re
from collections.abc import Iterable, Mapping

from service_precheck.core.file_settings import NO_FILES, FileSettings
from service_precheck.core.text import escaped
from service_precheck.net.addresses import is_address

MAX_SHOWN_LENGTH = 100
# See "Environment variables" in the documentation of Kubernetes' Services.
_PORT_LINK = r"_PORT_\d+_(?:TCP|UDP|SCTP)(?:_[A-Z]+)?$"


class Settings:
    """An application's settings, without Kubernetes' service links and the gate's own variables.

    values: without the white space and the quotes around them.
    exact: the same values as the application gets them. A password may contain any character.
    variables, files: where they come from.
    """

    def __init__(
        self, variables: Mapping[str, str], files: FileSettings = NO_FILES, named: str = ""
    ) -> None:
        """Keep the setting that the user has `named`, even if another one would replace it."""
        self.variables, self.files = variables, files
        values = {name: text for name, text in files.values.items() if name not in variables}
        values |= variables
        own = [name for name in values if not _is_service_link(name, values[name])]
        self.service_links = len(values) - len(own)
        own += [named] if named else []
        # A variable such as `DB_HOST` replaces an earlier `db.host` from a file.
        self._names = {letters_of(name): name for name in own if _is_setting(name)}
        self.exact = {name: values[name] for name in self._names.values()}
        # `docker run --env-file` keeps the quotes around a value.
        self.values = {name: _unquoted(value.strip()) for name, value in self.exact.items()}

    def named(self, letters: Iterable[str]) -> list[str]:
        """Return the names that exist in any spelling, such as `DB_HOST` for `dbhost`."""
        return list(dict.fromkeys(self._names[whole] for whole in letters if whole in self._names))

    def starting_with(self, letters: str) -> list[str]:
        """Return the names that start with these letters in any spelling."""
        return [name for whole, name in self._names.items() if whole.startswith(letters)]


def letters_of(name: str) -> str:
    """Return what all spellings of a name have in common: `dbhost` for `DB_HOST` and `db.host`."""
    return name.lower().replace("_", "").replace(".", "").replace("-", "")


def shown(name: str) -> str:
    """Return the name of a setting as the output may contain it."""
    return escaped(name, MAX_SHOWN_LENGTH)


def _is_service_link(name: str, value: str) -> bool:
    """Return True for a variable that Kubernetes sets for each Service, even an unused one."""
    if name.endswith("_SERVICE_HOST"):
        return is_address(value)
    if name.endswith("_PORT") and value.startswith(("tcp://", "udp://", "sctp://")):
        return True
    return "_PORT_" in name and bool(re.search(_PORT_LINK, name))


def _is_setting(name: str) -> bool:
    # The log shows names, and a key in a file can be a URL or a connection string with a password.
    may_contain_password = "@" in name or "=" in name
    return not may_contain_password and not name.startswith("PRECHECK_")


def _unquoted(value: str) -> str:
    is_quoted = value.startswith(("'", '"')) and value.endswith(value[0])
    return value[1:-1] if is_quoted else value
