"""The settings in the files that `--env-file` and `auto#file=` name."""

from collections.abc import Mapping

INCOMPLETE = "refers to a variable that is not set before it"
DOTENV = ".env"
# No hint proposes `--env-file`, because its values would outrank the command's own `.env.test`.
READ_DOTENV = f"to read this folder's {DOTENV}, add the target auto#file={DOTENV}"


class Incomplete(str):
    """A value from a dotenv file that still has a `${NAME}` in it, because NAME is not set."""

    __slots__ = ()


class FileSettings:
    """Flat settings, such as `database.host`. They may contain secrets.

    values: the settings that always apply.
    variants: the settings that apply only in some runs of the application, such as those for a
        profile. Each key describes its variant, as in "document 2 of app.yml".
    omits_dotenv: True if the working directory has a `.env` that the user has not named.
    """

    def __init__(
        self,
        values: Mapping[str, str],
        variants: Mapping[str, Mapping[str, str]],
        *,
        omits_dotenv: bool = False,
    ) -> None:
        self.values = values
        self.variants = variants
        self.omits_dotenv = omits_dotenv


NO_FILES = FileSettings({}, {})
