"""A broken file is an error only if something may apply it."""

from __future__ import annotations

import pytest

from service_precheck.cli import graph, lint, suggest
from tests.stack.builders import Json, service, workload
from tests.stack.inputs.argo_cd.files import application
from tests.stack.inputs.trees import flux, manifest, read, services, write

BROKEN = "apiVersion: v1\nkind: Service\nmetadata: ["
DB = {"db/": {"resources": ["a.yaml"]}, "db/a.yaml": [service("db"), workload("db")]}
FLUX = {"clusters/prod/a.yaml": flux("db", "./db")}
ARGO_CD = {"root/a.yaml": application("db")}


@pytest.mark.parametrize(
    "files",
    [
        {"db/old.yaml": BROKEN},
        {**FLUX, "old/a.yaml": BROKEN},
        {**FLUX, "old/": {"resources": ["absent.yaml"]}},
        {**ARGO_CD, "old/a.yaml": BROKEN},
    ],
)
def test_unused(files: Json, capsys: pytest.CaptureFixture[str]) -> None:
    """Each command warns, and succeeds."""
    write(DB | files)
    for command in (lint, graph, suggest):
        assert command.run(["."], {}) == 0
        assert ": warning: " in capsys.readouterr().err


@pytest.mark.parametrize(
    "files",
    [
        {"loose.yaml": BROKEN},
        {**FLUX, "db/a.yaml": BROKEN},
        {**FLUX, "clusters/dev/a.yaml": BROKEN},
        {**ARGO_CD, "db/a.yaml": BROKEN},
        {**ARGO_CD, "other/a.yaml": BROKEN.replace("Service", "Application")},
    ],
)
def test_possibly_applied(files: Json) -> None:
    """Somebody may apply a loose file by hand, and a broken file may be a root."""
    write(DB | files)
    assert lint.run(["."], {}) == 2


def test_a_named_file() -> None:
    """The user has asked for it."""
    write({**DB, **FLUX, "old/a.yaml": BROKEN})
    assert lint.run([".", "old/a.yaml"], {}) == 2


def test_the_files_of_other_tools() -> None:
    """Next to a real cluster, a hidden folder is not a stack."""
    inputs = read({**DB, **FLUX, ".tasks/a.yaml": service("debug")})
    assert services(inputs) == {"clusters/prod": ["db"]}


@pytest.mark.parametrize("folder", [".archive", "apps/.old", "archive"])
def test_retired_applications(folder: str) -> None:
    """They are neither stacks nor errors, unless the user names their folder."""
    retired = {f"{folder}/{name}": content for name, content in DB.items()}
    retired[f"{folder}/sync.yaml"] = [flux("db", "./db"), flux("gone", "./db/gone")]
    inputs = read(DB | FLUX | retired)
    assert (services(inputs), inputs.broken) == ({"clusters/prod": ["db"]}, [])
    assert lint.run([".", folder], {}) == 2


@pytest.mark.parametrize("folder", [".flux", "clusters/archive"])
def test_a_root_that_only_looks_retired(folder: str) -> None:
    """The only root counts wherever it is, and a cluster may have any name."""
    (stack,) = read({**DB, f"{folder}/a.yaml": flux("db", "./db")}).stacks
    assert stack.name.startswith(folder)


def test_a_spare_custom_resource() -> None:
    """An operator's database without any client is not a stack."""
    spare = manifest("Cluster", "spare", "postgresql.cnpg.io/v1", spec={"instances": 1})
    assert services(read({**DB, **FLUX, "restore/a.yaml": spare})) == {"clusters/prod": ["db"]}
