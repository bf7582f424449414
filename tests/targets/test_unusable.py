"""`#on-timeout=start` skips the value of a variable, but no error in the target's own text."""

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.reading import parse_all
from service_precheck.targets.groups import Node, leaves, may_start_without

START = "#timeout=2m#on-timeout=start"


def read(text: str, **environment: str) -> Node:
    return parse_all([(text, "")], environment, allows_skipping=True).members[0]


def unusable(node: Node) -> list[bool]:
    return [leaf.unusable is not None for leaf in leaves(node)]


@pytest.mark.parametrize(
    "text",
    [
        "env(A)",
        "$(A)",
        "env(A):env(B)",
        "env(A).shop.svc:80",
        "[env(A)]:80",
        "tcp://env(A)",
        "env(A)://db",
        "env(A)/healthz#status=204",
        "env(A):8080#status=204",
        "env(A)#role=primary#user=app#password-env=B",
        "jdbc:env(A)",
        "postgresql://env(A)#table=orders",
        "postgresql://env(A):env(B_PASSWORD)@env(C):env(D)/env(E)",
        "postgresql://app:hunter2@env(A),env(B)/shop",
        "postgresql://app@db/shop?password=x@hunter2&sslmode=env(A)",
        "postgresql://db/shop#user=env(A)#password-env=B#role=env(C)",
        "postgresql://app@db1,db2/shop#password-env=A",
        "host=env(A) password=hunter2 sslmode=env(B)",
        "app:hunter2@tcp(env(A):3306)/shop",
        "postgresql://app@db/shop#migration=env(A)#migration-tool=django",
        "redis://env(A)/env(B)",
        "amqp://env(A):env(B_PASSWORD)@env(C);amqp://app:env(B_PASSWORD)@env(D)",
        "postgresql://env(A):env(B)/shop?user=a@b",
        "env(A);Database=env(B)",
        "mysql://app@db/shop?useTLS=true#tls=env(A)",
        "mongodb+srv://app:hunter2@env(A)/shop",
        "http://api:8080env(A)#header=Authorization: Bearer env(API_TOKEN)",
        "kube://env(A)#key=tls.crt",
        "mysql://env(A)#password-file=/run/secrets/db",
        "kube://env(A)/job/migrate-env(B)",
        "file://env(A)/done",
    ],
)
def test_missing_variable(text: str) -> None:
    """A variable may be missing in any place. The warning names it, and shows no password."""
    (target,) = leaves(read(text + START))
    assert target.unusable is not None
    assert "A is not set" in target.unusable.problem
    assert "hunter2" not in f"{target} {target.unusable}"


