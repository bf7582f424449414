"""All commands agree on the names that announce a secret."""

import pytest

from service_precheck.core.secret_names import is_probably_secret, is_secret, may_be_secret

SURE = (
    *("PW", "DB_PW", "db.pwd", "DB_PASS", "PGPASSWORD", "MYSQL_PASSWD", "SSH_PASSPHRASE"),
    *("clientSecret", "BOT_TOKEN", "APIKEY", "api-key", "AWS_SECRET_ACCESS_KEY", "VALKEY_PASSWORD"),
)
PROBABLE = (
    *("DATABASE_PASSWORD_SQLSERVER", "DB_PW_2", "LDAP_BINDPW", "DBPASS", "PASSCODE", "CACHE_KEY"),
    *("API_KEY_SQLSERVER", "TOKEN_HOST", "GCP_CREDENTIALS", "REDIS_AUTH", "HASH_SALT", "PWD"),
    *(
        "MAPS_API_KEY_SERVER",
        "api-key-url",
        "LICENSEKEY_HOST",
        "VALKEY_AUTH",
        "DBPASSPROD",
        "DB_PSW",
    ),
)
POSSIBLE = (
    *("VALKEY_HOST", "KEYSTONE_URL", "KEYCLOAK_REALM", "AUTH_MODE"),
    *("DB_PASSWORD_FILE", "SECRET_NAME", "TOKENIZER", "DB_PWHASH"),
)
HARMLESS = ("DB_HOST", "DB_USER", "PATH", "UPWARD", "SALT_MASTER")


@pytest.mark.parametrize("name", [*SURE, *PROBABLE, *POSSIBLE, *HARMLESS])
def test_each_degree_includes_the_one_before(name: str) -> None:
    """So no output shows a value that the gate would not accept in a visible place."""
    assert is_secret(name) == (name in SURE)
    assert is_probably_secret(name) == (name in (*SURE, *PROBABLE))
    assert may_be_secret(name) == (name not in HARMLESS)
