"""`env(NAME)` in targets: the gate itself replaces it with the value of an environment variable."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from service_precheck.core.errors import UsageError
from service_precheck.core.secrets import Secrets, printable
from service_precheck.protocols.exec import ARG
from service_precheck.reading import parse, parse_all
from service_precheck.targets.common_options import NAME, OPTIONAL
from service_precheck.targets.groups import Group, leaves
from service_precheck.targets.lines import lines
from service_precheck.targets.target import Target

ODD = "a#b@c,d%e)f:g/h?i&j$(HOST) env(HOST) ${PORT}"
VALUES = {
    "HOST": "db",
    "PORT": "5432",
    "ODD": ODD,
    "URL": "postgres://app:o#d$(d)@db/shop",
    "API": "http://api:8080",
    "BROKERS": "a:9092,b:9092",
    "IPV6": "fd00::1",
    "EMPTY": "",
}


def read(text: str) -> Target | Group:
    return parse_all([(text, "")], VALUES).members[0]


@pytest.mark.parametrize(
    ("text", "same"),
    [
        ("env(HOST)", "db"),
        ("env(HOST):env(PORT)", "db:5432"),
        ("env(API)/healthz#status=204", "http://api:8080/healthz#status=204"),
        ("http://env(HOST).shop:env(PORT)", "http://db.shop:5432"),
        ("env(URL)#role=primary", "postgres://app:o%23d$%28d)@db/shop#role=primary"),
        ("kafka://env(BROKERS)", "kafka://a:9092,b:9092"),
        ("env(IPV6):env(PORT)", "[fd00::1]:5432"),
        ("[env(IPV6)]:80", "[fd00::1]:80"),
        ("mysql://app:env(EMPTY)@db", "mysql://app@db"),
        ("kube://env(HOST)/job/migrate", "kube://db/job/migrate"),
        ("any(env(HOST):env(PORT), quorum(env(HOST)))", "any(db:5432, quorum(db))"),
        ("any(kafka://env(BROKERS), x)", "any(kafka://a:9092%2Cb:9092, x)"),
    ],
)
def test_the_value_takes_the_place_of_the_name(text: str, same: str) -> None:
    """A value can be a part of an address, several hosts, or a whole URL."""
    assert read(text) == read(same)
    assert read(text.replace("env(", "$(")) == read(same)


def test_literal_text_that_looks_like_a_variable() -> None:
    """`env%28` escapes it, also in the target's own text. A call with quotes needs no escape."""
    target = read("exec:///bin/echo#arg=env%28HOST) getenv('HOST') $env(HOST)")
    assert isinstance(target, Target)
    assert target[ARG] == ("env(HOST) getenv('HOST') $db",)
    assert read(str(target)) == target


@pytest.mark.parametrize("call", ["os.getenv(HOST)", "get_env(name)", "strenv(HOST)"])
def test_functions_are_not_variables(call: str) -> None:
    """A script keeps its calls. Other words may still contain a variable."""
    target = read(f"exec:///bin/echo#arg={call}#arg=targetenv(PORT)")
    assert isinstance(target, Target)
    assert target[ARG] == (call, "target5432")


@pytest.mark.parametrize("text", ["mysql://u@a#query=SELECT my_env(id)", "mysql://u:aenv(b)@a"])
def test_advice_for_ordinary_text(text: str) -> None:
    """If the text hardly means a variable, the error shows the escape."""
    with pytest.raises(UsageError, match="write env%28"):
        read(text)


def test_a_comment_after_a_port_in_a_variable() -> None:
    """The @ in the comment does not make the port a password."""
    found = lines("redis://a:env(PORT)  # ask ops@example.org", "list")
    assert list(found) == [("redis://a:env(PORT)", "list:1")]


