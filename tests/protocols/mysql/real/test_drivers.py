"""The gate opens for a driver's URL exactly when the driver itself can use the database."""

from collections.abc import Iterator

import pytest

from harness.attempts import Ask, ask_with
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.mysql.mysql import MariaDB11
from harness.tls import Authority
from tests.protocols.databases import PASSWORD, java, opens, outcome, sqlalchemy_works

pytestmark = pytest.mark.xdist_group("mysql")

# The values replace the names in braces. `down` is a port that nobody listens on.
LOGIN = "user=app&password=kettle+of%2Bfish"
RAW = "user=app&password=kettle of+fish"
JAVA = {
    f"jdbc:mysql://{{up}}/shop?{LOGIN}": True,
    "jdbc:mysql://app:kettle%20of%2Bfish@{up}/shop": True,
    "jdbc:mysql://{up}/shop?user=app&password=kettle%20of+fish": False,
    f"jdbc:mysql://{{up}}/nosuch?{LOGIN}": False,
    f"jdbc:mysql://{{up}}/missing?{LOGIN}&createDatabaseIfNotExist=true": True,
    f"jdbc:mysql://{{down}}/shop?{LOGIN}": False,
    f"jdbc:mysql://{{down}},{{up}}/shop?{LOGIN}": True,
    f"jdbc:mysql://address=(host=127.0.0.1)(port={{port}})/shop?{LOGIN}": True,
    f"jdbc:mysql://(host=127.0.0.1,port={{port}})/shop?{LOGIN}": True,
    f"jdbc:mysql:loadbalance://{{down}},{{up}}/shop?{LOGIN}": True,
    f"jdbc:mysql:replication://{{down}},{{up}}/shop?{LOGIN}&retriesAllDown=1": False,
    f"jdbc:mysql:replication://{{up}},{{down}}/shop?{LOGIN}&retriesAllDown=1": False,
    f"jdbc:mysql:replication://{{up}},{{down}},{{up}}/shop?{LOGIN}&retriesAllDown=1": True,
    f"jdbc:mysql:replication://{{up}},{{down}}/shop?{LOGIN}&retriesAllDown=1"
    "&allowReplicaDownConnections=true": True,
    f"jdbc:mysql://{{up}}/shop?{LOGIN}&useSSL=true": True,
    f"jdbc:mysql://{{up}}/shop?{LOGIN}&verifyServerCertificate=true": False,
    f"jdbc:mysql://{{up}}/shop?{LOGIN}&sslMode=VERIFY_IDENTITY": False,
    f"jdbc:mysql://{{up}}/shop?{LOGIN}&sslMode=REQUIRED&useSSL=false": True,
    f"jdbc:mysql://{{plain}}/shop?{LOGIN}&sslMode=REQUIRED": False,
    f"jdbc:mysql://{{plain}}/shop?{LOGIN}&requireSSL=true": False,
    f"jdbc:mysql://{{plain}}/shop?{LOGIN}&useSSL=true": True,
    f"jdbc:mariadb://{{up}}/shop?{RAW}": True,
    f"jdbc:mariadb://{{up}}/shop?{LOGIN}": False,
    f"jdbc:mariadb:sequential://{{down}},{{up}}/shop?{RAW}": True,
    f"jdbc:mariadb:replication://{{up}},{{down}}/shop?{RAW}&retriesAllDown=1": True,
    f"jdbc:mariadb:replication://{{down}},{{up}}/shop?{RAW}&retriesAllDown=1": False,
    f"jdbc:mariadb://{{up}}/shop?{RAW}&sslMode=trust": True,
    f"jdbc:mariadb://{{up}}/shop?{RAW}&sslMode=verify-full": False,
    f"jdbc:mariadb://{{up}}/shop?{RAW}&sslMode=verify-full&serverSslCert={{ca}}": True,
    f"jdbc:mariadb://{{up}}/shop?{RAW}&sslMode=verify-full&serverSslCert={{other}}": False,
    f"jdbc:mariadb://{{up}}/shop?{RAW}&useSsl=true": False,
    f"jdbc:mariadb://{{plain}}/shop?{RAW}&sslMode=trust": False,
    f"jdbc:mariadb://localhost/shop?{RAW}&localSocket={{socket}}": True,
}
AT = "app:kettle%20of%2Bfish@"
PYTHON = {
    f"mysql+pymysql://{AT}{{up}}/shop?charset=utf8mb4": True,
    "mysql+pymysql://app:kettle+of%2Bfish@{up}/shop": False,
    f"mysql+pymysql://{{up}}/shop?{LOGIN}": True,
    f"mysql+pymysql://{AT}{{down}}/shop": False,
    f"mysql+pymysql://{AT}/shop?unix_socket={{socket}}": True,
    f"mysql+pymysql://{AT}{{up}}/shop?ssl_ca={{ca}}": True,
    f"mysql+pymysql://{AT}{{up}}/shop?ssl_ca={{other}}": False,
    f"mysql+pymysql://{AT}{{up}}/shop?ssl_verify_cert=true": False,
    f"mariadb+pymysql://{AT}{{up}}/nosuch": False,
}


