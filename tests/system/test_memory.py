"""48 MiB of memory are enough for the gate, even if certificates and replies are large."""

import json
from contextlib import closing
from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.limits import Cgroup
from harness.process import Finished, run
from harness.sockets import Server, answer
from harness.tls import Authority
from harness.webservers import Nginx
from tests.kubernetes.objects import READY_OBJECTS, Object
from tests.kubernetes.scripted import ApiServer, kubeconfig, listed

pytestmark = pytest.mark.system

# Debian's root certificates, as one file and as a folder.
BUNDLE = Path("/etc/ssl/certs/ca-certificates.crt")


def run_in_48_mib(*arguments: str, env: dict[str, str] | None = None) -> Finished:
    """Run the gate with 48 MiB of memory, including the memory that the kernel uses for it."""
    with Cgroup(memory=48 << 20) as group:
        return run("--timeout=40s", *arguments, inside=[group], env=env)


def mesh_pod(name: str) -> Object:
    """Return a pod of about 24 KB. Pods in a service mesh usually have this size."""
    container = {
        "name": "istio-proxy",
        "image": "docker.io/istio/proxyv2:1.24.1",
        "args": ["proxy", "sidecar", "--domain", "$(POD_NAMESPACE).svc.cluster.local"],
        "env": [
            {"name": f"VARIABLE_{n}", "valueFrom": {"fieldRef": {"fieldPath": f"metadata.n{n}"}}}
            for n in range(40)
        ],
        "volumeMounts": [{"name": f"v{n}", "mountPath": f"/var/run/{n}"} for n in range(12)],
        "resources": {"limits": {"cpu": "2", "memory": "1Gi"}, "requests": {"cpu": "100m"}},
    }
    fields: Object = {f"f:field-{n}": {".": {}, "f:name": {}, "f:valueFrom": {}} for n in range(90)}
    return {
        "metadata": {
            "name": name,
            "uid": f"8d5c0b1e-0000-4000-8000-{name:>012}",
            "annotations": {"sidecar.istio.io/status": json.dumps({"volumes": ["x" * 30] * 12})},
            "managedFields": [
                {"manager": manager, "fieldsV1": fields} for manager in ("kubelet", "api")
            ],
        },
        "spec": {"containers": [container, container], "initContainers": [container]},
        "status": READY_OBJECTS["pod"]["status"],
    }


def test_fifty_pods_of_a_mesh(tmp_path: Path) -> None:
    """The API server sends 50 pods at once.

    The gate keeps only one of them in memory.
    """
    pods = [mesh_pod(f"web-{n}") for n in range(50)]
    assert 22_000 < len(json.dumps(pods[0])) < 26_000
    with closing(ApiServer()) as api:
        api.lists = [listed("1", *pods)]
        config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}")
        done = run_in_48_mib(f"kube://pod#selector=app=web#kubeconfig={config}")
    assert done.status == 0, done.stderr
    assert "50 of 50 pods with app=web in shop are ready" in done.stderr


@pytest.mark.parametrize(
    "value",
    ['{"title": "📈"}' + '"panel", ' * 110_000, "\x1b" * 1_000_000],
    ids=["emoji", "escapes"],
)
def test_keys_of_large_configmaps(value: str, tmp_path: Path) -> None:
    """To find a key, the gate does not keep the values.

    An emoji would make each four times larger, and escapes six times.
    """
    data = {"dashboard": value, "last": ""}
    with closing(ApiServer()) as api:
        api.lists = [listed("1", {"metadata": {"name": "a"}, "data": data})] * 8
        config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}")
        done = run_in_48_mib(*(f"kube://n{n}/cm/a#key=last#kubeconfig={config}" for n in range(8)))
    assert done.status == 0, done.stderr
    assert done.stderr.count("has the key last") == 8


def test_a_service_with_5000_endpoints(tmp_path: Path) -> None:
    """A large service has 50 EndpointSlices with 100 endpoints each."""
    slices: list[Object] = [
        {
            "metadata": {"name": f"web-{n}"},
            "endpoints": [
                {
                    "addresses": [f"10.{n}.0.{m}"],
                    "conditions": {"ready": True, "serving": True, "terminating": False},
                    "nodeName": f"node-{m}.example.internal",
                    "targetRef": {
                        "kind": "Pod",
                        "namespace": "shop",
                        "name": f"web-5d8c7f-{n}-{m}",
                        "uid": f"8d5c0b1e-0000-4000-8000-{n:06}{m:06}",
                    },
                    "zone": "europe-west1-b",
                }
                for m in range(100)
            ],
        }
        for n in range(50)
    ]
    with closing(ApiServer()) as api:
        api.lists = [listed("1", *slices)]
        config = kubeconfig(tmp_path, f"http://127.0.0.1:{api.port}")
        done = run_in_48_mib(f"kube://service/web#min=5000#kubeconfig={config}")
    assert done.status == 0, done.stderr
    assert "has 5000 ready endpoints" in done.stderr


@pytest.mark.parametrize("form", ["bundle", "folder", "SSL_CERT_FILE", "SSL_CERT_DIR"])
def test_forty_pages_over_tls(form: str, authority: Authority, enter: Enter) -> None:
    """Forty targets share one copy of the public root certificates, which may be in a file or in a
    folder."""
    bundle = authority.folder / "bundle.pem"
    bundle.write_bytes(BUNDLE.read_bytes() + authority.file.read_bytes())
    folder = authority.folder / "folder"
    folder.mkdir(exist_ok=True)
    for certificate in (*BUNDLE.parent.glob("*.0"), *authority.directory.glob("*.0")):
        (folder / certificate.name).write_bytes(certificate.read_bytes())
    env = {"SSL_CERT_FILE": "/nowhere", "SSL_CERT_DIR": "/nowhere"}
    option = ""
    if form in env:
        env[form] = str(bundle if form == "SSL_CERT_FILE" else folder)
    else:
        option = f"#ca={bundle if form == 'bundle' else folder}"
    server = enter(Nginx("location / { return 200; }", certificate=authority.issue()))
    targets = [f"{server.https_url}/{n}{option}" for n in range(40)]
    done = run_in_48_mib(*targets, env=env)
    assert done.status == 0, done.stderr


LISTS = b"[" + b"[[[[]]]]," * 7000 + b"1]"


@pytest.mark.parametrize(
    ("reply", "cause"),
    [
        (b"HTTP/1.1 200 OK\r\n" + b"a:\r\n" * 16_000 + b"\r\n", "protocol"),
        (
            b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(LISTS), LISTS),
            "unexpected-body",
        ),
    ],
    ids=["headers", "lists"],
)
def test_tiny_values_on_several_pages(reply: bytes, cause: str, enter: Enter) -> None:
    """Ten pages at once contain as many tiny values as fit into 64 KiB."""
    server = enter(Server(answer(b"\r\n\r\n", reply)))
    targets = [f"http://{server.address}/{n}#json=status:UP" for n in range(10)]
    done = run_in_48_mib(*targets, "--timeout=3s")
    assert done.status == 124, done.stderr
    assert done.stderr.count(f"[{cause}]") >= 10
