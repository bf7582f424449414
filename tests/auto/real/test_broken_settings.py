"""The gate holds where a setting makes libpq fail."""

import pytest

from harness.attempts import ask_with
from harness.process import run
from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL, works
from harness.tls import Authority

PASSWORD = "tulip7"


@pytest.fixture(scope="module")
def postgresql(authority: Authority):
    with PostgreSQL(authority=authority) as server:
        server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
        server.sql("CREATE DATABASE shop OWNER app")
        yield server


def url_of(server, user="app", password=PASSWORD, database="shop"):
    return f"postgresql://{user}:{password}@{server.address}/{database}"


@pytest.mark.smoke
@pytest.mark.parametrize("field", ["user", "password", "database"])
def test_an_unreplaced_variable(field, postgresql):
    """The hint names the field, but not the variable, which may be a real password."""
    url = url_of(postgresql, **{field: "$(FROM_SECRET)"})
    assert not works(url)
    parts = {"user": "app", "password": PASSWORD, "database": "shop", field: "$(FROM_SECRET)"}
    separate = {f"POSTGRES_{name.upper()}": value for name, value in parts.items()}
    for variables in ({"DATABASE_URL": url}, {"POSTGRES_HOST": postgresql.address, **separate}):
        verdict = ask_with("auto", **variables)
        assert not verdict.ready
        assert f"the {field} has a $(NAME)" in verdict.hint
        assert "FROM_SECRET" not in verdict.hint


def test_a_command_in_a_file(postgresql, tmp_path):
    """Ruby's dotenv runs it, so the gate sends nothing."""
    (tmp_path / ".env").write_text(f"DATABASE_URL={url_of(postgresql, user='$(whoami)')}")
    verdict = ask_with(f"auto#file={tmp_path}/.env")
    assert verdict.ready
    assert verdict.login_unchecked


def serving(certificate):
    """Return a server with this certificate."""
    certificate.key.parent.chmod(0o755)
    certificate.key.chmod(0o644)
    return MariaDB(f"--ssl-cert={certificate.chain}", f"--ssl-key={certificate.key}")


@pytest.mark.parametrize("is_trusted", [True, False])
@pytest.mark.parametrize(
    ("names", "days", "causes"),
    [
        ((), 90, (None, None)),
        ((), -1, ("tls-expired", "tls-expired")),
        (("other.example",), 90, ("tls-name", None)),
    ],
)
def test_a_bad_certificate(names, days, causes, is_trusted, authority, monkeypatch):
    """No authority that the application may trust can save it."""
    if is_trusted:
        monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))
    certificate = authority.issue(*names, days=days)
    with (
        PostgreSQL(authority=authority, certificate=certificate) as server,
        serving(certificate) as mysql,
    ):
        server.sql(f"CREATE USER app PASSWORD '{PASSWORD}'")
        mysql.sql(f"CREATE USER app IDENTIFIED BY '{PASSWORD}'")
        url = url_of(server, database="postgres")
        for mode, cause in zip(("verify-full", "verify-ca"), causes, strict=True):
            assert works(f"{url}?sslmode={mode}&sslrootcert={authority.file}") == (cause is None)
            for file in ("", "&sslrootcert=/only/in/the/application.crt"):
                assert ask_with("auto", DATABASE_URL=f"{url}?sslmode={mode}{file}").cause == cause
        assert ask_with("auto", DATABASE_URL=f"{url}?ssl=true").ready
        strict = f"mysql://app:{PASSWORD}@{mysql.place}?ssl-mode=VERIFY_IDENTITY"
        assert ask_with("auto", DATABASE_URL=strict).cause == causes[0]


def test_a_missing_authority(postgresql):
    """A command shares the gate's files, but the container after an init container does not."""
    env = {"DATABASE_URL": f"{url_of(postgresql)}?sslmode=verify-full&sslrootcert=/no/ca.crt"}
    assert not works(env["DATABASE_URL"])
    assert run("--timeout=30s", env=env).status == 0
    held = run("--timeout=3s", "--", "true", env=env)
    assert held.status == 124
    assert "/no/ca.crt cannot be read" in held.stderr
    lax = {"DATABASE_URL": env["DATABASE_URL"].replace("verify-full", "require")}
    assert works(lax["DATABASE_URL"])
    assert run("--timeout=30s", "--", "true", env=lax).status == 0
