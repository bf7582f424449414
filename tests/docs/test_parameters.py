"""The page of a scheme names every parameter of a URL that the gate does not report as unknown."""

from __future__ import annotations

import ast
import re

import pytest

from service_precheck.core.errors import OperatorError
from service_precheck.targets.grammar import parse
from service_precheck.targets.groups import leaves
from tests.docs.test_tables import DOCS, PACKAGE

# Each URL ends where another parameter can follow. The gate reads some parameters only in some of
# these forms.
URLS = {
    "amqp": ("amqp://mq?", "amqps://mq?", "pyamqp://mq?"),
    "mongodb": ("mongodb://db/?", "mongodb+srv://db.example.net/?"),
    "mysql": ("mysql://app@db/shop?", "jdbc:mysql:replication://a,b/shop?user=app&"),
    "postgresql": (
        "postgresql://app@db/shop?",
        "jdbc:postgresql://db/shop?user=app&sslfactory=SingleCertValidatingFactory&",
    ),
    "redis": ("rediss://cache?", "redis+socket:///r.sock?", "redis+sentinel://s/main?"),
}


def plain(name: str) -> str:
    """Return a name without the differences that some drivers ignore."""
    return re.sub("[-_]", "", name.lower())


def names_in_code(protocol: str) -> set[str]:
    """Return each text in the code for a protocol's URLs that could be the name of a parameter."""
    folder = PACKAGE / "protocols" / protocol
    return {
        node.value
        for module in ("urls.py", "options.py")
        for node in ast.walk(ast.parse((folder / module).read_text("utf-8")))
        if isinstance(node, ast.Constant)
        and isinstance(node.value, str)
        and re.fullmatch(r"[A-Za-z][\w-]*", node.value)
    }


def is_known(url: str, name: str) -> bool:
    """Return True if the gate rejects a parameter, or accepts it without the note about unknown
    ones."""
    try:
        targets = leaves(parse(f"{url}{name}=1"))
    except OperatorError:
        return True
    return not any("does not know" in note for target in targets for note in target.notes)


def test_every_reader_of_urls_is_covered() -> None:
    """A new protocol with a module `urls` needs an entry in `URLS`."""
    # The URLs of NATS have no parameters.
    assert {path.parent.name for path in PACKAGE.glob("protocols/*/urls.py")} == {*URLS, "nats"}


@pytest.mark.parametrize("protocol", URLS)
def test_the_page_names_every_known_parameter(protocol: str) -> None:
    """The pages promise a note for all other parameters."""
    page = (DOCS / "schemes" / f"{protocol}.md").read_text("utf-8")
    named = {plain(name) for name in re.findall(r"(?:`|\?|&)([\w-]+)(?=[=`])", page)}
    assert not any(is_known(url, "magic") for url in URLS[protocol])
    missing = {
        name
        for name in names_in_code(protocol)
        if plain(name) not in named and any(is_known(url, name) for url in URLS[protocol])
    }
    assert not missing
