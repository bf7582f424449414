"""What the name of a variable, an option or a setting says."""

import pytest

from service_precheck.discovery.settings.names import Meaning, key_named


@pytest.mark.parametrize(
    ("name", "meaning", "connection", "product"),
    [
        ("SHOP_DB_HOST", Meaning.HOST, "shopdb", ""),
        ("-Dshop.db.port", Meaning.PORT, "shopdb", ""),
        ("shopDbType", Meaning.DRIVER, "shopdb", ""),
        ("PGHOST", Meaning.HOST, "pg", "postgresql"),
        ("Shop__MySQL__HostName", Meaning.HOST, "shopmysql", "mysql"),
        ("POSTGRES16_DB_URL_2", Meaning.URL, "postgres16db2", "postgresql"),
        ("--kafka-broker-list", Meaning.ADDRESS, "kafka", "kafka"),
        ("REDIS_HOST_READ", Meaning.HOST, "redisread", "redis"),
        ("REDIS_BACKUP_URL", Meaning.URL, "redisbackup", ""),
        ("REDIS_IP", Meaning.HOST, "redis", "redis"),
        ("POD_IP", Meaning.OTHER, "", ""),
        ("DB_USER_FILE", Meaning.CREDENTIAL, "", ""),
        ("PROXY_PASS", Meaning.CREDENTIAL, "", ""),
        ("PGDATABASE", Meaning.DATABASE_NAME, "", ""),
        ("KAFKA_SERVER_CONFIG", Meaning.NAME, "", ""),
    ],
)
def test_key(name: str, meaning: Meaning, connection: str, product: str) -> None:
    """In any style, a name gives a meaning, a connection and perhaps a product."""
    key = key_named(name)
    assert (key.meaning, key.connection) == (meaning, connection)
    assert (key.backing_service.name if key.backing_service else "") == product
