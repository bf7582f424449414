"""`lint` reports a gate that `auto` ends with status 2, but only if the manifests prove it."""

import pytest

from harness.builders import Json, annotated, graph_of, pod, verdicts, with_pod, workload
from harness.process import run
from service_precheck.cli import dispatch
from service_precheck.stack.lint.rules import findings
from tests.stack.inputs.trees import manifest
from tests.stack.snapshot import Snapshot

HIDDEN = {"secretKeyRef": {"name": "login", "key": "value"}}
EMPTY, BROKEN = ["error empty"], ["error target"]
SERVER = "db.example.com"


def env(variables: Json) -> list[Json]:
    return list(pod("gate", variables)["spec"]["containers"][0]["env"])


def gated(variables: Json, **fields: object) -> Json:
    """Return a workload with a hand-written gate, which by default has no arguments."""
    gate = {"name": "gate", "image": "service-precheck", "env": env(variables), **fields}
    return with_pod(workload("web"), initContainers=[gate])


def injected(variables: Json, name: str = "web", targets: str = "auto") -> Json:
    """Return an annotated workload whose application has these variables."""
    return annotated(with_pod(workload(name), **pod(name, variables)["spec"]), targets)


@pytest.mark.parametrize("build", [gated, injected])
@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({}, EMPTY),
        ({"SECRET_KEY": HIDDEN, "DB_PASSWORD": HIDDEN}, EMPTY),
        ({"GOMAXPROCS": {"resourceFieldRef": {"resource": "limits.cpu"}}}, EMPTY),
        ({"SETTING": HIDDEN}, []),
        ({"DATABASE_URL": HIDDEN}, []),
        ({"TOKEN": HIDDEN, "SETTING": "$(TOKEN)"}, []),
        ({"SETTING": {"fieldRef": {"fieldPath": "metadata.annotations['db']"}}}, []),
        ({"SETTING": "${SETTING}"}, []),
        ({"DB_HOST": "$(PG_HOST)"}, BROKEN),
        ({"DB_HOST": "$(ADDRESS)", "ADDRESS": SERVER}, BROKEN),
        ({"DB_HOST": "<no value>", "REDIS_URL": HIDDEN}, BROKEN),
        ({"PW": HIDDEN, "DATABASE_URL": "postgres://app:$(PW)@$(PG_HOST)/shop"}, BROKEN),
        # A Service may supply the port, as in Nextcloud's chart, but nothing supplies the host.
        ({"REDIS_URL": "redis://$(REDIS_HOST):$(REDIS_HOST_PORT)"}, BROKEN),
        ({"DATABASE_URL": "postgres://app:$(PW)@$(PG_SERVICE_HOST):5432/$(DB_NAME)"}, []),
        ({"DATABASE_URL": "host=$(PG_SERVICE_HOST) user=app password=ab$(cd)e"}, []),
        ({"H": HIDDEN, "DATABASE_URL": "postgres://$(H)?application_name=$(POD_NAME)"}, []),
        ({"H": HIDDEN, "DATABASE_URL": "$(H)?application_name=$(POD_NAME)"}, []),
        ({"ADDRESS": SERVER, "DB_HOST": "$(ADDRESS)"}, []),
        ({"ADDRESS": HIDDEN, "DB_HOST": "$(ADDRESS)"}, []),
        ({"DB_HOST": "$(PG_SERVICE_HOST)"}, []),
        ({"DB_HOST": "$$(PG_HOST)"}, []),
        ({"DB_HOST": "$(PG_HOST)", "DB_TYPE": HIDDEN}, []),
        ({"DB_HOST": "$(PG_HOST)", "DB_ENABLED": HIDDEN}, []),
        ({"DB_HOST": SERVER, "DB_PORT": HIDDEN}, []),
    ],
)
def test_hidden_and_replaced_values(build, variables: Json, expected: list[str]) -> None:
    """A hidden password changes nothing, but another hidden value may save the gate."""
    assert verdicts(build(variables)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variables", "arguments", "exits"),
    [
        ({}, [], True),
        ({"DB_HOST": "$(PG_HOST)"}, ["file:///"], False),
        ({"DB_HOST": "$(PG_HOST)"}, ["auto", "file:///"], True),
        ({"DATABASE_URL": "postgres://:5432/shop"}, [], True),
        ({"DB_HOST": "$(PG_HOST)"}, ["auto#ignore=DB_HOST"], False),
        ({"DATABASE_URL": "sqlite:///shop.db"}, [], False),
        ({"DB_HOST": "/run/postgresql"}, [], False),
        ({"PRECHECK_ALLOW_EMPTY": "true"}, [], False),
        ({"PRECHECK_TARGETS": "file:///"}, [], False),
        ({}, ["--allow-empty"], False),
        ({}, ["--allow-empty", "auto"], False),
        ({"PRECHECK_ALLOW_EMPTY": "true"}, ["auto"], False),
        ({}, ["auto", "file:///"], False),
        ({}, ["auto#required", "file:///"], True),
        ({}, ["auto#timeout=1m"], False),
        ({}, ["auto#optional"], False),
    ],
)
def test_lint_agrees_with_the_gate(variables: Json, arguments: list[str], exits: bool) -> None:
    """It reports an error exactly if the real gate exits with status 2."""
    assert run("--quiet", *arguments, env=variables).status == (2 if exits else 0)
    assert bool(verdicts(gated(variables, args=arguments))) == exits