def test_a_value_stays_in_its_place() -> None:
    """A value cannot end a password, add an option or a member, or contain another variable."""
    for text in (
        "mysql://env(ODD):env(ODD)@env(HOST)/shop#name=env(ODD)",
        "any(mysql://env(ODD):env(ODD)@env(HOST)/shop#name=env(ODD), b)",
    ):
        target = next(leaves(read(text)))
        assert (target.user, target.password.reveal(), target[NAME]) == (ODD, ODD, ODD)
        assert (target.host, target.path) == ("db", "/shop")
    assert read("file:///x/env(ODD)").path == f"/x/{ODD}"  # type: ignore[union-attr]
    page = read("http://h/?token=env(ODD)")
    assert isinstance(page, Target)
    assert page.parameters == (("token", ODD),)
    assert ODD not in str(page)


@pytest.mark.parametrize(
    "text",
    [
        "app:env(SECRET)@tcp(db:3306)/shop",
        "mysql://app:env(SECRET)@tcp(db:3306)/shop",
        "jdbc:mariadb://db/shop?user=app&password=env(SECRET)",
        "jdbc:mysql://db/shop?user=app&password=env(SECRET)",
        "jdbc:mysql://app:env(SECRET)@db/shop",
        "mysql:host=db;dbname=shop;user=app;password=env(SECRET)",
    ],
)
def test_passwords_in_the_urls_of_drivers(text: str) -> None:
    """Some drivers decode the password, and others do not.

    The gate uses the value of the variable for all.
    """
    secret = "p%2Fw/x?y@z:1+2#3"
    (target,) = leaves(parse_all([(text, "")], {"SECRET": secret}))
    assert (target.host, target.user, target.password.reveal()) == ("db", "app", secret)
    (target,) = leaves(parse_all([("mysql:host=db;user=a;password=env(P)", "")], {"P": "a&b=c"}))
    assert target.password.reveal() == "a&b=c"


SYNTAX = (*" '\"\\;%=&?@#$(),:/+éa", "%23", "%2C", "%$%41", "//", "password=", "@tcp(", "$A", "::1")


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        "host=db password=env(SECRET) user=a@b dbname=shop",
        "host=db user=a@b password='env(SECRET)' dbname=shop",
        "any(host=db user=a@b password = env(SECRET) dbname=shop, b)",
        "pgsql:host=db;user=a@b;password=env(SECRET);dbname=shop",
        "mysql:host=db;user=a@b;password=env(SECRET);dbname=shop",
        "a@b:env(SECRET)@tcp(env(HOST))/shop",
        "jdbc:mariadb://db/shop?password=env(SECRET)&user=env(LOGIN)",
    ],
)
@given(secret=st.lists(st.sampled_from(SYNTAX), min_size=1, max_size=5).map("".join))
@example(secret="correct horse")
@example(secret="a' dbname=b;dbname=c&%23\\")
def test_a_value_in_a_connection_string_is_only_text(text: str, secret: str) -> None:
    """No character of a password ends it, or changes another setting."""
    secret = secret if secret == secret.strip() else f"a{secret}a"
    target = next(leaves(parse_all([(text, "")], {**VALUES, "SECRET": secret, "LOGIN": "a@b"})))
    assert (target.host, target.user, target.password.reveal()) == ("db", "a@b", secret)
    assert target.path.removeprefix("/") == "shop"


def test_a_variable_in_place_of_a_setting() -> None:
    """It can contain several settings.

    After `NAME=`, it cannot, and the output would show their password.
    """
    variables = {"MORE": "user=app password=hunter22"}
    (target,) = leaves(parse_all([("host=db env(MORE)", "")], variables))
    assert (target.user, target.password.reveal()) == ("app", "hunter22")
    with pytest.raises(UsageError, match="the output would show"):
        parse_all([("host=db user=app dbname=env(MORE)", "")], variables)


