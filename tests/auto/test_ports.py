"""`env(NAME)` only looks up a name if nothing shows a port or a backing service."""

import pytest

from service_precheck.core.errors import UsageError
from tests.discovery.examples import first, nodes


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("PG_HOST_W=db | PG_PORT=5432 | PG_USER=app | PG_PASSWORD=tulip7", "db:5432"),
        ("PG_HOST_W=db | PG_PORT=5432 | PG_PORT_W=6432", "db:6432"),
        ("PGHOST_W=db | PGPORT=5432", "db:5432"),
        ("REDIS_HOST_JOBS=cache | REDIS_JOBS_PORT=6380", "cache:6380"),
        ("DB_SERVER_EU=db | DB_PORT=3306", "db:3306"),
        ("REDIS=cache | REDIS_PORT=6379", "cache:6379"),
        ("API_HOST=api | API_PORT=8080", "api"),
        ("API_HOST=api | DB_PORT=5432", "api"),
        ("HOST=api | PORT=8080", "api"),
        ("PEER=web-0.web", "web-0.web"),
        ("PG_HOST_W=db:6432 | PG_PORT=5432", "postgresql://db:6432/"),
    ],
)
def test_the_port_of_a_host(settings: str, expected: str) -> None:
    """The gate finds the port for a name in an unusual form, but sends no password there."""
    (target,) = nodes(settings, first(settings))
    assert target.spelled() == expected


@pytest.mark.parametrize(
    "settings", ["PG_HOST_W=db", "CACHE_HOST=db", "REDIS=db", "DB_HOST=db | DB_PORT=postgres"]
)
def test_a_backing_service_without_a_port(settings: str) -> None:
    """Its name exists long before it works. Both targets in the advice are valid."""
    variable = first(settings)
    with pytest.raises(UsageError) as caught:
        nodes(settings, variable)
    assert f"write {variable}:PORT, or dns://{variable}" in str(caught.value)
    advised = nodes(settings, f"{variable}:5432", f"dns://{variable}")
    assert [target.spelled() for target in advised] == ["db:5432", "dns://db"]


def test_options() -> None:
    """Those of all targets stay on the check of the port."""
    (target,) = nodes("PG_HOST_W=db | PG_PORT=5432", "env(PG_HOST_W)#timeout=5s")
    assert target.spelled() == "db:5432#timeout=5s"


def test_a_secret_is_not_a_host() -> None:
    """A port beside it does not make the gate show its value."""
    with pytest.raises(UsageError) as caught:
        nodes("DB_HOST_PASSWORD=tulip7 | DB_PORT=5432", "env(DB_HOST_PASSWORD)")
    assert "tulip7" not in str(caught.value)
