"""The order between releases and between Applications decides which gates are safe."""

from __future__ import annotations

import pytest

from service_precheck.cli import lint
from service_precheck.stack.inputs.settings import Settings
from service_precheck.stack.model.objects.base import RELEASES
from service_precheck.stack.suggest.plan import plan
from tests.stack.builders import Json, graph_of, release, service, shell, with_pod, workload
from tests.stack.inputs.argo_cd.files import application
from tests.stack.inputs.trees import flux, manifest, read, write

WEB = with_pod(workload("web"), containers=[shell("serve", DB_URL="postgresql://db-rw:5432")])
SERVERS = {
    "plain": [workload("db"), service("db-rw", "db", ports=[{"port": 5432}])],
    "known operator": [manifest("Cluster", "db", "postgresql.cnpg.io/v1", spec={"instances": 1})],
    "unknown operator": [manifest("Cluster", "db", "example.org/v1")],
}
for_each_server = pytest.mark.parametrize("server", SERVERS.values(), ids=list(SERVERS))


def installed(name: str, item: Json) -> Json:
    """Return an object with the labels of a HelmRelease."""
    group = RELEASES["HelmRelease"]
    labels = {f"{group}/name": name, f"{group}/namespace": "default"}
    return item | {"metadata": item["metadata"] | {"labels": labels}}


def in_wave(wave: int, item: Json) -> Json:
    """Return an object with a sync wave."""
    annotations = {"argocd.argoproj.io/sync-wave": str(wave)}
    return item | {"metadata": item["metadata"] | {"annotations": annotations}}


def gets_gate(files: Json) -> bool:
    """Return True if the only client may wait for its server."""
    (stack,) = read(files).stacks
    (suggestion,) = plan(stack, Settings())
    return not suggestion.reason


@for_each_server
@pytest.mark.parametrize(
    ("outer", "install", "is_safe"),
    [
        ({"wait": True}, {}, False),
        ({"healthChecks": [{"kind": "HelmRelease", "name": "web"}]}, {}, False),
        ({"wait": True}, {"disableWait": True}, True),
        ({}, {}, True),
    ],
)
def test_a_later_kustomization(
    server: object, outer: Json, install: Json, *, is_safe: bool
) -> None:
    """The server never comes if Flux waits for the client's HelmRelease, and that for its pods."""
    web = [release("web", kind="HelmRelease", install=install), installed("web", WEB)]
    roots = [flux("web", "./web", **outer), flux("db", "./db", dependsOn=[{"name": "web"}])]
    assert gets_gate({"a.yaml": roots, "web/a.yaml": web, "db/a.yaml": server}) == is_safe


@for_each_server
def test_the_same_kustomization(server: object) -> None:
    """A HelmRelease's workload may wait for the server next to it."""
    web = [release("web", kind="HelmRelease"), installed("web", WEB)]
    assert gets_gate({"a.yaml": flux("a", "./a", wait=True), "a/a.yaml": web, "a/b.yaml": server})


@pytest.mark.parametrize(("owner", "cycles"), [("web", 1), ("db", 0)])
def test_hooks_of_each_release(owner: str, cycles: int) -> None:
    """A hook holds back only its own release."""
    hook = installed("web", workload("migrate", "db:80", kind="Job", hook="pre-install"))
    startup = graph_of(hook, installed(owner, workload("db")), service("db"))
    assert len(list(startup.cycles())) == cycles


@for_each_server
@pytest.mark.parametrize("wave", [-1, 0, 1])
@pytest.mark.parametrize("root", [{}, {"root.yaml": application("apps")}])
def test_waves_between_applications(server: object, wave: int, root: Json) -> None:
    """Argo CD may wait for the client's Application before it creates that of the server."""
    apps = [application("web"), in_wave(wave, application("db"))]
    files = {"apps/a.yaml": apps, "web/a.yaml": WEB, "db/a.yaml": server, **root}
    assert gets_gate(files) == (wave <= 0)


@for_each_server
@pytest.mark.parametrize(("folder", "is_safe"), [("web", False), ("db", True)])
def test_waves_within_an_application(server: object, folder: str, *, is_safe: bool) -> None:
    """They do not concern other Applications."""
    write({"a.yaml": [application("web"), application("db")], "web/a.yaml": in_wave(-1, WEB)})
    assert gets_gate({f"{folder}/db.yaml": server}) == is_safe


def test_lint_needs_the_health_check(capsys: pytest.CaptureFixture[str]) -> None:
    """By default, Argo CD does not wait for an Application, so the deadlock is not certain."""
    write({"web/a.yaml": workload("web", "db-rw:5432"), "db/a.yaml": SERVERS["plain"]})
    write({"a.yaml": [application("web"), in_wave(1, application("db"))]})
    assert lint.run(["."], {}) == 0
    check = {"resource.customizations.health.argoproj.io_Application": "return {}"}
    write({"b.yaml": manifest("ConfigMap", "argocd-cm", data=check)})
    assert lint.run(["."], {}) == 1
    assert "application/web" in capsys.readouterr().out


@for_each_server
@pytest.mark.parametrize(
    "data", [{}, {"resource.customizations": "argoproj.io/Application: {health.lua: x}"}]
)
def test_visible_settings(server: object, data: Json) -> None:
    """A later Application is safe if the settings of Argo CD have no health check for it."""
    write({"a.yaml": [application("web"), in_wave(1, application("db"))]})
    write({"b.yaml": manifest("ConfigMap", "argocd-cm", data=data)})
    assert gets_gate({"web/a.yaml": WEB, "db/a.yaml": server}) == (not data)
