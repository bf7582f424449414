"""Serve Git repositories to Flux and Argo CD, with Git's own backend for HTTP."""

from . import beside

ADDRESS = "127.0.0.1:9790"
# Each bare repository in this folder has the URL `URL/NAME`. Other files appear below the root.
FOLDER = beside.FOLDER / "served"
URL = f"http://{ADDRESS}/cgi-bin/git"
_SCRIPT = f"#!/bin/sh\nGIT_PROJECT_ROOT={FOLDER} GIT_HTTP_EXPORT_ALL=1 exec git http-backend\n"


def start() -> None:
    """Start the server, unless it runs."""
    if beside.log_of("git-server").exists():
        return
    script = FOLDER / "cgi-bin" / "git"
    script.parent.mkdir(parents=True)
    script.write_text(_SCRIPT)
    script.chmod(0o755)
    beside.start("git-server", "busybox", "httpd", "-f", "-p", ADDRESS, "-h", str(FOLDER))
