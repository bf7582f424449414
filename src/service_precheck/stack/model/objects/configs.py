"""ConfigMaps and Secrets."""

import base64
from collections.abc import Mapping
from functools import cached_property

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.sources import ConfigData

from .base import Object


class Config(Object):
    """An object whose `keys` become variables or files."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self._content = self._read(ConfigData)
        self.keys = [*self._content.data, *self._content.string_data, *self._content.binary_data]


class ConfigMap(Config):
    """A ConfigMap."""

    @cached_property
    def values(self) -> Mapping[str, str]:
        """The text of each key in `data`."""
        return {key: value or "" for key, value in self._content.data.items()}


class Secret(Config):
    """A Secret in a file, or an expected one. Nothing reads those of a cluster."""

    def reveal(self) -> dict[str, str | None]:
        """Return the text of each key: None if it is encrypted, and "" if it is binary.

        No part of it may reach any output.
        """
        decoded = {key: _decoded_value(value) for key, value in self._content.data.items()}
        return {**decoded, **self._content.string_data}


def _decoded_value(value: str | None) -> str | None:
    """Return the text of a value in a Secret's `data`, or "" if it is binary."""
    if value is None:
        return None
    try:
        return base64.b64decode("".join(value.split()), validate=True).decode()
    except ValueError:
        return ""
