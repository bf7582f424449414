"""`auto#file=` reads a configuration file as the application does, or the gate exits with 2."""

import pytest

from harness.editors import SAVED
from harness.process import call
from harness.sockets import Server, answer
from service_precheck.core.errors import UsageError
from service_precheck.discovery.files import MAX_VALUES
from service_precheck.targets.groups import leaves
from tests.discovery.examples import PG, doubt_in, nodes, spelled

FILES = {
    "a.yaml": "db:\n  # Größe: 1\n  host: db\n  port: 3306\n  user: app\n  password: tülip\n",
    "list.yml": "mysql:\n  hosts: [db]\n  user: app\n  password: tülip\n",
    "maps.yml": "mysql:\n  - {host: db, port: 3306, user: app, password: tülip}\n",
    "a.json": '{\n\t"db": {"host": "db", "port": 3306.0, "user": "app", "pw": "t\\u00fclip"}\n}',
    "appsettings.json": """{ /* main
 */ "ConnectionStrings": {
    "A": "Server=db;Port=3306;Uid=app;Pwd=tülip", // not 5432
  },
}
""",
    "a.toml": '[database]\nhost = "db"\ntype = "mysql"\nuser = "app"\npassword = "tülip" # old\n',
    "app.ini": "name = x\n[db]\n;HOST = old\nHOST = db:3306 ; main\n  USER = app\nPASSWD = tülip\n",
    "a.properties": "db.url=jdbc\\:mysql\\://\\\n  db\ndb.user app\ndb.password: t\\u00fclip\n",
    ".env": "# PGHOST=old\nexport MYSQL_HOST='db' # main\nMYSQL_USER = app\nMYSQL_PASSWORD=tülip\n",
}
FILES |= {
    "json-without-suffix": FILES["appsettings.json"],
    "a.yml.dist": FILES["a.yaml"],
    "exported.conf": FILES[".env"],
    "ini-without-suffix": FILES["app.ini"],
    "dotenv-without-suffix": FILES[".env"],
}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def found(path, content, *others, settings="A=1"):
    """Return the targets for a file, or only those of the `others`."""
    with open(path, "wb") as file:
        file.write(content.encode() if isinstance(content, str) else content)
    members = nodes(settings, f"auto#timeout=1m#file={path}", *others)
    # With this timeout, a skipped stand-in replaces the error that there is no server.
    members = [member for member in members if member.name != "auto"]
    return [leaf for node in members[: len(others) or None] for leaf in leaves(node)]


@pytest.mark.parametrize("saved", SAVED)
@pytest.mark.parametrize("path", FILES)
def test_formats(path, saved):
    """Each format gives the same login, however an editor has saved it."""
    if (path, saved) == ("a.toml", "CR"):
        with pytest.raises(UsageError, match="not valid TOML"):
            found(path, SAVED[saved](FILES[path]))
    else:
        assert spelled(found(path, SAVED[saved](FILES[path]))) == "mysql://app:t%C3%BClip@db:3306/"


START = {
    ".env": "REDIS_HOST=kv\nREDIS_PASSWORD=",
    "a.ini": "[redis]\nhost = kv\npassword = ",
    "a.properties": "redis.host=kv\nredis.password=",
    "a.yaml": "redis:\n  host: kv\n  password: ",
}


@pytest.mark.parametrize(
    ("path", "written", "password"),
    [
        (".env", "tulip7    # from the vault", "tulip7"),
        (".env", "tulip7 # ask ops@example.com", "tulip7"),
        (".env", r'"tu\"lip7"', 'tu"lip7'),
        (".env", "tu ;lip7", "tu ;lip7"),
        (".env", "'tu #lip7' # old", "tu #lip7"),
        (".env", "tu$lip7", "tu$lip7"),
        (".env", "'tu$A'", "tu$A"),
        (".env", r"'tu\\lip7'", r"tu\\lip7"),
        (".env", "tu${A}", "tu1"),
        ("a.ini", "tulip7    ; from the vault", "tulip7"),
        ("a.ini", "tulip7 # ask ops@example.com", "tulip7"),
        ("a.ini", '"tu ;lip7" ; old', "tu ;lip7"),
        ("a.ini", '"""#tu;lip7"""', "#tu;lip7"),
        ("a.ini", "`#tu;lip7`", "#tu;lip7"),
        ("a.ini", "tu%lip;7", "tu%lip;7"),
        ("a.properties", "tu\\\n    lip7", "tulip7"),
        ("a.properties", '"tulip7"', '"tulip7"'),
        ("a.properties", "tulip7 # 8", "tulip7 # 8"),
        ("a.properties", r"tu\\lip\=7 ", "tu\\lip=7 "),
        ("a.yaml", "yes", "yes"),
        ("a.yaml", "0123", "0123"),
        ("a.yaml", "1.50 # old", "1.50"),
    ],
)
def test_passwords(path, written, password):
    """The gate sends the password that the application reads."""
    (target,) = found(path, f"{START[path]}{written}\n")
    assert target.password.reveal() == password


