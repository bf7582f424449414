"""The URLs of the drivers for MySQL and MariaDB become targets that require the same.

`real/test_drivers.py` compares them with the drivers.
"""

import pytest

from service_precheck.connections.services.mysql import HARMLESS
from service_precheck.core.errors import UsageError
from service_precheck.reading import parse
from service_precheck.targets.groups import leaves

ONE = "mysql://app:pw@db/shop"


@pytest.mark.parametrize(
    ("url", "same"),
    [
        ("app:pw@tcp(db:3306)/shop?parseTime=true", ONE),
        (
            "app:p/w?@a%23@tcp(db)/shop?tls=skip-verify",
            "mysql://app:p%2Fw%3F%40a%23@db/shop#insecure",
        ),
        (
            "app:pw@unix(/run/my.sock)/shop",
            "mysql://app:pw@localhost/shop#unix-socket=/run/my.sock",
        ),
        ("app:pw@tcp([::1]:3307)/shop?tls=true", "mysql://app:pw@[::1]:3307/shop#tls=require"),
        ("jdbc:mysql://(HOST=db, port=1)/x?user=app", "mysql://app@db:1/x"),
        ("jdbc:mysql://address=(protocol=tcp)(host=db)/x?user=app", "mysql://app@db/x"),
        ("jdbc:mariadb://app:pw@db/shop?sslMode=verify-full", f"{ONE}#tls=require#password-proof"),
        ("jdbc:mariadb://app:pw@db/shop?sslMode=verify-full#tls=require", f"{ONE}#tls=require"),
        ("mariadb+pymysql://app:pw@db/shop?ssl_verify_cert=true", f"{ONE}#tls=require"),
        ("r2dbcs:mysql://app:pw@db/shop", f"{ONE}#tls=require"),
        ("jdbc:mysql://app:pw@db/shop?requireSSL=yes", f"{ONE}#insecure"),
        ("jdbc:mysql://db/shop ?user=app &password=pw & requireSSL=yes", f"{ONE}#insecure"),
        ("app:pw@tcp(db)/shop?tls=0", f"{ONE}#tls=off"),
        ("app:pw@tcp(db)/shop?tls=1", f"{ONE}#tls=require"),
        ("app:pw@tcp(db)/shop?tls=custom#ca=/ca", f"{ONE}#ca=/ca"),
        ("mysql://app:p%40w@tcp(db:3306)/shop?x-no-lock=1", "mysql://app:p%40w@db/shop"),
        (
            "mysql://user:password@tcp(localhost:3306)/mydb",
            "mysql://user:password@localhost:3306/mydb",
        ),
        (
            "mysql:///?unix_socket=/var/run/mysqld/mysqld.sock",
            "mysql://localhost#unix-socket=/var/run/mysqld/mysqld.sock",
        ),
        (f"{ONE}?socketPath=/run/s", "mysql://app:pw@localhost/shop#unix-socket=/run/s"),
        (f"{ONE}?socket=(/run/s)", "mysql://app:pw@localhost/shop#unix-socket=/run/s"),
        ("mysql:host=db;port=3307;dbname=shop#user=app", "mysql://db:3307/shop#user=app"),
        ('mysql://app:pw@db/shop?ssl={"rejectUnauthorized":true}', f"{ONE}#tls=require"),
        ('mysql://app:pw@db/shop?ssl={"rejectUnauthorized":false}', f"{ONE}#insecure"),
        ("mysql://app:pw@db/shop?sslaccept=strict&sslcert=/ca", f"{ONE}#tls=require#ca=/ca"),
        ("mysql://app:pw@db/shop?ssl_disabled=true", f"{ONE}#tls=off"),
        ("mysql+mysqlconnector://app:pw@db/shop?ssl_ca=/ca", ONE),
        ("mysql://app:pw@db/shop?ssl-mode=REQUIRED#tls=prefer", f"{ONE}#tls=prefer"),
        (
            "jdbc:mysql://db/shop?user=app&password=pw&createDatabaseIfNotExist=true",
            "mysql://app:pw@db",
        ),
        (
            "jdbc:mysql:replication://address=(host=b)(type=replica),address=(host=a)(port=1)/x?user=app",
            "all(mysql://app@a:1/x, any(mysql://app@b/x))",
        ),
        (
            "jdbc:mysql:replication://a,b/x?user=app&allowSourceDownConnections=true",
            "any(mysql://app@a/x, mysql://app@b/x)",
        ),
        (
            "jdbc:mysql://db/x?user=app&verifyServerCertificate=true&trustCertificateKeyStoreUrl=file:/x#ca=/ca",
            "mysql://app@db/x#verify-ca#ca=/ca",
        ),
    ],
)
def test_a_url_and_its_target(url: str, same: str) -> None:
    """The parameters that matter become options, and options of the target replace them."""
    assert parse(url) == parse(same)


@pytest.mark.parametrize(
    ("url", "message"),
    [
        (
            "jdbc:mysql://db/x?user=a&sslMode=VERIFY_CA&trustCertificateKeyStoreUrl=file:/x",
            "add #ca=PATH with a PEM",
        ),
        ("jdbc:mysql://(host=db,sslMode=VERIFY_IDENTITY)/x?user=a", "after the database"),
        ("jdbc:mysql://address=(host=db)(sslMode=REQUIRED)/x?user=a", "after the database"),
        ("jdbc:mysql://(host=a),(host=b,user=app,password=hunter22)/x", "after the database"),
        ("jdbc:mysql://address=(host=db)(password=a,hunter22=b)/x", "after the database"),
        ("mysql://app:hunter22@a:x,b:x/shop", "the port is not valid"),
        ("app:hunter22@tcp(db:x)/shop", "the port is not valid"),
        ("mysql://app:hunter22@db/x?ssl-mode=REQUIERD", "the TLS mode is unknown"),
    ],
)
def test_errors(url: str, message: str) -> None:
    """There is one message, which refers to the URL and shows no secret."""
    with pytest.raises(UsageError) as caught:
        parse(url)
    (error,) = caught.value.errors
    assert message in str(error)
    assert "hunter22" not in str(error)


def test_parameters_without_effect() -> None:
    """The gate ignores these parameters silently, and names any other in a note."""
    (target,) = leaves(parse(f"{ONE}?{'=1&'.join(HARMLESS)}=1&magic=2"))
    assert target.notes == ("the gate does not know ?magic=, and ignores it",)
