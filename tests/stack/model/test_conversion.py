"""A field of the wrong type is reported, and hides nothing else."""

import pytest

from harness.builders import Json, with_pod, workload
from service_precheck.stack.model.api.containers import ContainerPort
from service_precheck.stack.model.api.conversion import Expected, SchemaError
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.parsing import parse_object
from service_precheck.stack.model.objects.workloads import Workload

CONTAINER = "spec.template.spec.containers[0]"


def parsed(**fields: object) -> Workload:
    manifest = with_pod(workload("shop"), containers=[{"name": "main", **fields}])
    found = parse_object(Document(manifest))
    assert isinstance(found, Workload)
    return found


@pytest.mark.parametrize(
    ("fields", "path", "expected"),
    [
        ({"env": {"A": "b"}}, "env", Expected.LIST),
        ({"env": ["A=b"]}, "env[0]", Expected.MAPPING),
        ({"args": "db:5432"}, "args", Expected.LIST),
        ({"args": ["a", {"db": 5432}]}, "args[1]", Expected.TEXT),
        ({"ports": [{"containerPort": "web"}]}, "ports[0].containerPort", Expected.NUMBER),
        ({"ports": [{"containerPort": "9" * 4300}]}, "ports[0].containerPort", Expected.NUMBER),
        ({"readinessProbe": True}, "readinessProbe", Expected.MAPPING),
    ],
)
def test_wrong_type(fields: Json, path: str, expected: Expected) -> None:
    """The schema error names the field, and its neighbours survive."""
    found = parsed(**fields, image="nginx")
    assert found.schema_errors == [SchemaError(f"{CONTAINER}.{path}", expected)]
    assert found.container("main").image == "nginx"


def test_missing_quotes() -> None:
    """The value is clear, so the other rules still get it."""
    found = parsed(args=[5432, True])
    assert found.container("main").args == ("5432", "true")
    assert {schema_error.expected for schema_error in found.schema_errors} == {Expected.QUOTES}


@pytest.mark.parametrize("value", [None, "${PORT}", "{{ .Values.port }}"])
def test_unknown_value(value: object) -> None:
    """Null and placeholders are not errors."""
    found = parsed(env=value, ports=[{"name": "web", "containerPort": value}])
    assert not found.schema_errors
    assert found.container("main").ports == (ContainerPort(0, "web"),)


def test_foreign_status() -> None:
    """A custom kind may use the common names for other things."""
    manifest: Json = {"apiVersion": "example.org/v1", "kind": "Db", "status": {"conditions": "ok"}}
    found = parse_object(Document(manifest))
    assert (found.conditions, found.schema_errors) == ((), [])


@pytest.mark.parametrize("key", ["password=hunter2", "redis://:hunter2@db", "requirepass hunter2"])
def test_value_in_a_key(key: str) -> None:
    """A slip in YAML turns a value into a key, which the path must not show."""
    manifest: Json = {"apiVersion": "v1", "kind": "Secret", "stringData": {key: 1}}
    assert parse_object(Document(manifest)).schema_errors == [
        SchemaError("stringData.***", Expected.QUOTES)
    ]
