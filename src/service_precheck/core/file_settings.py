"""The settings in the files that `--env-file` and `auto#file=` name."""

from collections.abc import Mapping

INCOMPLETE = "refers to a variable that is not set before it"
# Frameworks load these in this order, and the later one wins.
DOTENV_FILES = (".env", ".env.local")


class Incomplete(str):
    """A value from a dotenv file that still has a `${NAME}` in it, because NAME is not set."""

    __slots__ = ()


class FileSettings:
    """Flat settings, such as `database.host`. They may contain secrets.

    values: the settings that always apply.
    variants: the settings that apply only in some runs of the application, such as those for a
        profile. Each key describes its variant, as in "document 2 of app.yml".
    unnamed: the DOTENV_FILES in the working directory that the user may have to add.
    """

    def __init__(
        self,
        values: Mapping[str, str],
        variants: Mapping[str, Mapping[str, str]],
        unnamed: tuple[str, ...] = (),
    ) -> None:
        self.values = values
        self.variants = variants
        self.unnamed = unnamed

    @property
    def advice(self) -> str:
        """How to read the `unnamed` files, or "" if there are none.

        It never proposes `--env-file`, whose values would outrank the command's own `.env.test`.
        """
        if not self.unnamed:
            return ""
        target = "auto" + "".join(f"#file={name}" for name in self.unnamed)
        return f"to read this folder's {' and '.join(self.unnamed)}, add the target {target}"


NO_FILES = FileSettings({}, {})
