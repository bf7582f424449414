"""The gate never waits for a host that the application's driver ignores."""

import pytest

from service_precheck.auto.planning.found_targets import discover
from service_precheck.core.errors import UsageError
from service_precheck.reading import parse
from service_precheck.targets import auto
from tests.discovery.examples import PG, both, doubt_in, nodes

CLOUD_SQL = "cloudSqlInstance=p:r:i&socketFactory=com.google.cloud.sql.postgres.SocketFactory"
CONNECTORS = {
    f"jdbc:postgresql:///shop?{CLOUD_SQL}&password=hunter22": "?cloudSqlInstance=",
    "jdbc:mysql://google/shop?user=a@b.iam&cloudSqlInstance=p:r:i": "?cloudSqlInstance=",
    "jdbc:postgresql://db/shop?alloydbInstanceName=projects/p": "?alloydbInstanceName=",
    "jdbc:postgresql://db/shop?socketFactory=com.shop.Own": "?socketFactory=",
    "jdbc:sqlserver://db;socketFactoryClass=com.shop.Own": "?socketFactoryClass=",
    "jdbc:mysql://db.example.com/shop?dnsSrv=true": "?dnsSrv=",
    "jdbc:mysql+srv://db.example.com/shop": "SRV record",
    "jdbc:tc:postgresql://db/shop": "Testcontainers",
    "r2dbc:pool:gcp:postgres://app:hunter22@p:r:i/shop": "Cloud SQL",
    "prisma+postgres://accelerate.example.net/?api_key=hunter22": "Prisma",
    "prisma://accelerate.example.net/?api_key=hunter22": "Prisma",
}
SOCKETS = (
    "mysql://app:hunter22@db/shop?socketPath=/run/s",
    "mysql://app:hunter22@db/shop?unix_socket=/run/s",
    "jdbc:mariadb://db/shop?user=a@b&localSocket=/run/s",
    "postgresql+pg8000://app:hunter22@db/shop?unix_sock=/run/.s.PGSQL.5432",
    "ecto://app:hunter22@db/shop?socket_dir=/run",
    "r2dbc:postgresql://db/shop?socket=/run/.s.PGSQL.5432",
)


@pytest.mark.parametrize(
    ("url", "reason"), (CONNECTORS | dict.fromkeys(SOCKETS, "Unix socket")).items()
)
def test_auto_skips_the_setting(url: str, reason: str) -> None:
    """The reason names the cause, and no secret."""
    found = discover({"DATABASE_URL": url}, auto.merged([parse("auto")]), [], None)
    assert found.targets == ()
    assert reason in str(found.skipped["DATABASE_URL"])
    assert "hunter22" not in str(found.skipped["DATABASE_URL"])


@pytest.mark.parametrize(("url", "reason"), CONNECTORS.items())
def test_a_written_target_is_an_error(url: str, reason: str) -> None:
    """The user has asked for a server that the gate cannot find."""
    for target in (url, "env(DATABASE_URL)"):
        with pytest.raises(UsageError) as caught:
            nodes(f"DATABASE_URL={url}", target)
        assert reason in caught.value.errors[0].problem
        assert "hunter22" not in str(caught.value)


@pytest.mark.parametrize(
    ("query", "place"),
    [
        ("dnsSrv=false&socketTimeout=5", "db:3306"),
        ("socketFactory=com.mysql.cj.protocol.StandardSocketFactory", "db:3306"),
        ("user=a@b&host=other&port=3307", "other:3307"),
    ],
)
def test_the_host_that_the_driver_uses(query: str, place: str) -> None:
    """These parameters do not hide the server."""
    (target,) = nodes(f"DATABASE_URL=jdbc:mysql://db/shop?{query}", "auto")
    assert target.name == f"mysql://{place}/"


def test_a_skipped_url_still_keeps_a_password_back() -> None:
    """The application's factory may demand TLS from the server that other settings name."""
    for (target,) in both(f"{PG} | SHOP_DSN=jdbc:postgresql://db/shop?socketFactory=com.shop.Own"):
        assert not target.password
        assert "SHOP_DSN" in doubt_in(target)
