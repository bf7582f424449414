"""Read the files that `auto#file=` names."""

from collections.abc import Iterable, Mapping

from service_precheck.core.errors import invalid
from service_precheck.core.file_settings import NO_FILES, FileSettings
from service_precheck.discovery.files import with_file, with_replacements
from service_precheck.formats.text import InvalidText
from service_precheck.targets.input_files import MAX_SETTINGS_BYTES, read_input
from service_precheck.targets.masking import mask

OPTION = "auto#file"
TIMEOUT_SECONDS = 5.0


def read_files(paths: Iterable[str], environment: Mapping[str, str]) -> FileSettings:
    """Return the settings in some files, of which a later one wins. Raises UsageError.

    A file that the gate has not read may demand TLS, or name the only database. So the gate never
    goes on without it.
    """
    settings = NO_FILES
    for path in paths:
        try:
            text = read_input(path, OPTION, MAX_SETTINGS_BYTES, TIMEOUT_SECONDS)
            settings = with_file(settings, path, text, environment)
        except TimeoutError as error:
            raise invalid(str(error), "check its file system", OPTION) from None
        except InvalidText as error:
            raise error.in_file(mask(path), OPTION) from None
    return with_replacements(settings, environment)