def test_alembics_percent_signs():
    """configparser's users write each of them twice."""
    (target,) = found("a.ini", "[alembic]\nsqlalchemy.url = postgresql://app:a%%40b@db/shop")
    assert target.password.reveal() == "a@b"


@pytest.mark.parametrize(
    ("path", "written"),
    [
        (".env", "${MISSING}"),
        (".env", "tu${MISSING}7"),
        (".env", "$MISSING2"),
        (".env", "'tu${A}7'"),
        (".env", "`tulip7`"),
        ("a.ini", "%(secret)s"),
        ("a.yaml", "!ENV SECRET"),
    ],
)
def test_a_password_that_the_application_may_replace(path, written):
    """The gate sends none, and warns."""
    (target,) = found(path, START[path] + written)
    assert not target.has_password()
    assert "placeholder" in doubt_in(target)


def test_a_nul_in_a_path():
    """A variable cannot have one, but JSON can."""
    (target,) = found("a.json", r'{"redis": {"host": "kv", "password_file": "/a\u0000"}}')
    assert "NUL" in doubt_in(target)


def test_references():
    """A real variable outranks the file, also in a reference."""
    text = "PASSWORD=pw\nPORT=1\nDATABASE_URL=postgres://app:${PASSWORD}@db:${PORT}/shop"
    assert spelled(found(".env", text, settings="PORT=5")) == "postgresql://app:pw@db:5/shop"


@pytest.mark.parametrize(
    ("text", "target", "expected"),
    [
        ("DATABASE_URL=postgres://app:pw@db/shop", "env(DATABASE_URL)#table=a", "/shop#table=a"),
        ("PGHOST=db\nPGUSER=app\nPGPASSWORD=pw", "env(PGHOST)", "/"),
        ("PGHOST=db\nPGUSER=app\nSECRET=pw", "env(PGHOST)#password-env=SECRET", "/"),
        ("SECRET=pw", "postgres://db#user=app#password-env=SECRET", "/"),
        ("DB_URL=postgres://app@db\nPGPASSWORD=pw", "env(DB_URL)", "/"),
        ("NAME=app\nSECRET=pw", "postgres://env(NAME):env(SECRET)@db", "/"),
    ],
)
def test_other_targets_see_the_file(text, target, expected):
    """`env(NAME)` and `#password-env=` use a setting of the file, which a probe could not read."""
    assert spelled(found(".env", text, target)) == f"postgresql://app:pw@db:5432{expected}"


def test_a_variable_replaces_a_named_setting():
    """`auto` and `env(NAME)` must agree on the server. A service link replaces nothing."""
    settings = "DB_HOST=real | DB_PORT=tcp://10.0.0.1:1"
    text = "db: {host: localhost, port: 5432, user: app, password: pw}"
    sent = found("a.yaml", text, "env(db.host)", "env(db.host):env(db.port)", settings=settings)
    assert spelled(sent) == "postgresql://app:pw@real:5432/ real:5432"


def test_another_option_for_a_secret():
    """The probe would wait for ever for the variable."""
    with pytest.raises(UsageError, match="does not read the files of auto"):
        found(".env", "SECRET=pw", "redis://kv#sentinel=main#sentinel-password-env=SECRET")


def test_the_server_gets_the_password():
    """This is the whole way from the file to the server."""
    with Server(answer(b"\r\n", b"-NOAUTH Authentication required.\r\n")) as server:
        found(".env", f"REDIS_HOST={server.address}\nSECRET=tulip7   # from the vault")
        call("check", "auto#file=.env", "env(REDIS_HOST)#password-env=SECRET")
        assert b"$6\r\ntulip7\r\n" in server.connections[-1].received


