"""Read the files that `auto#file=` names."""

from collections.abc import Iterable, Mapping

from service_precheck.core.errors import NotReady, UsageError, invalid
from service_precheck.core.file_settings import NO_FILES, FileSettings
from service_precheck.system import threads
from service_precheck.system.files import MAX_SETTINGS_BYTES, read_bytes
from service_precheck.targets.masking import mask

TIMEOUT_SECONDS = 5.0


def read_files(paths: Iterable[str], environment: Mapping[str, str]) -> FileSettings:
    """Return the settings in some files, of which a later one wins. Raises UsageError.

    A file that the gate has not read may demand TLS, or name the only database. So the gate never
    goes on without it.
    """
    settings = NO_FILES
    for path in paths:
        settings = _with_file(settings, path, environment)
    return settings


def _with_file(earlier: FileSettings, path: str, environment: Mapping[str, str]) -> FileSettings:
    from service_precheck.discovery.files import with_file  # noqa: PLC0415 only for #file=
    from service_precheck.formats.text import InvalidText, decoded  # noqa: PLC0415

    try:
        data = threads.call(lambda: read_bytes(path, MAX_SETTINGS_BYTES), "read", TIMEOUT_SECONDS)
        return with_file(earlier, path, decoded(data), environment)
    except NotReady as error:
        problem = error.verdict.seen.replace(path, "the file", 1)
        raise _unusable(path, problem) from None
    except TimeoutError:
        raise _unusable(path, "the file system does not respond") from None
    except InvalidText as error:
        raise error.in_file(mask(path), "auto#file=") from None


def _unusable(path: str, problem: str) -> UsageError:
    advice = "name a regular file with the application's settings, or remove the option"
    return invalid(problem, advice, "auto#file=", given=mask(path))
