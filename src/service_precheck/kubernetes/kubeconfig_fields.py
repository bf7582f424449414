"""Read the fields of kubeconfig files, and check each of them.

See "Organizing Cluster Access Using kubeconfig Files" in the Kubernetes documentation. An error
names the unusable field and its file. It is not final, because somebody may fix the file while the
gate waits.
"""

import base64
import re
from pathlib import Path

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.formats.text import InvalidText
from service_precheck.formats.yaml import Documents
from service_precheck.system.files import read_whole

from .objects import Json, part, parts, text

# The most bytes that a kubeconfig file may have. Even one with hundreds of clusters and their
# certificates has only about 1 MiB.
MAX_FILE_BYTES = 8 << 20
# Other words stay text, so a name like 007 keeps its zeros.
_WORDS = {
    **dict.fromkeys(("", "~", "null")),
    **dict.fromkeys(("true", "yes", "on"), True),
    **dict.fromkeys(("false", "no", "off"), False),
}


class Entry:
    """A context, a cluster or a user in a kubeconfig file, or an object inside one of these.

    If a field is missing, the methods return an empty value. If it is unusable, they raise NotReady
    (`local`).
    """

    def __init__(self, fields: Json, what: str, file: Path) -> None:
        self._fields = fields
        self._what = what
        self._file = file

    def error(self, name: str, why: str, hint: str = "", cause: Cause = Cause.LOCAL) -> NotReady:
        """Return the error for an unusable field."""
        return blocked(cause, f"{name} of {self._what} in {self._file} {why}", hint)

    def has(self, name: str) -> bool:
        """Return whether a field exists and is not empty."""
        return bool(self._fields.get(name))

    def lines(self, name: str) -> str:
        """Return the text of a field, which may have several lines."""
        value = self._fields.get(name)
        return "" if value is None else self._string(name, value)

    def text(self, name: str) -> str:
        """Return the text of a field that must have only one line."""
        found = self.lines(name)
        if not found.isprintable():
            raise self.error(name, "contains a line break or another control character")
        return found

    def texts(self, name: str) -> tuple[str, ...]:
        """Return the list of texts in a field."""
        value = self._fields.get(name)
        if value is not None and not isinstance(value, list):
            raise self.error(name, "is not a list")
        return tuple(self._string(name, item) for item in value or ())

    def pairs(self, name: str) -> tuple[tuple[str, str], ...]:
        """Return the environment variables that a field lists, as pairs of a name and a value."""
        found = []
        for item in parts(self._fields, name):
            variable = self._string(name, item.get("name"))
            if not variable or "=" in variable:
                raise self.error(name, "has a variable without a name, or with a = in its name")
            found.append((variable, self._string(name, item.get("value") or "")))
        return tuple(found)

    def flag(self, name: str) -> bool:
        """Return the boolean in a field, or False if the field is missing."""
        value = self._fields.get(name)
        if value is not None and not isinstance(value, bool):
            raise self.error(name, "is neither true nor false")
        return value is True

    def data(self, name: str) -> bytes:
        """Return the data that a field contains in base64."""
        # Like Go, ignore line breaks but no other characters.
        encoded = self.lines(name).replace("\r", "").replace("\n", "")
        try:
            return base64.b64decode(encoded, validate=True)
        except ValueError as error:
            raise self.error(name, "is not valid base64") from error

    def path(self, name: str) -> str:
        """Return the path in a field. A relative path starts at the folder of the file."""
        path = self.text(name)
        return path and str(self._file.parent / path)

    def part(self, name: str) -> Entry | None:
        """Return the object in a field, or None if the field is missing or empty."""
        value = self._fields.get(name)
        if value is not None and not isinstance(value, dict):
            raise self.error(name, "is not an object")
        return Entry(value, f"{name} of {self._what}", self._file) if value else None

    def extension(self, name: str) -> object:
        """Return the content of the extension called `name`, or None if there is none."""
        items = parts(self._fields, "extensions")
        return next((item.get("extension") for item in items if text(item, "name") == name), None)

    def _string(self, name: str, value: object) -> str:
        if isinstance(value, int) and not isinstance(value, bool):
            return str(value)
        if not isinstance(value, str):
            raise self.error(name, "is not a string")
        # The parser for JSON has replaced incomplete characters with U+FFFD, unlike the one for
        # YAML.
        if re.search(r"[\0\ud800-\udfff\ufffd]", value):
            raise self.error(name, "contains a NUL or an incomplete character")
        return value


class Files:
    """Several kubeconfig files, read as one. Of entries with the same name, the first counts."""

    def __init__(self, paths: list[str]) -> None:
        self._paths = ", ".join(paths)
        self._contents = [(_read(path), Path(path)) for path in paths]

    def context(self, name: str) -> Entry:
        """Return the context called `name`. If `name` is empty, return the current context."""
        current = (str(file.get("current-context") or "") for file, _ in self._contents)
        name = name or next(filter(None, current), "")
        if not name:
            known = (item for file, _ in self._contents for item in parts(file, "contexts"))
            names = printable(", ".join(filter(None, (text(item, "name") for item in known))), 200)
            hint = f"choose one of the contexts: {names}" if names else ""
            raise blocked(Cause.LOCAL, f"there is no current-context in {self._paths}", hint)
        return self.entry("context", name)

    def entry(self, what: str, name: str) -> Entry:
        """Return the entry called `name`. `what` is its type: `context`, `cluster` or `user`."""
        for file, path in self._contents:
            for item in parts(file, f"{what}s"):
                if str(item.get("name", "")) == name:
                    return Entry(part(item, what), f"{what} {printable(name, 100)}", path)
        raise blocked(Cause.LOCAL, f"there is no {what} {printable(name, 100)!r} in {self._paths}")


def _read(path: str) -> Json:
    try:
        documents = list(Documents(read_whole(path, MAX_FILE_BYTES), _read_word))
    except InvalidText as error:
        raise blocked(Cause.LOCAL, f"{path} is not valid YAML (line {error.line})") from None
    value = documents[0] if documents else None
    if value is None:
        return {}
    if not isinstance(value, dict):
        raise blocked(Cause.LOCAL, f"{path} is not a kubeconfig file")
    return value


def _read_word(word: str) -> object:
    is_integer = re.fullmatch(r"0|-?[1-9][0-9]{0,17}", word)
    return int(word) if is_integer else _WORDS.get(word.lower(), word)