@pytest.mark.parametrize(
    "text",
    [
        "postgresql://app@db/shop?host=env(VALUE)",
        "postgresql://app@db/shop?port=env(VALUE)",
        "postgresql://app@a,b/?host=env(VALUE)",
        "host=env(VALUE) user=app",
        "mysql:host=env(VALUE);user=app",
        "dotnet:postgresql:Host=env(VALUE)",
        "dotnet:mysql:Server=db;Port=env(VALUE)",
        "dotnet:redis:env(VALUE)",
        "mysql://app@db/?host=env(VALUE)",
        "app@tcp(db)/env(VALUE)",
        "env(URL)",
    ],
)
def test_a_host_in_a_parameter_has_no_options(text: str) -> None:
    """Hosts in the parameters of a URL are encoded.

    A `#` in them does not start an option such as `#optional`.
    """
    for value in ("1#optional", "1%23optional", "?host=a%23optional"):
        variables = {"VALUE": value, "URL": f"postgresql://app@db/?host={value}"}
        try:
            root = parse_all([(text, "")], variables)
        except UsageError:
            continue
        assert not any(target[OPTIONAL] for target in leaves(root))


def test_commands_keep_the_syntax_of_their_shell() -> None:
    """In `#arg=`, a name without a value is left to the program.

    The gate replaces only what it knows.
    """
    target = read("exec:///bin/sh#arg=-c#arg=echo $(hostname) $(HOST) $(ls -A /x) $$(HOST)")
    assert isinstance(target, Target)
    assert target[ARG] == ("-c", "echo $(hostname) db $(ls -A /x) $$(HOST)")


def test_an_empty_variable_as_a_whole_argument() -> None:
    """`test ! -e ""` would succeed. The message names the variable."""
    with pytest.raises(UsageError, match="the environment variable EMPTY is not set, or empty"):
        read("exec:///usr/bin/test#arg=!#arg=-e#arg=$(EMPTY)")


def test_an_unset_variable_in_an_argument_is_an_error() -> None:
    """Otherwise, `test ! -e` would get the name of the variable, and the gate would open."""
    with pytest.raises(UsageError, match=r"variable LOCK_1 is not set.*write \$%28LOCK_1\)"):
        read("exec:///usr/bin/test#arg=!#arg=-e#arg=$(LOCK_1)")
    target = read("exec:///usr/bin/awk#arg=%24(NF) $$(NF) $(Get-Date)")
    assert isinstance(target, Target)
    assert target[ARG] == ("$(NF) $$(NF) $(Get-Date)",)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("env(DB):80", "the environment variable DB is not set ('env(DB):80'); set it in the"),
        (
            "env(HOTS):80",
            "the environment variable HOTS is not set ('env(HOTS):80'); did you mean env(HOST)?",
        ),
        (
            "env(EMPTY):80",
            "the environment variable EMPTY is not set, or empty ('env(EMPTY):80'); set",
        ),
        (
            "$$(HOST):80",
            "only in Kubernetes manifests, which turn it into $(HOST)",
        ),
        (
            "$HOST:$PORT",
            (
                "the target contains a shell variable that was not expanded ('$HOST:$PORT'); "
                "write 'env(HOST):env(PORT)'"
            ),
        ),
        ("db:env(NUMBER)", "'db:env(NUMBER)'"),
        ("exec:///bin/test#arg=env(lock)", "is not set"),
        ('mysql://app:env("WORD")@db', "write env(NAME), without quotes"),
        ("any(a, env(HOST:-db))", "write env(NAME)"),
        ("redis://:{env:WORD}@db", "write env(NAME)"),
        ("ENV(URL)", "write env(NAME)"),
        ("env:URL#role=primary", "write env(NAME)"),
        ("${HOST:-x}", "write env(NAME)"),
        ("mysql://app:$WORD@db", "write env(NAME)"),
        ("http://api/${TENANT}/x", "write 'http://api/env(TENANT)/x'"),
    ],
)
def test_errors(text: str, message: str) -> None:
    """The message shows what to write instead."""
    with pytest.raises(UsageError) as caught:
        read(text)
    assert message in str(caught.value)


