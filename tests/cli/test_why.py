"""The command line of `precheck why`, with a kubectl that answers from a snapshot."""

import json
from pathlib import Path

import pytest

from harness.process import CLI, Finished, run
from tests.stack.kubectl import install_kubectl

pytestmark = pytest.mark.slow


def why(folder: Path, *words: str) -> Finished:
    return run("why", *words, command=CLI, env={"PATH": str(folder)})


@pytest.mark.parametrize(
    ("stack", "status"), [("all-is-up", 0), ("slow-but-well", 1), ("secret-missing", 1)]
)
def test_exit_status(tmp_path: Path, stack: str, status: int) -> None:
    """The exit status is 0 only if everything is up."""
    install_kubectl(tmp_path, stack)
    done = why(tmp_path)
    assert (done.status, done.stderr) == (status, "")


@pytest.mark.parametrize(
    "words",
    [
        "web",
        "deployment/web",
        "deploy web",
        "Deployment.apps/web",
        "web -n shop",
        "-nshop web",
        "-n=shop web",
    ],
)
def test_spellings(tmp_path: Path, words: str) -> None:
    """`why` accepts the spellings of kubectl."""
    install_kubectl(tmp_path, "secret-missing")
    headline = why(tmp_path, *words.split()).stdout.splitlines()[0]
    assert headline.startswith("web ")
    assert "api-database" in headline


def test_a_selector(tmp_path: Path) -> None:
    """`-l` selects workloads in place of a name."""
    install_kubectl(tmp_path, "secret-missing")
    assert "api-database" in why(tmp_path, "-l", "app=web").stdout.splitlines()[0]
    for words in ("-l app=other", "-l app=web web", "-l =web"):
        assert why(tmp_path, *words.split()).status == 2


def test_options_reach_kubectl(tmp_path: Path) -> None:
    """Each request goes to the chosen cluster, and so does the next step."""
    requests = install_kubectl(tmp_path, "crash-with-last-words")
    done = why(
        tmp_path, "web", "--context", "my staging", "--kubeconfig=/k", "-n", "shop", "-o", "json"
    )
    (cause,) = json.loads(done.stdout)["causes"]
    assert cause["command"].endswith(" -n shop '--context=my staging' --kubeconfig=/k")
    lines = requests.read_text().splitlines()
    assert {line.partition(" ")[0] for line in lines} == {"config", "proxy"}
    assert all(" --context=my staging --kubeconfig=/k" in line for line in lines)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("wep", "there is no workload wep in the namespace shop; did you mean deployment/web?"),
        ("job/web", "there is no job web in the namespace shop; did you mean deployment/web?"),
        (
            "-n empty",
            (
                "there are no active workloads in the namespace empty; choose another with -n "
                "NAMESPACE"
            ),
        ),
        ("-A web", "-A explains all workloads; for some of them, write -n NAMESPACE"),
        ("web api", "there is more than one name; write one, or none for the whole namespace"),
        (
            "postgres://a:hunter2@db",
            "this is not the name of a workload (argument 1); write NAME or KIND/NAME",
        ),
        ("-n", "the value is missing ('--namespace'); write --namespace NAME"),
        ("-o yaml", "use text, json or mermaid"),
    ],
)
def test_errors(tmp_path: Path, words: str, message: str) -> None:
    """For an error, `why` prints what to write instead, and exits with status 2."""
    install_kubectl(tmp_path, "secret-missing")
    done = why(tmp_path, *words.split())
    assert (done.status, done.stdout) == (2, "")
    assert done.stderr.startswith("precheck why: ")
    assert message in done.stderr


def test_without_kubectl(tmp_path: Path) -> None:
    """If kubectl is missing or fails, `why` says so, and exits with status 2."""
    done = why(tmp_path)
    assert (done.status, done.stdout) == (2, "")
    assert "cannot find kubectl; install it" in done.stderr
    (tmp_path / "kubectl").write_text(
        "#!/bin/sh\necho E1225 noise >&2; echo The server is away >&2; exit 1"
    )
    (tmp_path / "kubectl").chmod(0o755)
    done = why(tmp_path)
    assert (done.status, done.stdout) == (2, "")
    assert done.stderr.startswith("precheck why: kubectl failed: The server is away; check that")