@pytest.mark.parametrize(
    "value",
    [
        "",
        "postgresql://app:hunter2@db/shop\n",
        "postgresql://app:hunter2@db:port/shop",
        "postgresql://app:12/ter2@db/shop",
        "postgresql://app:x@db/shop?sslmode=hunter2",
        "postgresql://app:hunter2@$(HOST)/shop",
        "postgresql://hunter2",
        "hunter2://db",
        "http://hunter2",
        "ENC[AES256_GCM,data:hunter2,type:str]",
        "any(hunter2",
        "hunter2\udcff",
    ],
)
@pytest.mark.parametrize("form", ["{}", "any({})"])
def test_unusable_value(value: str, form: str) -> None:
    """The warning names the variable, and never quotes its value."""
    (target,) = leaves(read(form.format("env(URL)#role=primary") + START, URL=value))
    assert target.name == "env(URL)"
    assert target.unusable is not None
    assert "URL" in target.unusable.problem
    assert "ter2" not in f"{target} {target.unusable}"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("db:80#on-timeout=start", "needs #timeout"),
        ("any(a, b)#on-timeout=fail", "needs #timeout"),
        ("env(A)#on-timeout=start", "needs #timeout"),
        ("env(A)#timeout=1s#on-timeout=go", "fail or start"),
        ("env(A)#timeout=1s#on-timeout=fail", "A is not set"),
        ("db:80#timeout=env(A)#on-timeout=start", "A is not set"),
        (f"db:99999{START}", "port"),
        (f"env(A):99999{START}", "port"),
        (f"postgresql://env(A):DB_PORT/shop{START}", "port"),
        (f"postgress://env(A){START}", "postgresql"),
        (f"env(A)#nonsense{START}", "option"),
        (f"env(A)#role=boss{START}", "boss"),
        (f"env(A)#password-env=env(B){START}", "name of a variable"),
        (f"http://env(A)#role=primary{START}", "no such option"),
        (f"http://api#nonsense=env(A){START}", "option"),
        (f"http://api:99999#header=env(A){START}", "port"),
        (f"http://app:env(A)@bad!host/{START}", "host name is not valid"),
        (f"postgresql://app:env(A)@db?sslcrl=/crl{START}", "sslcrl"),
        (f"postgresql://db/shop#role=primary{START}", "user"),
        (f"jdbc:sqlserver://env(A)#verify-ca{START}", "no such option"),
        (f"env(A)#role=primary#role=replica{START}", "twice"),
        (f"postgresql://app@db/shop#password-env=A#role=boss{START}", "boss"),
        (f"$$(A){START}", "Kubernetes"),
        (f"${{A}}{START}", "shell variable that was not expanded"),
        (f"any(env(A), db:99999){START}", "port"),
        (f"any(env(A){START}, env(B))", "B is not set"),
        (f"any(env(A){START}, db", "not closed"),
        pytest.param(f"any({'env(A), ' * 101}db){START}", "100 times", id="many variables"),
        (f"atleast(3, env(A), db){START}", "out of range"),
        (f"any(env(A),\ndb){START}", "several lines"),
    ],
)
def test_own_error(text: str, words: str) -> None:
    """The parser reports such an error, even if a variable is missing, too."""
    with pytest.raises(UsageError, match=words):
        read(text)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"all(env(A), env(HOST):80){START}", [True, False]),
        (f"atleast(2, env(A){START}, db, env(B){START})", [True, False, True]),
        (f"any(all(db, not(env(A)))#name=x{START}, env(HOST))", [False, True, False]),
        (f"all(http://api#contains=a%2Cb, redis://db#password-env=EMPTY){START}", [False, True]),
    ],
)
def test_other_members_stay(text: str, expected: list[bool]) -> None:
    """In a group, only the members with such a variable are unusable."""
    assert unusable(read(text, HOST="web", EMPTY="")) == expected


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ("#privilege=insert", "needs a table"),
        ("#tabel=orders", "#table"),
        ("#role=primary#max-lag=5s", "does not work with"),
        ("#migration-tool=flyway", "without a migration to wait for"),
        ("#migration=V2#migration-tool=flyway", "not an id"),
    ],
)
def test_good_url_gets_no_blame(options: str, words: str) -> None:
    """Options that fit no address are an error, also after a variable with the whole URL."""
    with pytest.raises(UsageError, match=words):
        read(f"env(URL){options}{START}", URL="postgresql://app:hunter2@db/shop")


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("redis://env(HOST)/-1", "not a number"),
        ("postgresql://env(HOST)/shop#role=primary", "needs a user"),
        ("postgresql://app@env(HOST)/shop?sslmode=requre", "TLS mode is unknown"),
        ("postgresql://env(HOST)/env(HOST)?sslmode=requre#name=env(HOST)", "TLS mode is unknown"),
    ],
)
def test_good_host_gets_no_blame(text: str, words: str) -> None:
    """The user has typed the rest of the URL, so no other host would help."""
    with pytest.raises(UsageError, match=words):
        read(text + START, HOST="db")
    for value in ("bad!host", "http://db"):
        assert unusable(read(text + START, HOST=value)) == [True]


def test_a_variable_of_libpq() -> None:
    """The target does not name it, but its value is to blame."""
    (target,) = leaves(read(f"postgresql://app@db/shop{START}", PGSSLCRL="/crl"))
    assert target.unusable is not None
    assert "PGSSLCRL" in target.unusable.problem


def test_a_secret_in_a_path() -> None:
    """Another value would not make the place safe, so the gate does not skip the target."""
    with pytest.raises(UsageError, match="looks like a secret"):
        read(f"http://api/env(API_TOKEN){START}", API_TOKEN="hunter2")


def test_variables_of_the_group() -> None:
    """A group with an unusable member still gets its own values."""
    node = read(f"atleast(env(N), env(A), db)#name=env(NAME){START}", N="2", NAME="a#b")
    assert node.name == "a#b"
    assert str(node).startswith("atleast(2, ")


@pytest.mark.parametrize("text", ["env(A)", "any(env(A), db)"])
def test_secret_as_name(text: str) -> None:
    """An unusable variable does not let a secret into the output."""
    with pytest.raises(UsageError, match="looks like a secret"):
        read(f"{text}#name=env(DB_PASSWORD){START}", DB_PASSWORD="hunter2")


def test_url_with_several_hosts() -> None:
    """The option belongs to the group that such a URL becomes."""
    node = read(f"env(URL){START}", URL="jdbc:postgresql://a,b/shop?user=app")
    assert may_start_without(node)
    assert unusable(node) == [False, False]