@pytest.mark.parametrize(
    "text",
    [
        "file:///tmp/env(EMPTY)",
        "file://env(EMPTY)/",
        "http://h/env(EMPTY)",
        "http://h/?tenant=env(EMPTY)",
        "http://henv(EMPTY)/health",
        "postgresql://app@db/env(EMPTY)",
        "postgresql://env(EMPTY)@db",
        "host=db dbname=env(EMPTY) user=app",
        "any(a, kube://ns/pod#selector=a=env(EMPTY)#absent)",
    ],
)
def test_an_empty_variable_is_an_error(text: str) -> None:
    """Without the value, the target would check something else."""
    with pytest.raises(UsageError, match="variable EMPTY is not set, or empty"):
        read(text)


def test_passwords_and_arguments_may_be_empty() -> None:
    """An empty password or argument does not change what the target checks."""
    for text in ("redis://:{}@h", "postgresql://a@db/?password={}", "exec:///bin/echo#arg=a{}"):
        assert read(text.format("env(EMPTY)")) == read(text.format(""))


@pytest.mark.parametrize(
    ("end", "value"), [("?env(Q)", "sslmode=verify-full"), ("env(Q)", "?sslmode=verify-full")]
)
def test_a_variable_cannot_contain_whole_parameters(end: str, value: str) -> None:
    """The value would be one name, so the gate would drop the demand for TLS."""
    with pytest.raises(UsageError, match=r"\?sslmode=env\(MODE\)"):
        parse_all([(f"postgresql://app@db/shop{end}", "")], {"Q": value})


@pytest.mark.parametrize("text", ["redis://db:{}", "tcp://db:{}/", "db:{}", "host=db port={}"])
def test_a_service_link_in_place_of_a_port(text: str) -> None:
    """The message names the variable and its source. As a whole target, the link is valid."""
    link = {"DB_PORT": "tcp://10.96.0.7:6379"}
    with pytest.raises(UsageError, match=r"DB_PORT is not a port.*Kubernetes.*write 6379"):
        parse_all([(text.format("env(DB_PORT)"), "")], link)
    assert parse_all([("env(DB_PORT)", "")], link).members


def test_a_user_with_a_password_in_one_variable() -> None:
    """The output would show both as the user."""
    with pytest.raises(UsageError, match="LOGIN seems to contain a password"):
        parse_all([("postgresql://env(LOGIN)@db", "")], {"LOGIN": "app:hunter22"})


@pytest.mark.parametrize(
    ("start", "separator"),
    [
        ("host=db user=app sslmode=verify-full", " "),
        ("postgresql://app@db?sslmode=verify-full", "&"),
        ("Host=db;Port=5432;Username=app;SslMode=VerifyFull", ";"),
    ],
)
def test_a_setting_after_a_variable(start: str, separator: str) -> None:
    """The typed text does not show the format, but the value is still only a password."""
    variables = {"START": start, "DB_PASSWORD": f"a%41{separator}sslmode=disable"}
    text = f"env(START){separator}password=env(DB_PASSWORD)"
    (target,) = leaves(parse_all([(text, "")], variables))
    assert target.password.reveal() == variables["DB_PASSWORD"]
    assert str(target).endswith("#tls=require")


def test_a_variable_cannot_name_an_option() -> None:
    """A person who sets the variable could otherwise add `#optional`."""
    with pytest.raises(UsageError, match="cannot be the name of an option"):
        read("db:5432#env(HOST)")


def test_a_dollar_is_not_always_a_variable() -> None:
    """Real passwords and paths may contain a dollar."""
    for text in ("http://api/$metadata", "mysql://app:a$WORD@db", "http://a#contains=$HOST"):
        assert isinstance(read(text), Target)


