"""An injected gate restarts if a real server requires the password that a variable lacks."""

from collections.abc import Iterator

import pytest

from harness.protocols.postgresql.server import PostgreSQL, works
from harness.protocols.redis.server import Redis
from service_precheck.engine import gate
from service_precheck.engine.state import ExitStatus, GateSettings
from service_precheck.reading import parse_all
from tests.engine.simulated import Record, Simulation

pytestmark = pytest.mark.xdist_group("empty-passwords")


@pytest.fixture(scope="module")
def variables() -> Iterator[dict[str, str]]:
    """The settings for two servers that require a password, each with an empty one."""
    with PostgreSQL() as database, Redis("--requirepass", "tulip7") as cache:
        database.sql("CREATE ROLE app LOGIN PASSWORD 'tulip7'")
        assert works(f"postgresql://app:tulip7@{database.address}/postgres")
        assert not works(f"postgresql://app:@{database.address}/postgres")
        yield {
            "DATABASE_URL": f"postgresql://app:@{database.address}/postgres",
            "POSTGRES_HOST": database.address,
            "POSTGRES_USER": "app",
            "POSTGRES_PASSWORD": "",
            "CACHE_URL": f"redis://:@{cache.place}",
            "REDIS_HOST": cache.place,
            "REDIS_PASSWORD": "",
        }


@pytest.mark.parametrize(
    "text",
    [
        "postgresql://app:env(POSTGRES_PASSWORD)@{POSTGRES_HOST}/postgres",
        "env(DATABASE_URL)",
        "env(POSTGRES_HOST)",
        "redis://:env(REDIS_PASSWORD)@{REDIS_HOST}",
        "env(CACHE_URL)",
        "env(REDIS_HOST)#role=primary",
    ],
)
def test_the_gate_restarts(
    variables: dict[str, str], text: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It does so however the empty password has reached the target."""
    monkeypatch.setattr(gate, "RESTART_SECONDS", 0.5)
    root = parse_all([(text.format_map(variables), "")], variables)
    outcome = gate.Gate(root, GateSettings(is_restarted=True), Record(Simulation())).run()
    assert outcome.status is ExitStatus.RESTART
