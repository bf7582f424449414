"""For a URL whose scheme the gate lacks, each advice shows a target that the gate accepts."""

import pytest

from harness.attempts import single
from service_precheck.core.errors import UsageError
from service_precheck.reading import parse
from tests.discovery.examples import both, doubt_in, nodes, spelled

# A URL, and the start of the target that logs in to its server.
ADVICE = [
    ("cockroachdb://app:tulip7@db/shop", "postgresql://db:26257/DATABASE#"),
    ("cockroachdb+psycopg://app:tulip7@db:26000", "postgresql://db:26000#"),
    ("redis-sentinel://tulip7@s1/0#main", "redis://s1:26379#sentinel=NAME#"),
    ("rediss-sentinel://tulip7@s1?sentinelMasterId=main", "rediss://s1:26379#sentinel=NAME#"),
    ("redis-cluster://:tulip7@cache", "redis://cache:6379#"),
    ("kafka-ssl://app:tulip7@broker:9093", "kafka://broker:9093#"),
]


def advised(message: str) -> str:
    """Return the target after "write" in a message."""
    return message.partition("write ")[2].split()[0].rstrip(",.")


@pytest.mark.parametrize(
    ("url", "start"),
    [*ADVICE, ("sentinel://:tulip7@s1?ssl_ciphers=HIGH", "redis://s1:26379#sentinel=NAME#")],
)
def test_the_warning_of_auto(url: str, start: str) -> None:
    """It shows a scheme with the same protocol, and never the password."""
    target = single("auto", {"DATABASE_URL": url})
    warning = doubt_in(target)
    assert advised(warning).startswith(start)
    assert single(advised(warning), {"VARIABLE": "tulip7"}).has_credentials()
    assert "tulip7" not in warning


@pytest.mark.parametrize("url", [url for url, _ in ADVICE])
def test_the_error_of_a_target(url: str) -> None:
    """A variable and a written URL get advice that the parser accepts, too."""
    for text in ("env(DATABASE_URL)", url.partition("#")[0]):
        with pytest.raises(UsageError) as caught:
            nodes(f"DATABASE_URL={url}", text)
        target = single(advised(str(caught.value)).replace("PORT", "1"), {})
        assert target.scheme.name in ("postgresql", "redis", "rediss", "kafka")
        assert "tulip7" not in str(caught.value)


def test_a_server_without_a_probe() -> None:
    """No target could log in, so the warning shows none."""
    target = single("auto", {"QUEUE_URL": "pulsar://app:tulip7@mq"})
    assert doubt_in(target).endswith("there is no scheme 'pulsar'")


@pytest.mark.parametrize(
    ("scheme", "expected"),
    [
        ("pdo-mysql", "mysql://app:pw@db:3306/shop"),
        ("pdo_mysql", "mysql://app:pw@db:3306/shop"),
        ("pdo-pgsql", "postgresql://app:pw@db:5432/shop"),
        ("pdo_pgsql", "postgresql://app:pw@db:5432/shop"),
    ],
)
def test_the_schemes_of_doctrine(scheme: str, expected: str) -> None:
    """They only name the driver, so the gate logs in."""
    url = f"{scheme}://app:pw@db/shop"
    assert [spelled(targets) for targets in both(f"DATABASE_URL={url}")] == [expected] * 2
    assert parse(url).spelled() == expected