@pytest.mark.parametrize(
    "web",
    [
        gated({"DB_HOST": "localhost"}),
        gated({}, image="shop", command=["precheck", "--", "shop"]),
        gated({}, args=["--env-file=/etc/shop/.env"]),
        gated({}, args=["auto", "--from=/etc/shop/targets"]),
        gated({"PRECHECK_FROM": "/etc/shop/targets"}, args=["auto"]),
        gated({"PRECHECK_TARGETS": HIDDEN, "DB_HOST": "$(PG_HOST)"}, args=["auto"]),
        gated({"DB_HOST": "$(PG_HOST)"}, envFrom=[{"secretRef": {"name": "login"}}]),
        gated({}, envFrom=[{"configMapRef": {"name": "filled-later"}}]),
    ],
)
def test_a_gate_that_may_open(web: Json) -> None:
    """It opens with a note, or may get settings or targets that the manifests do not show."""
    assert set(verdicts(web, manifest("ConfigMap", "filled-later"))) <= {"warning missing"}


def test_references_and_config_maps() -> None:
    """Kubernetes replaces a reference to a ConfigMap's key, but none inside its values."""
    sources = [{"configMapRef": {"name": "web"}}]
    plain = manifest("ConfigMap", "web", data={"ADDRESS": SERVER, "DB_HOST": SERVER})
    assert verdicts(gated({"DB_HOST": "$(ADDRESS)"}, envFrom=sources), plain) == []
    assert verdicts(gated({"DB_HOST": "$(DB_HOST)"}, envFrom=sources), plain) == []
    nested = manifest("ConfigMap", "web", data={"ADDRESS": SERVER, "DB_HOST": "$(ADDRESS)"})
    assert verdicts(gated({}, envFrom=sources), nested) == BROKEN


def test_a_broken_address_in_a_secret() -> None:
    """The error names the variable and the way out, but no part of the value."""
    secret = manifest("Secret", "login", stringData={"value": "mysql://app:hunter2@$(HOST)/shop"})
    (finding,) = findings(graph_of(injected({"DATABASE_URL": HIDDEN}), secret))
    assert "DATABASE_URL" in finding.problem
    assert finding.remedy.startswith("define NAME before it")
    assert "hunter2" not in finding.problem + finding.remedy


def test_a_whole_cluster(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """`lint --cluster -A` lists the gates that will exit, and notes those that it cannot judge."""
    deployments = {
        "a": injected({"SECRET_KEY": HIDDEN}, "empty"),
        "b": injected({"DB_HOST": "$(PG_HOST)", "DB_PASSWORD": HIDDEN}, "broken"),
        "c": injected({"DATABASE_URL": HIDDEN}, "hidden"),
        "d": injected({"DB_HOST": SERVER, "SETTING": HIDDEN}, "fine"),
        "e": injected({"DB_TYPE": "sqlite", "SETTING": HIDDEN}, "embedded"),
    }
    for namespace, item in deployments.items():
        item["metadata"].update(namespace=namespace, creationTimestamp="2027-01-01T00:00:00Z")

    Snapshot(0, list(deployments.values()), {}).replace_cluster(monkeypatch)
    assert dispatch.run(["lint", "--cluster", "-A"], {}) == 1
    output, notes = capsys.readouterr()
    exits = [line.split(": ")[2] for line in output.splitlines() if "status 2" in line]
    assert sorted(exits) == ["deployment/broken", "deployment/empty"]
    assert "skipped auto in c/deployment/hidden:" in notes