def test_a_wrong_value_stays_secret() -> None:
    """If the value of a variable is wrong, the message masks the password in it."""
    with pytest.raises(UsageError) as caught:
        parse_all([("env(URL)", "")], {"URL": "postgres://app:hunter22@db:x/shop"})
    assert "the port is not valid" in str(caught.value)
    assert "hunter22" not in str(caught.value)
    with pytest.raises(UsageError, match="write #password-env=NAME") as caught:
        parse_all([("redis://h#user=a#password-env=hunter22!", "")], {})
    assert "hunter22" not in str(caught.value)


def test_a_value_in_place_of_a_name() -> None:
    """`#password-env=env(PW)` is an easy slip.

    It would show the password as the name of a variable.
    """
    with pytest.raises(UsageError, match=r"write PW without env\( \)") as caught:
        parse_all([("mysql://app@db#password-env=env(PW)", "")], {"PW": "hunter22"})
    assert "hunter22" not in str(caught.value)


@pytest.mark.parametrize("value", ["{}\n", "{}\r\n", " {}", "{} "])
@pytest.mark.parametrize(
    ("text", "plain"),
    [
        ("env(V)", "postgresql://app:Secret9x@db/shop"),
        ("env(V):5432", "db"),
        ("any(a:1, db:env(V))", "5432"),
        ("host=db dbname=env(V)", "shop"),
    ],
)
def test_white_space_around_a_value_is_an_error(text: str, plain: str, value: str) -> None:
    """The application gets the value untrimmed, so it would fail after the gate has opened."""
    with pytest.raises(UsageError) as raised:
        parse_all([(text, "")], {"V": value.format(plain)})
    assert "variable V starts or ends with white space" in str(raised.value)
    assert "echo | base64" in str(raised.value)
    assert "Secret9x" not in str(raised.value)


def test_a_line_break_after_a_replaced_value_is_an_error() -> None:
    """Kubernetes and shells replace variables before the gate starts.

    YAML's `>` adds a line break, too.
    """
    with pytest.raises(UsageError) as raised:
        read("postgresql://app:Secret9x@db/shop\n")
    assert "echo | base64" in str(raised.value)
    assert "Secret9x" not in str(raised.value)
    # No application reads options or groups.
    assert str(read("db:5432#successes=2\n")) == str(read("db:5432#successes=2"))
    assert str(read("any(a:1, b:1)\n")) == "any(a:1, b:1)"


@pytest.mark.parametrize(
    ("name", "other", "is_meant"),
    [
        ("DB_HOST", "DB_PORT", False),
        ("DB_PORT", "DB_HOST", False),
        ("DB_HOST", "db_port", False),
        ("SHOP_DB_HOST", "SHOP_DB_PASSWORD", False),
        ("DB_PORT", "DB_PROT", True),
        ("DB_HOST", "db_host", True),
        ("DB_HOST", "DBHOST", True),
        ("DB_HOST", "DB_HOSTNAME", True),
        ("DB_HOST", "APP_DB_HOST", True),
    ],
)
def test_a_shared_prefix_is_not_a_misspelling(name: str, other: str, is_meant: bool) -> None:
    """The advice must not put the port in the place of the host."""
    with pytest.raises(UsageError) as caught:
        parse_all([(f"env({name}):80", "")], {other: "1"})
    assert (f"did you mean env({other})?" in str(caught.value)) == is_meant


HIDDEN = "Zq7xKw9vTr4mLp2s"
SECRETS = {
    "DB_PASSWORD": HIDDEN,
    "BOT_TOKEN": HIDDEN,
    "DBURL": f"postgresql://u:{HIDDEN}@db/shop",
    "DB_SECRET": f"postgresql://u:{HIDDEN}@db/shop",
    "DSN": f"host=db user=app password={HIDDEN}",
    "PROXY": f"http://u:{HIDDEN}@proxy:3128",
    "API": "http://api/v1",
    "KEYCLOAK_HOST": "keycloak",
    "TOKEN_SERVICE_HOST": "10.0.0.1",
    "SECRET_DIR": "/secrets",
    "CACHE_KEY": "warm",
    "TLS_SECRET": "shop-tls",
    "API_TOKEN": "/run/secrets/token",
    "PWD": "/app",
}


