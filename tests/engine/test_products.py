"""A server at which the gate tries PostgreSQL and MySQL is one dependency in the reports."""

from collections.abc import Callable
from unittest.mock import patch

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict, ready
from service_precheck.engine import session
from service_precheck.net.attempt import Attempt
from service_precheck.report import words
from service_precheck.stack.model.containers.gate_log import read_termination_log
from service_precheck.targets.groups import Group, GroupKind
from service_precheck.targets.target import Target
from tests.discovery.examples import LOGIN, nodes
from tests.engine.simulated import Record, Simulation

SETTINGS = f"DB_HOST=db | {LOGIN}"
# Returns the verdict for a target's port at a time.
Script = Callable[[int, float], Verdict]


def closed(port: int) -> Verdict:
    return Verdict(Cause.REFUSED, f"db:{port} refused the connection")


def record(script: Script, target: str = "auto") -> Record:
    """Return what a gate reports in a simulated minute."""
    members = nodes(SETTINGS, target)

    def probe(leaf: Target, _attempt: Attempt) -> Verdict:
        return script(leaf.port or 0, sim.now - sim.begun)

    with Simulation() as sim, patch.object(session, "probe", probe):
        sim.run_tree(Group(GroupKind.ALL, 1, members), timeout=60)
    return sim.record


@pytest.mark.parametrize("target", ["auto", "env(DB_HOST)"])
@pytest.mark.parametrize(("own", "product"), [(5432, "PostgreSQL"), (3306, "MySQL")])
def test_a_start(target: str, own: int, product: str) -> None:
    """There is one line and one hint for each step. Only the first names the other product."""

    def script(port: int, time: float) -> Verdict:
        if port != own or time < 10:
            return closed(port)
        if time < 20:
            return Verdict(Cause.AUTH_REFUSED, f"db:{port} refuses the login")
        return ready(f"db:{port} accepts the login")

    found = record(script, target)
    both = "db:5432 refused the connection; db:3306 refused the connection"
    assert [words.line(call.state) for call in found.changes] == [
        f"app@db/shop: neither PostgreSQL nor MySQL answers: {both} [refused]",
        f"app@db/shop: {product}: db:{own} refuses the login [auth-refused]",
        f"app@db/shop: {product}: db:{own} accepts the login",
    ]
    assert [call.state.cause for call in found.lasting] == ["refused", "auth-refused"]
    assert {call.state.name for call in found.attempts} == {"app@db/shop"}


@pytest.mark.parametrize("own", [5432, 3306])
def test_the_closed_port_of_the_other_product_is_not_news(own: int) -> None:
    """Whichever verdict arrives first, the log starts with the real problem."""
    refused = Verdict(Cause.AUTH_REFUSED, "refuses the login")
    found = record(lambda port, _: refused if port == own else closed(port))
    assert [call.state.cause for call in found.changes] == ["auth-refused"]


def test_a_missing_name() -> None:
    """Both products have the same reason, so the line has it once."""
    (call,) = record(lambda *_: Verdict(Cause.NAME_NOT_FOUND, "no such name: db")).changes
    assert words.line(call.state) == "app@db/shop: no such name: db [name-not-found]"


def test_a_service_drops_the_connections_to_the_other_port() -> None:
    """The refusal at its own port is the cause. `why` gets both ports from the line."""
    dropped = Verdict(Cause.CONNECT_TIMEOUT, "no answer")
    outcome = record(lambda port, _: closed(port) if port == 3306 else dropped).outcome
    assert outcome is not None
    (line,) = read_termination_log("\n".join(words.reasons(outcome.states, for_log=True)))
    assert (line.cause, line.target) == ("refused", "any(db:5432, db:3306)")


@pytest.mark.parametrize(
    ("settings", "targets", "names"),
    [
        ("DB_HOST=db", ["auto"], ["db/"]),
        (f"{SETTINGS} | DB_PORT=7777", ["auto"], ["app@db:7777/shop"]),
        (
            f"{SETTINGS} | DB_RO_HOST=db | DB_RO_USER=ro | DB_RO_PASSWORD=pw",
            ["env(DB_HOST)", "env(DB_RO_HOST)"],
            ["app@db/shop", "ro@db/shop"],
        ),
        (SETTINGS, ["env(DB_HOST)#name=orders"], ["orders"]),
        (
            SETTINGS,
            ["env(DB_HOST)#table=a", "env(DB_HOST)#table=b"],
            ["app@db/shop#table=a", "app@db/shop#table=b"],
        ),
        (
            "A=a",
            ["any(postgresql://db, mysql://db)"],
            ["any(postgresql://db:5432/, mysql://db:3306/)"],
        ),
    ],
)
def test_names(settings: str, targets: list[str], names: list[str]) -> None:
    """The name stays the same once a product answers. The user's own groups stay groups."""
    assert [node.name for node in nodes(settings, *targets)] == names
