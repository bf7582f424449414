"""Check the paths that a target names in the application's image.

The admission policy mounts that image at APP_IMAGE, as an image volume. An image never changes, so
waiting for one of its files cannot help, and these functions raise UsageError. They accept every
path outside the image. See https://kubernetes.io/docs/concepts/storage/volumes/#image.
"""

import os
import posixpath
import stat

from service_precheck.core.errors import UsageError, invalid
from service_precheck.core.project import documentation
from service_precheck.system.files import NONBLOCKING, current_user

from .option import AnyOption
from .target import Target
from .values import NAMED_PATH_SHAPE, PATH

APP_IMAGE = "/app-image"
# Linux follows this many symbolic links in one path.
MAX_LINKS = 40


def is_in_image(path: str) -> bool:
    """Return True if a path names APP_IMAGE or something below it, whatever exists there."""
    return _is_below(posixpath.normpath(path), APP_IMAGE)


def prefix_advice(folder: str) -> str:
    """Return what to write if the folder in `#migration-dir=` may lack APP_IMAGE at its start."""
    if posixpath.isabs(folder):
        return f"if it is in the application's image, write #migration-dir={APP_IMAGE}{folder}"
    return f"if it is in the application's image, write its absolute path after {APP_IMAGE}"


def check_option(option: AnyOption, target: Target) -> None:
    """Raise UsageError if an option names a file in the image that the gate cannot read."""
    values = [str(value) for name, value in target.given if name == option.name]
    for value in values:
        if option.kind.shape == PATH.shape:
            require_readable(value)
        elif option.kind.shape == NAMED_PATH_SHAPE:
            require_readable(value.partition("=")[2])


def require_reachable(path: str) -> None:
    """Raise UsageError unless the gate can follow a path into the image. It need not exist."""
    if not is_in_image(path):
        return
    if not os.path.isdir(APP_IMAGE):
        advice = (
            "the admission policy mounts it if the cluster has image volumes (Kubernetes 1.35); "
            f"for other clusters and gates, see {documentation('guides/migrations')}"
        )
        raise invalid(f"the application's image is not mounted at {APP_IMAGE}", advice)
    destination = behind_absolute_links(path)
    if destination != path:
        problem = f"{path} leads out of the application's image, through an absolute symbolic link"
        raise invalid(problem, f"make the link relative, or name {destination}")
    try:
        os.stat(path)
    except PermissionError:
        raise _private(path) from None
    except OSError:
        return


def behind_absolute_links(path: str) -> str:
    """Return the path at which the gate finds what the application finds at this one.

    The kernel resolves an absolute link in the gate's own image, where another file may exist.
    """
    if not is_in_image(path):
        return path
    for _ in range(MAX_LINKS):
        resolved = os.path.realpath(path)
        if _is_below(resolved, os.path.realpath(APP_IMAGE)):
            break
        path = APP_IMAGE + resolved
    return path


def require_readable(path: str) -> None:
    """Raise UsageError unless the gate can read a file or a folder of the image."""
    if not is_in_image(path):
        return
    require_reachable(path)
    try:
        os.close(os.open(path, os.O_RDONLY | NONBLOCKING))
    except PermissionError:
        raise _private(path) from None
    except OSError as error:
        problem = f"the gate cannot open {path}: {error.strerror}"
        advice = f"after {APP_IMAGE}, write an absolute path that the application's image contains"
        raise invalid(problem, advice) from None


def _private(path: str) -> UsageError:
    """Return the error for a path that belongs to the image's USER, which the gate lacks."""
    obstacle = os.path.realpath(path)
    while not os.path.lexists(obstacle):
        obstacle = os.path.dirname(obstacle)
    found = os.lstat(obstacle)
    rights = f"owner {found.st_uid}:{found.st_gid}, mode {stat.S_IMODE(found.st_mode):04o}"
    advice = "set runAsUser and runAsGroup to the image's user, or let all users read the files"
    return invalid(f"the gate's {current_user()} may not read {obstacle} ({rights})", advice)


def _is_below(path: str, folder: str) -> bool:
    return f"{path}/".startswith(f"{folder}/")