@pytest.mark.parametrize(
    "text",
    [
        "http://api/botenv(BOT_TOKEN)/getMe",
        "http://api/env(BOT_TOKEN)#proxy=env(PROXY)",
        "http://api#contains=env(DB_PASSWORD)",
        "http://api#token-file=env(BOT_TOKEN)",
        "http://api#header-file=X-Key=env(BOT_TOKEN)",
        "http://env(BOT_TOKEN):x@api",
        "jdbc:ch:https://env(BOT_TOKEN):x@db",
        "http://api:80/x/env(BOT_TOKEN)@v1",
        "http://token@api/?env(BOT_TOKEN)@v1=1",
        "env(API);token=env(BOT_TOKEN)",
        "host=db user=app dbname=env(BOT_TOKEN)",
        "redis://cache#password-file=env(DB_PASSWORD)",
        "redis://cache#key=env(DBURL)",
        "db:1#name=env(DBURL)",
        "db:1#name=env(DSN)",
        "db:1#timeout=env(DB_PASSWORD)",
        "env(DB_PASSWORD)",
        "file:///x/env(DBURL)",
        "mysql://app:env(DB_PASSWORD)@db/env(DB_PASSWORD)",
        "any(a:1, http://api/env(BOT_TOKEN))",
        "any(a:1, b:1)#name=env(BOT_TOKEN)",
        "any(exec:///bin/true#arg=x, http://api/env(BOT_TOKEN))",
    ],
)
def test_a_secret_variable_is_rejected_where_it_would_be_shown(text: str) -> None:
    """The message names the variable, but not its value."""
    with pytest.raises(UsageError, match="looks like a secret") as caught:
        parse_all([(text, "")], SECRETS)
    assert HIDDEN not in str(caught.value)


@pytest.mark.parametrize(
    "text",
    [
        "mysql://app:env(DB_PASSWORD)@db",
        "http://env(BOT_TOKEN)@api",
        "http://api/?key=env(BOT_TOKEN)",
        "http://api#header=Authorization: Bearer env(BOT_TOKEN)",
        "http://api#proxy=env(PROXY)",
        "env(DBURL)#role=primary",
        "mongodb://db/?authMechanismProperties=AWS_SESSION_TOKEN:env(BOT_TOKEN)",
        "env(DSN)",
        "any(a:1#name=a, env(DB_SECRET))",
        "http://env(KEYCLOAK_HOST)/health",
        "env(TOKEN_SERVICE_HOST):80",
        "redis://cache#password-file=env(SECRET_DIR)/password#key=env(CACHE_KEY)",
        "kube://shop/secret/env(TLS_SECRET)",
        "http://api#token-file=env(API_TOKEN)",
        "file://env(PWD)/ready",
    ],
)
def test_masked_secrets_and_similar_names_are_accepted(text: str) -> None:
    """A secret may be in any masked place, and a word such as KEY in a name does not make a
    secret."""
    assert HIDDEN not in str(parse_all([(text, "")], SECRETS))


@pytest.mark.parametrize(
    "url", ["mongodb://db/?replicaSet=", "postgresql://u@db/d?options=-c%20x%3D"]
)
def test_the_advice_for_a_secret_in_a_setting(url: str) -> None:
    """The variable already follows the `?`, so the usual advice would not help."""
    with pytest.raises(UsageError, match="looks like a secret"):
        parse_all([(f"{url}env(BOT_TOKEN)", "")], {"BOT_TOKEN": "Zq7Xk9wLm42Tt"})