@pytest.fixture(scope="module")
def places(authority: Authority) -> Iterator[dict[str, object]]:
    """A server with TLS and a server without."""
    made = authority.issue()
    authority.folder.chmod(0o755)
    made.key.chmod(0o644)
    options = (f"--ssl-ca={authority.file}", f"--ssl-cert={made.chain}", f"--ssl-key={made.key}")
    with MariaDB(*options) as server, MariaDB() as plain, Authority() as other:
        for database in (server, plain):
            database.sql(
                f"CREATE USER app@'%' IDENTIFIED BY '{PASSWORD}'",
                "CREATE DATABASE shop",
                "GRANT ALL ON shop.* TO app@'%'",
                "GRANT ALL ON missing.* TO app@'%'",
            )
        yield {
            "up": server.place,
            "plain": plain.place,
            "down": "127.0.0.1:1",
            "port": server.port,
            "socket": server.socket,
            "ca": authority.file,
            "other": other.file,
        }


def test_java(places: dict[str, object], ask: Ask) -> None:
    """The drivers for Java decide in the same way."""
    expected = {url.format(**places): works for url, works in JAVA.items()}
    gate = {url: opens(url, ask) for url in expected}
    assert java([*expected]) == expected
    assert gate == expected


@pytest.mark.parametrize("text", PYTHON)
def test_sqlalchemy(text: str, places: dict[str, object], ask: Ask) -> None:
    """SQLAlchemy decides in the same way, with PyMySQL."""
    url = text.format(**places)
    assert sqlalchemy_works(url) == opens(url, ask) == PYTHON[text]


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        (f"{AT}{{up}}/shop?sslcert={{ca}}", "logged in"),
        ("app:wrong@{up}/shop?sslcert={ca}", "auth-refused"),
        (f"{AT}{{up}}/shop?sslcert={{other}}", "skipped"),
        (f"{AT}{{plain}}/shop?sslcert={{ca}}", "tls-plaintext"),
    ],
)
def test_prismas_authority(url: str, expected: str, places: dict[str, object]) -> None:
    """Only a server with a certificate from `sslcert` gets the password."""
    assert outcome(f"mysql://{url.format(**places)}") == expected


def test_a_certificate_that_mariadb_proves_with_the_password(authority: Authority) -> None:
    """Only MariaDB's driver accepts the proof, and only if its URL names no authority."""
    with MariaDB11() as server:
        server.sql(f"CREATE USER app@'%' IDENTIFIED BY '{PASSWORD}'")
        own = f"jdbc:mariadb://{server.place}/?{RAW}&sslMode=verify-full"
        expected = {
            own: True,
            own.replace("verify-full", "verify-ca"): True,
            f"{own}&serverSslCert={authority.file}": False,
            f"jdbc:mysql://{server.place}/?{LOGIN}&sslMode=VERIFY_IDENTITY": False,
        }
        assert java([*expected]) == expected
        for url, is_usable in expected.items():
            assert ask_with(url).cause == (None if is_usable else "tls-untrusted")
        assert outcome(own) == "skipped"
        assert ask_with(f"{own}#tls=require").cause == "tls-untrusted"
        assert outcome(own.replace("verify-full", "trust")) == "logged in"
