"""The settings in the files that `auto#file=` names."""

from collections.abc import Mapping


class FileSettings:
    """Flat settings, such as `database.host`. They may contain secrets.

    values: the settings that always apply.
    variants: the settings that apply only in some runs of the application, such as those for a
        profile. Each key describes its variant, as in "document 2 of app.yml".
    """

    def __init__(
        self, values: Mapping[str, str], variants: Mapping[str, Mapping[str, str]]
    ) -> None:
        self.values = values
        self.variants = variants


NO_FILES = FileSettings({}, {})
