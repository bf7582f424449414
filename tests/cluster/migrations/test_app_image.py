"""A gate reads the application's files at `/app-image`, or says why it cannot.

The database does not exist here. A gate that waits for its name has read the migrations.
"""

import stat
from collections.abc import Iterator

import pytest
import yaml

from harness.cluster.helpers import Namespace, Object, new, until
from harness.cluster.migrations.versions import as_files, load_image
from harness.cluster.policy import GATE_IMAGE, annotated, installed, through_component, why
from harness.guides import blocks, guide, section
from service_precheck.arguments import OPEN
from tools.cluster.images import BUSYBOX

pytestmark = pytest.mark.timeout(400)

IMAGE = "files:1"
DATABASE = "env(DATABASE_URL)"
MIGRATIONS = f"{DATABASE}#migration-dir=/app-image/app/migrations"
SETTINGS = [{"secretRef": {"name": "database"}}]
HAND_WRITTEN, COPYING = map(
    yaml.safe_load, blocks(section(guide("migrations"), "Other gates and older clusters"), "yaml")
)
(OWN_IMAGE,) = map(
    yaml.safe_load,
    blocks(section(guide("migrations"), "Migrations in an image of their own"), "yaml"),
)


@pytest.fixture
def home(namespace: Namespace) -> Iterator[Namespace]:
    """A namespace with the policy and the database's URL. Only root may read `/private`."""
    files = as_files(
        {
            "app/migrations/1_products.up.sql": "",
            "app/settings.env": "REDIS_URL=redis://cache\n",
            "linked/1_products.up.sql": "",
            "private/migrations/1_products.up.sql": "",
        }
    )
    files |= {f"bin/{name}": (BUSYBOX.read_bytes(), 0o755) for name in ("cp", "sleep")}
    files |= {"private": (b"", stat.S_IFDIR | 0o700), "current": (b"/app", stat.S_IFLNK | 0o777)}
    files["linked/more"] = (b"../private/migrations", stat.S_IFLNK | 0o777)
    load_image(namespace.cluster, IMAGE, files)
    namespace.apply(new("Secret", "database", stringData={"DATABASE_URL": "mysql://app:a@db/shop"}))
    with installed(namespace):
        yield namespace


def shop(targets: str, **spec: object) -> Object:
    """Return an annotated pod with our application's image."""
    pod = annotated(targets, **spec)
    pod["spec"]["containers"][0] |= {"image": IMAGE, "envFrom": SETTINGS}
    return pod


def wait_for_log(namespace: Namespace, text: str, gate: str = "precheck") -> None:
    def log() -> str:
        return " ".join(namespace.kubectl("logs", "shop", "-c", gate, check=False).split())

    until(lambda: text in log(), log)


def wait_for_database(namespace: Namespace, gate: str = "precheck") -> None:
    wait_for_log(namespace, "no such name: db.", gate)


@pytest.mark.smoke
def test_the_gate_reads_the_image_and_opens_by_hand(home: Namespace) -> None:
    """The path also works in other options."""
    home.apply(shop(f"auto#file=/app-image/app/settings.env\n{MIGRATIONS}"))
    wait_for_database(home)
    wait_for_log(home, "no such name: cache.")
    home.kubectl("annotate", "pod/shop", f"{OPEN}=incident 42")
    home.kubectl("wait", "pod/shop", "--for=condition=Ready", "--timeout=2m")
    assert set(home.restarts().values()) == {0}


@pytest.mark.parametrize("lines", [HAND_WRITTEN, OWN_IMAGE], ids=["application", "own image"])
def test_a_hand_written_gate(home: Namespace, lines: Object) -> None:
    """It has the lines from the guide."""
    (gate,), (volume,) = lines["initContainers"], lines["volumes"]
    gate, volume = gate | {"image": GATE_IMAGE}, volume | {"image": {"reference": IMAGE}}
    home.apply(shop("", initContainers=[gate], volumes=[volume]))
    wait_for_database(home)


@pytest.mark.parametrize("gate", ["precheck", "precheck-injected"], ids=["policy", "component"])
def test_copied_files(home: Namespace, gate: str) -> None:
    """The guide's recipe needs no image volume."""
    (copier,), (app,) = COPYING["initContainers"], COPYING["containers"]
    pod = shop(MIGRATIONS, initContainers=[copier | {"image": IMAGE}], volumes=COPYING["volumes"])
    pod["spec"]["containers"][0]["volumeMounts"] = app["volumeMounts"]
    home.apply(pod if gate == "precheck" else through_component(pod))
    wait_for_database(home, gate)
    assert not any("image" in volume for volume in home.get("pod", "shop")["spec"]["volumes"])


@pytest.mark.parametrize(
    ("wrong", "advice"),
    [
        ("/app/migrations", "write #migration-dir=/app-image/app/migrations"),
        ("/app-image/current/migrations", "name /app-image/app/migrations"),
    ],
    ids=["without the prefix", "absolute link"],
)
def test_a_wrong_path(home: Namespace, wrong: str, advice: str) -> None:
    """The gate and `why` show the path that works in the other tests."""
    home.apply(shop(f"{DATABASE}#migration-dir={wrong}"))
    wait_for_log(home, advice)
    home.wait_for_status("initContainerStatuses[0].lastState", "terminated")
    assert advice in why(home)


@pytest.mark.parametrize(
    "targets",
    [
        f"{DATABASE}#migration-dir=/app-image/private/migrations",
        f"{DATABASE}\nfile:///app-image/private/migrations",
        f"{DATABASE}#migration-dir=/app-image/linked",
    ],
    ids=["option", "file", "link"],
)
def test_private_files(home: Namespace, targets: str) -> None:
    """The gate names their owner, and works as that user."""
    home.apply(shop(targets))
    wait_for_log(home, "may not read /app-image/private (owner 0:0, mode 0700)")
    wait_for_log(home, "set runAsUser")
    home.kubectl("delete", "pod", "shop", "--now")
    home.apply(shop(targets, securityContext={"runAsUser": 0}))
    wait_for_database(home)


def test_the_component_adds_no_image(home: Namespace) -> None:
    """Its gate sees the same as on a cluster whose API server drops image volumes."""
    home.apply(through_component(shop(MIGRATIONS)))
    wait_for_log(home, "the application's image is not mounted", "precheck-injected")


def test_a_wrong_tag(home: Namespace) -> None:
    """`why` blames the application's image, although it is the gate that cannot start."""
    pod = shop(MIGRATIONS)
    pod["spec"]["containers"][0]["image"] = "files:2"
    home.apply(pod)
    home.wait_for_status("initContainerStatuses[0].state", "ImagePull")
    answer = why(home)
    assert "the image files:2 cannot be pulled" in answer
    assert "policy" not in answer
