"""Run Flux's source-controller, kustomize-controller and helm-controller beside the cluster."""

from tools.servers.golang import FLUX, FLUX_KINDS

from . import beside, git_server
from .settings import BIN

_STORAGE = "127.0.0.1:9791"
# Nothing connects to these ports, so the kernel can choose them. A health check occupies a worker,
# and many tests run side by side.
_OPTIONS = ("--metrics-addr=127.0.0.1:0", "--health-addr=127.0.0.1:0", "--concurrent=40")
_SOURCE_OPTIONS = (
    f"--storage-path={beside.FOLDER / 'artifacts'}",
    f"--storage-addr={_STORAGE}",
    f"--storage-adv-addr={_STORAGE}",
)


def missing() -> str:
    """Return why Flux cannot run on this machine, or an empty string if it can."""
    files = (*(BIN / name for name in FLUX), *FLUX_KINDS)
    names = [path.name for path in files if not path.exists()]
    if not names:
        return ""
    return f"Flux needs {' '.join(names)}; run `python -m tools.install cluster` to install them"


def start() -> None:
    """Install Flux's kinds, and start its controllers and the Git server, unless they run."""
    git_server.start()
    if beside.log_of("source-controller").exists():
        return
    beside.apply("\n---\n".join(kind.read_text() for kind in FLUX_KINDS))
    (beside.FOLDER / "artifacts").mkdir()
    for name in FLUX:
        own = _SOURCE_OPTIONS if name == "source-controller" else ()
        words = (name, *_OPTIONS, *own, "--log-encoding=console")
        beside.start(name, *words, env={"RUNTIME_NAMESPACE": "kube-system"})


def log(containing: str) -> str:
    """Return the last lines of the controllers' logs that contain a text."""
    texts = (beside.log_of(name).read_text(errors="replace") for name in FLUX)
    own = ([line for line in text.splitlines() if containing in line][-5:] for text in texts)
    return "\n".join(line for lines in own for line in lines)