ALIASES = "\n".join(("a0: &a0 {b: c}", *(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]" for n in range(30))))
REFERENCES = "\n".join(("A0=hunter2", *(f"A{n + 1}=${{A{n}}}${{A{n}}}" for n in range(40))))
UNUSABLE = [
    ("a.yaml", "a: 1\nb: {hunter2: [", "not valid YAML", 2),
    ("a.json", '{\n"a": hunter2}', "not valid JSON", 2),
    ("a.toml", "a = 1\nb = hunter2\n", "not valid TOML", 2),
    ("a.ini", "[a]\n= hunter2", "not a line of an INI file", 2),
    ("a.properties", "a=1\nb=hunter2\\user", "four digits", 2),
    (".env", 'A=1\n\n\nB="hunter2', "not a line of a dotenv file", 4),
    (".env", '$env:B="hunter2"', "write NAME=VALUE", 1),
    ("settings", "db:\n  password: hunter2", "end the name with .yaml", 2),
    ("a.properties", "a=1\nb=hünter2".encode("latin-1"), "save the file as UTF-8", 2),
    (".env", "B=hunter2".encode("utf-16-le"), "save the file as UTF-8", 1),
    ("a.ini", "B=hunter2".encode("utf-32"), "save the file as UTF-8", 1),
    ("a.yaml", "a: " + "[" * 500, "more than 200 levels", 1),
    ("a.json", "[" * 5000, "nested too deeply", 0),
    ("list.json", "[" * 5000 + "]" * 5000, "nested too deeply", 0),
    ("object.json", '{"a":' * 5000 + "0" + "}" * 5000, "nested too deeply", 0),
    ("a.toml", "a = " + "[" * 5000, "nested too deeply", 0),
    ("a.toml", "a." * 200 + "a = 1", "more than 100 parts", 0),
    ("a.toml", "a = 0x" + "f" * 5000, "too many digits", 0),
    ("a.properties", "a=" + "\\\n" * 1001, "more than 1,000 lines", 0),
    ("a.yaml", "a: {{ hunter2 }}", "if it is a template", 1),
    ("a.conf", "db {\n  ssl = true\n}", "no blocks in braces", 0),
    ("a.yaml", ALIASES, "expand to too much text", 18),
    (".env", REFERENCES, "insert more than 1 MiB", 18),
    ("a.json", str([1] * (MAX_VALUES + 1)), "more than 20,000 values", 0),
    ("a.ini", "".join(f"a{n}=1\n" for n in range(MAX_VALUES + 1)), "more than 20,000 values", 0),
    (".env", "#" * 300_000, "larger than 256 KiB", 0),
]


@pytest.mark.parametrize(
    ("path", "content", "problem", "line"), UNUSABLE, ids=[f"{a} {c}" for a, _, c, _ in UNUSABLE]
)
def test_an_unusable_file(path, content, problem, line):
    """The error names the cause, the file and the line, and quotes nothing."""
    with pytest.raises(UsageError) as raised:
        found(path, content, settings=PG)
    message = str(raised.value)
    assert problem in message
    assert f"(auto#file{f', line {line}' if line else ''}: '{path}')" in message
    assert "nter2" not in message


@pytest.mark.parametrize("subcommand", ["check", "explain"])
@pytest.mark.parametrize("others", [[], ["env(DB_HOST)"], ["auto#optional"]])
def test_a_missing_file(subcommand, others):
    """The file may demand TLS, so no other setting is enough."""
    done = call(subcommand, "auto#file=late.json", *others, env={"DB_HOST": "127.0.0.1"})
    assert done.status == 2
    assert "No such file or directory" in done.stderr


@pytest.mark.parametrize("path", FILES)
def test_an_empty_file(path):
    """It replaces an optional file."""
    assert found(path, "\n") == []


def test_rbac_reads_no_file():
    """It runs on another machine than the gate."""
    done = call("rbac", "-n", "a", "auto#file=/etc/shop.yaml", "kube://job/env(J)", env={"J": "j"})
    assert done.status == 0


@pytest.mark.parametrize(
    ("path", "text"),
    [
        ("a.yaml", "a: 1\n---\nredis: {host: kv}"),
        ("a.yaml", '"%dev": {redis: {host: kv}}'),
        ("a.properties", "a=1\n#---\nredis.host=kv"),
        ("a.properties", "%dev.redis.host=kv"),
    ],
)
def test_a_profile_names_no_server(path, text):
    """The application may use another profile."""
    assert found(path, text) == []
    assert "profiles and later documents" in call("explain", f"auto#file={path}").stdout
