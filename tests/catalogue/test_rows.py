"""Every row of the catalogue works in the parser and in the commands of the stack."""

import json
from collections import Counter
from pathlib import Path

import pytest
import yaml

from harness.attempts import guessed
from harness.builders import Json, pod, service
from service_precheck import UsageError
from service_precheck.catalogue.lookup import default_port
from service_precheck.catalogue.rows import Category, KnownService
from service_precheck.catalogue.services import SERVICES
from service_precheck.cli import graph, lint
from service_precheck.reading import parse
from service_precheck.targets import schemes

PROBED = [row for row in SERVICES if row.probe]
BACKING_SERVICES = [row for row in SERVICES if row.category.is_backing_service]


def each(rows: list[KnownService]) -> pytest.MarkDecorator:
    """Return a mark that runs a test for each of these rows."""
    return pytest.mark.parametrize("row", rows, ids=[row.name for row in rows])


def stack(image: str, port: int | None, address: str = "far") -> list[Json]:
    """Return a client, and the server `far`."""
    assert port is not None
    client = pod("app", {"A_HOST": address})
    return [client, pod("far", {}, image), service("far", ports=[{"port": port}])]


def written(folder: Path, objects: list[Json]) -> str:
    """Return the path of a file with these objects."""
    file = folder / "stack.yaml"
    file.write_text(yaml.safe_dump_all(objects))
    return str(file)


def test_no_row_hides_another() -> None:
    """A name, or a port that identifies a service, is in only one row."""
    claims = Counter[object]()
    for row in SERVICES:
        claims.update((*row.words, *row.nicknames, *row.ports))
    assert [claim for claim, count in claims.items() if count > 1] == []


@each(PROBED)
def test_schemes(row: KnownService) -> None:
    """Each scheme and alias loads its probe, which has no other default port than the row."""
    assert not row.substitutes
    for name, aliases in row.schemes.items():
        scheme = schemes.built_in(name)
        assert scheme is not None
        assert scheme.port in (None, default_port(name))
        assert all(schemes.built_in(alias) is scheme for alias in aliases)


@each([row for row in PROBED if row.products or row.nicknames])
def test_other_names(row: KnownService) -> None:
    """For a product or a nickname, the parser suggests the scheme."""
    for name in (*row.products, *row.nicknames):
        with pytest.raises(UsageError, match=f"{row.name}://"):
            parse(f"{name}://far")


@each([row for row in SERVICES if row.substitutes])
def test_substitutes(row: KnownService) -> None:
    """For a service without a probe, the parser suggests a valid target."""
    for substitute in row.substitutes:
        address = f"far:{substitute.port}" if substitute.port else "far"
        parse(substitute.form.format(address))
        with pytest.raises(UsageError) as caught:
            parse(f"{substitute.scheme}://far")
        assert substitute.form.format(address) in str(caught.value).replace("HOST", "far")


@pytest.mark.slow
@each([row for row in SERVICES if row.category is not Category.SERVICE])
def test_graph(row: KnownService, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """`graph` finds the category by each image alone, and by each port alone."""
    stacks = [stack(image, 7000) for image in row.words]
    stacks += [stack("own", port) for port in row.ports]
    for objects in stacks:
        assert graph.run([written(tmp_path, objects), "--output", "json"], {}) == 0
        (edge,) = json.loads(capsys.readouterr().out)["edges"]
        assert edge["category"] == row.category


@each([row for row in BACKING_SERVICES if row.urls_name_servers])
def test_lint(row: KnownService, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """`lint` reports a URL with a port that the Service does not have."""
    lint.run([written(tmp_path, stack(row.name, row.default_port, f"{row.name}://far:7000"))], {})
    assert "7000" in capsys.readouterr().out


@each([row for row in BACKING_SERVICES if row.name != "s3"])
def test_auto(row: KnownService) -> None:
    """`auto` finds each product by a variable's name. Without a probe, it uses HTTP or TCP."""
    general = "http" if row.serves_http else "tcp"
    for word in (row.name, *row.products):
        target = guessed(**{f"{word.upper()}_HOST": "far"})
        assert target.hosts == (("far", row.default_port),)
        assert target.scheme.name == (row.name if row.probe else general)
