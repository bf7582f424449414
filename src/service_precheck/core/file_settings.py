"""The settings in the files that `--env-file` and `auto#file=` name."""

from collections.abc import Mapping

INCOMPLETE = "refers to a variable that is not set before it"


class Incomplete(str):
    """A value from a dotenv file that still has a `${NAME}` in it, because NAME is not set."""

    __slots__ = ()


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
