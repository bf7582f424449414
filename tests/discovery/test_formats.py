"""`auto#file=` reads the usual formats of configuration files."""

import pytest

from service_precheck.auto.found_targets import discover
from service_precheck.discovery.files import MAX_VALUES, settings_in
from service_precheck.discovery.servers.addresses import Skip
from service_precheck.targets.auto import merged

FILES = {
    "a.yaml": "database:\n  # host: old\n  host: db\n  port: 3306\nserver: {port: 80}",
    "list.yml": "mysql:\n  hosts: [db]",
    "maps.yml": "mysql:\n  - {host: db, port: 3306}",
    "appsettings.json": '\ufeff{\n // main\n "ConnectionStrings": {"A": "Server=db;Port=3306"}}',
    "a.toml": '[database]\nhost = "db"\ntype = "mysql"',
    "app.ini": "name = x\n[database]\n;HOST = old\n  HOST = db:3306 ; main\n[server]\nHOST = web",
    "a.properties": "spring.datasource.url=jdbc\\:mysql\\://db/shop",
    ".env": "# PGHOST=old\nexport DB_HOST='db' # main\nDB_PORT=3306 # usual",
}


@pytest.mark.parametrize("path", FILES)
def test_formats(path: str) -> None:
    """A section or a parent is a part of a setting's name, and comments do not count."""
    found = discover(settings_in(FILES[path], path), merged(()), (), None)
    assert [node.name for node in found.targets] == ["mysql://db:3306/"]


@pytest.mark.parametrize("path", ["a.yaml", "a.json", "a.toml"])
@pytest.mark.parametrize(
    "text", ["{hunter2: [", "a = " + "[" * 5000 + "\n: :"], ids=["cut", "deep"]
)
def test_an_invalid_file(path: str, text: str) -> None:
    """The reason does not quote the file."""
    with pytest.raises(Skip, match=r"^it is not valid [A-Z]+$"):
        settings_in(text, path)


def test_a_deep_key() -> None:
    """The parser would need hundreds of megabytes for this line."""
    with pytest.raises(Skip):
        settings_in("a." * 200 + "a = 1", "a.toml")


def test_nested_aliases() -> None:
    """A small file with a billion values ends at the limit."""
    lines = [f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]" for n in range(30)]
    lines.append("? *a30\n: a key")
    assert 0 < len(settings_in("\n".join(("a0: &a0 {b: c}", *lines)), "a.yaml")) <= MAX_VALUES
