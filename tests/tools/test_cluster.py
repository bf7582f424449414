"""`tools/cluster` without a cluster."""

import subprocess
from typing import TYPE_CHECKING

import pytest

from tools.cluster import __main__ as run

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("program", "found"), [("sh", False), ("unshare", True)])
def test_the_shell_that_starts_the_cluster_is_not_the_cluster(
    program: str, found: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The shell becomes `unshare`, and has no command line for a moment.

    `up` took that for the cluster's end.
    """
    monkeypatch.setattr(run, "STATE", tmp_path)
    words = (program, "-c", "echo; read line", "tools.cluster.inside")
    pipe = subprocess.PIPE
    with subprocess.Popen(words, executable="/bin/sh", stdin=pipe, stdout=pipe) as process:
        # `Popen` may return while this process has no command line either.
        assert process.stdout is not None
        process.stdout.readline()
        (tmp_path / "pid").write_text(f"{process.pid}\n")
        assert run.pid() == (process.pid if found else 0)
        process.communicate()
    assert run.pid() == 0
