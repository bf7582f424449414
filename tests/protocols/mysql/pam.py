"""A PAM service for MariaDB's logins."""

import shlex
from pathlib import Path


class PermissivePam:
    """Lets PAM accept any password."""

    rank = 16
    new_pids = False

    def __init__(self, folder: Path) -> None:
        self._file = folder / "pam"
        self._file.write_text("auth required pam_permit.so\naccount required pam_permit.so\n")

    @property
    def prefix(self) -> list[str]:
        """The first part of a command line that runs a server in this environment.

        The server's own command line follows.
        """
        mount = f'mount --bind {shlex.quote(str(self._file))} /etc/pam.d/other && exec "$@"'
        return ["unshare", "--mount", "--propagation", "private", "/bin/sh", "-c", mount, "sh"]