@pytest.mark.parametrize(
    "word", ["PASSWORD", "PASS", "PWD", "PW", "TOKEN", "APIKEY", "PRIVATE_KEY"]
)
@pytest.mark.parametrize("value", ["qwertzui", "qwer%tz#ui"])
def test_a_command_masks_every_secret_variable(
    word: str, value: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The gate accepts a secret variable in an argument only because `exec:` masks it."""
    for name in {word, word.lower(), f"DB_{word}", f"db-{word}", f"db.{word}"} - {"PWD", "pwd"}:
        with monkeypatch.context() as patch:
            patch.setenv(name, value)
            group = parse_all([(f"exec:///bin/echo#arg=env({name})", "")], {name: value})
            assert [str(node) for node in group.members] == ["exec:///bin/echo#arg=***"], name


@pytest.mark.parametrize(
    "text",
    [
        'a:1#send={"token":"env(API_TOKEN)"}',
        "a:1#send=x|env(API_TOKEN)|y",
        "http://a#header=X-A: v1.env(API_TOKEN).x",
        "http://a/?q=x|env(API_TOKEN)|y",
        "not(a:1#send=x|env(API_TOKEN)|y)",
    ],
)
def test_a_secret_variable_is_masked_by_its_own_value(text: str) -> None:
    """A server may repeat the value without the text around it."""
    (target,) = leaves(parse_all([(text, "")], {"API_TOKEN": "Zq7xK9mWv3Tp"}))
    with Secrets(target.secrets, str(target)):
        assert printable("bad Zq7xK9mWv3Tp") == "bad ***"


def test_the_address_in_a_secret_variable_is_not_masked() -> None:
    """Only the password of the target's own URL is a secret."""
    (target,) = leaves(parse_all([("env(URL)", "")], {"URL": "redis://app:s3cr3t@cache"}))
    assert target.secrets == ("s3cr3t",)


def test_yaml_splits_at_commas() -> None:
    """In YAML, `[any(a, b)]` is a list of two texts. They are one error."""
    with pytest.raises(UsageError, match="put the whole group in quotes") as caught:
        parse_all([("any(a", "argument 1"), ("b)#name=x", "argument 2")])
    assert len(caught.value.errors) == 1


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("env(V)", "exec:///bin/true"),
        ("$(V)", "EXEC:///bin/true"),
        ("env(V)", "jdbc:exec:///bin/true"),
        ("env(V)", "exec+driver:///bin/true"),
        ("env(V)/bin/true", "exec://"),
        ("env(V):///bin/true", "exec"),
        ("env(V)env(END)", "ex"),
        ("any(db:1, env(V))", "exec:///bin/true"),
        ("not(env(V))", "exec:///bin/true"),
        ("env(V)", "not(db:1)"),
        ("env(V)#timeout=1s", "any(db:1, exec:///bin/true)"),
        ("all(env(V), db:2)", "not(db:1)"),
    ],
)
def test_a_value_is_only_an_address(text: str, value: str) -> None:
    """A changed address cannot make the gate run a program or open."""
    with pytest.raises(UsageError, match=r"variable V contains a (program|group)"):
        parse_all([(text, "")], {"V": value, "END": "ec:///bin/true"})


def test_a_program_in_a_value_is_unusable() -> None:
    """With `#on-timeout=start`, such a value is unusable like any other invalid address."""
    texts = [("env(V)#timeout=1m#on-timeout=start", "")]
    (target,) = leaves(parse_all(texts, {"V": "exec:///bin/true"}, allows_skipping=True))
    assert target.unusable is not None
    assert "contains a program" in target.unusable.problem


@pytest.mark.parametrize(
    ("text", "value", "scheme"),
    [
        ("env(V)", "exec:8080", "tcp"),
        ("env(V)", "exec", "dns"),
        ("exec:///bin/env(V)", "ls", "exec"),
    ],
)
def test_values_that_only_look_like_programs(text: str, value: str, scheme: str) -> None:
    """A host may have the name exec, and a target that says `exec:` itself may use variables."""
    (target,) = leaves(parse(text, {"V": value}))
    assert target.scheme.name == scheme
