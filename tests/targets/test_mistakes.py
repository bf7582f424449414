"""Messages about wrong targets. They show the whole correction, but never a secret."""

from __future__ import annotations

import pytest

from service_precheck.core.errors import OperatorError
from service_precheck.targets import schemes
from service_precheck.targets.grammar import parse, parse_all
from service_precheck.targets.target import COMMON


def told(*texts: str) -> list[str]:
    with pytest.raises(OperatorError) as caught:
        parse_all([(text, "") for text in texts])
    return [str(mistake) for mistake in caught.value.mistakes]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (
            "etcd://a#alarm",
            "etcd:// has no option #alarm ('#alarm'); write etcd://a#alarms",
        ),
        (
            "any(etcd://a#alarm, b)",
            "etcd:// has no option #alarm ('#alarm'); write etcd://a#alarms",
        ),
        (
            "mysql://h#galeria",
            "mysql:// has no option #galeria ('#galeria'); write mysql://h#galera",
        ),
        (
            "etcd://h#mem",
            "etcd:// has no option #mem ('#mem'); write etcd://h#member",
        ),
        (
            "http://h#statis=200#name=web",
            "http:// has no option #statis ('#statis=200'); write http://h#status=200#name=web",
        ),
        (
            "http://h#timeot=5s#timeout=6s",
            "http:// has no option #timeot ('#timeot=***'); remove it, because #timeout is given too",
        ),
        (
            "jdbc:mysql://a:x,b:x/db?user=app",
            "'x' is not a port ('jdbc:mysql://a:x,b:x/db?user=***'); use a number from 1 to 65535",
        ),
        (
            "elasticsearch://a#ssl",
            "elasticsearch:// has no option #ssl ('#ssl'); write elasticsearch://a#tls",
        ),
        (
            "elasticsearch://a#health=green",
            (
                "elasticsearch:// has no option #health ('#health=green'); "
                "write elasticsearch://a#status=green"
            ),
        ),
        (
            "mysql://app:hunter22@h/db?ssl-mode=REQUIERD&x=y",
            (
                "the TLS mode is unknown ('mysql://app:***@h/db?ssl-mode=REQUIERD&x=***'); "
                "use one of DISABLED, PREFERRED, REQUIRED, VERIFY_CA, VERIFY_IDENTITY"
            ),
        ),
        (
            "grpc://a:1#metadata=X-Foo: hunter22",
            (
                "in #metadata=, 'X-Foo' is not a valid metadata name; use only a-z, 0-9, _, - and . "
                "('grpc://a:1#metadata=X-Foo:***'); use #metadata=NAME: VALUE"
            ),
        ),
        (
            "http://a#header=X-Foo: a%0Ab",
            (
                "in #header=, the value of X-Foo contains a line break or another control character "
                "('http://a#header=X-Foo:***'); use #header=NAME: VALUE"
            ),
        ),
        (
            "mysql://u:hunter22@h/db?charset=utf8#ssl=true",
            "mysql:// has no option #ssl ('#ssl=***'); write #tls=prefer|require|off",
        ),
    ],
)
def test_a_message_shows_the_correction(text: str, message: str) -> None:
    """The message contains the right correction, even if the target contains a secret that is also a word
    of the message."""
    assert told(text) == [message]


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("http://u:hunter22@h#statis=200", "write #status=200"),
        ("http://h?key=hunter22#statis=200", "write #status=200"),
        ("any(http://h#statis=200, http://u:hunter22@h)", "write http://h#status=200"),
        ("http://h#pasword-fil=/hunter22", "write #password-file=PATH"),
        ("http://h#heder=hunter22", "write #header=NAME: VALUE"),
        ("rabbit://app:hunter22@h", "use amqp://"),
        ("redis://:hunter22@a,b", "write 'any(redis://a, redis://b)', each with the same login"),
        ("http://u:hunter22@h/a b", "encode ' ' as %20"),
        ("https:/u:hunter22@h", "start it with https://"),
        ("postgres//app:hunter22@db/x", "start it with postgres://"),
        ("mariadb:/app:hunter22@db/x", "start it with mariadb://"),
        ("http://u:hunter22@tcp(h:1)", "write h:1"),
    ],
)
def test_the_whole_target_is_shown_only_without_secrets(text: str, right: str) -> None:
    """If the target contains a secret, the message shows only the part to change, not the whole target."""
    (message,) = told(text)
    assert f"; {right}" in message
    assert "hunter22" not in message


@pytest.mark.parametrize(
    ("text", "messages"),
    [
        (
            "etcd://a:2379,b:2379/x#member=maybe",
            ["'maybe' is neither true nor false", "etcd"],
        ),
        (
            "redis://h/abc#link=1",
            ["'1' is neither true nor false", "number"],
        ),
        ("mysql://u@h/a/b#galeria", ["write #galera", "a/b"]),
        # The user or password is missing only because the value is empty, so there is one mistake.
        ("etcd://:pw@h#user=", ["the value is empty"]),
        ("etcd://u@h#password-env=", ["the value is empty"]),
        ("etcd://h#usr=a#password-file=/x", ["write #user=TEXT"]),
        ("mysql://h:99999/a/b#role=x", ["'99999' is not a port", "use primary or replica"]),
    ],
)
def test_all_mistakes_come_together(text: str, messages: list[str]) -> None:
    """The error lists all mistakes in a target, and each of them only once."""
    found = told(text)
    assert [words in one for words, one in zip(messages, found, strict=True)] == [True] * len(found)


@pytest.mark.parametrize("name", schemes.BUILT_IN)
def test_an_option_that_cannot_be_read_is_one_mistake(name: str) -> None:
    """If an option's value is invalid, the error does not also claim that the option is missing."""
    scheme = schemes.load(name)
    assert scheme is not None
    bare = scheme.example.partition("#")[0]
    try:
        parse(bare)
        without = []
    except OperatorError as error:
        without = [mistake.wrong for mistake in error.mistakes]
    for option in scheme.options:
        with pytest.raises(OperatorError) as caught:
            parse(f"{bare}#{option.name}=%FF")
        first, *others = (mistake.wrong for mistake in caught.value.mistakes)
        assert first == "the percent-encoded text is not UTF-8"
        assert set(others) <= set(without)


def test_a_variable_that_is_not_set() -> None:
    """Before the gate probes a target, the environment variables in its options must be set. A missing
    variable is a mistake."""
    with pytest.raises(OperatorError) as caught:
        parse_all([("mysql://start@h#password-env=NOPE", "")], {})
    assert "the environment variable NOPE is not set" in str(caught.value)
    assert "('#password-env=NOPE'); set it before service-precheck starts" in str(caught.value)
    assert str(caught.value).endswith(", or remove the option if the login needs no password")
    with pytest.raises(OperatorError) as caught:
        parse_all([("mysql://start@h#password-env=EMPTY", "")], {"EMPTY": ""})
    assert str(caught.value).endswith(
        "to allow an empty password, write USER:$(EMPTY)@HOST instead"
    )


@pytest.mark.parametrize(
    ("text", "secret"),
    [
        # The secret is not similar to the name of an option.
        ("mysql://h#hunter2", "hunter2"),
        ("mysql://app:pa#hunter2#role=primary", "hunter2"),
        # The same word is also in a part of the target that messages show.
        ("http://hunter2:hunter2@web:99999/", "hunter2"),
        ("http://user:hunter2@hunter2:99999/hunter2", "hunter2"),
        ("jdbc:mysql://h/hunter2?password=hunter2", "hunter2"),
        ("mysql://user:hunter2@h/hunter2/x", "hunter2"),
        # The port of another member is not a secret.
        ("any(a:80, http://user:hunter2-and)", "hunter2"),
        ("any(http://u:p@a, http://user:hunter2-and)", "hunter2"),
        ("any(etcd://a#alarms, http://user:hunter2-and)", "hunter2"),
        ("any(etcd://a#alarm, http://user:hunter2-and)", "hunter2"),
        # The password is also a word in our messages.
        ("mysql://app:primary", "primary"),
        ("jdbc:hunter2://h", "hunter2"),
        ("jdbc:mysql://h:hunter2-and/db", "hunter2"),
        ("jdbc:mysql://h/db?password=hunter2", "hunter2"),
        ("user:jdbc:mysql://hunter2@h", "hunter2"),
        ("redis://user:hunter2@a,b", "hunter2"),
        ("jdbc:mysql://h:x/db?#user=u&password=hunter2", "hunter2"),
        ("http://user:hunter2@a,b/db?password=hunter2", "hunter2"),
        # The secret is in a header or a metadata field, whose name may be missing.
        ("grpc://a:1#metadata=X-Foo: hunter2", "hunter2"),
        ("grpc://a:1#metadata=Bearer hunter2:3", "hunter2"),
        ("grpc://a:1#metadata=hunter2", "hunter2"),
        ("any(http://a#header=X-Foo: b#header=Y hunter2: x, b)", "hunter2"),
        ("http://a#header:=X-Foo: hunter2", "hunter2"),
        ("http://hunter2:@a:x/", "hunter2"),
    ],
)
def test_a_possible_secret_stays_masked(text: str, secret: str) -> None:
    """Messages mask everything that may be a secret, whatever is wrong with the target."""
    assert all(secret not in one for one in told(text))


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("http://h#body=it is ok", "write 'http://h#contains=it is ok'"),
        ("http://h#Expect-Body=ok", "write http://h#contains=ok"),
        ("mongodb:27017:", "write HOST:PORT"),
        ("tcp://h:1#body=ok", "write tcp://h:1#expect=ok"),
        ("http://h#expect-status-code=200|204", "write 'http://h#status=200|204'"),
        ("http://h#jsonpath=$.a:>0", "write 'http://h#json=$.a:>0'"),
        ("http://h#follow", "write http://h#redirects=any"),
        ("http://h#no-redirect=true", "write http://h#redirects=none"),
        ("http://h#head", "write http://h#method=HEAD"),
        ("https://h#cacert=/x", "write https://h#ca=/x"),
        ("https://h#insecure-skip-tls-verify", "write https://h#insecure"),
        ("https://h#password_file=/x#user=a", "write https://h#password-file=/x#user=a"),
        ("elasticsearch://h#health=green", "write elasticsearch://h#status=green"),
        ("http://h#retries=5", "write #timeout=DURATION"),
        ("http://h#status:200", "write http://h#status=200"),
        ("http://h/health,", "remove it, or write %2C"),
        ("http-get:h:80/x", "write http://h:80/x"),
        ("socket:/run/x", "write unix:///run/x"),
        ("http://unix:/run/x:/info", "write http://localhost/info#unix-socket=/run/x"),
        ("/dev/tcp/db/5432", "write db:5432"),
        ("http://:8080/health", "write http://HOST:8080/health"),
        ("tcp://h:1#expect=", "write #expect=TEXT"),
        ("grpc://h:1?service=down", "write grpc://h:1#service=down"),
        ("grpc://h:1/my.Service?a=b", "write grpc://h:1#service=my.Service"),
        ("grpc://h:1/my.Service", "write grpc://h:1#service=my.Service"),
        ("tls://h#alpn=h2,http/1.1", "write #alpn=h2#alpn=http/1.1"),
        ("h#expect=10.0.0.1, 10.0.0.2", "write #expect=10.0.0.1#expect=10.0.0.2"),
        ("unix:///x.sock:/info", "write http://localhost/info#unix-socket=/x.sock"),
        ("file:///dev/tcp/db/5432", "write db:5432 to check a TCP port"),
        ("exec:///bin/sh", "write exec:///bin/sh#arg=-c#arg=COMMAND"),
        ("exec:///bin/sh#arg=-c test -f /x", "write 'exec:///bin/sh#arg=-c#arg=test -f /x'"),
        # The value may be a secret.
        ("http://h#token=hunter22", "write #token-file=PATH"),
        ("http://h#username=app:hunter22", "write #user=TEXT"),
        ('http://h#body={"password":"hunter22"}', "write #contains=TEXT"),
        ("http://h#headers=X-Key: hunter22", "write #header=NAME: VALUE"),
    ],
)
def test_habits_from_other_tools(text: str, right: str) -> None:
    """The message shows how to write what other tools write differently. It repeats no value that may be a secret."""
    (message,) = told(text)
    assert message.endswith(f"; {right}")
    assert "hunter22" not in message


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("http://h#cacert=/x", "write https://h#ca=/x"),
        (
            "http://h#skip-verify",
            "write https://h#insecure, or remove #skip-verify if the server does not use TLS",
        ),
        ("redis://h#tls", "write rediss://h"),
        ("redis://h#ssl", "write rediss://h"),
        ("redis://h#ca=/x", "write rediss://h#ca=/x"),
        ("amqp://h#tls", "write amqps://h"),
        ("amqp://h#mechanism=external", "write amqps://h#mechanism=external"),
        (
            "grpc://h:1#insecure",
            "write grpcs://h:1#insecure, or remove #insecure if the server does not use TLS",
        ),
        ("http://h#server-name=x", "write https://h#server-name=x"),
        ("http://u:pw@h#server-name=x", "use https://"),
        ("rediss://h#tls", "write rediss://h"),
        ("a#tls", "write tls://a:PORT"),
        ("tcp://a:1#tls", "write tls://a:1"),
    ],
)
def test_tls_has_a_scheme_of_its_own(text: str, right: str) -> None:
    """If an option about TLS needs another scheme, like `rediss://` instead of `redis://`, the message
    shows the right scheme."""
    (message,) = told(text)
    assert message.endswith(f"; {right}")


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("postgresql://u@h/postgres#database=x", "postgresql://HOST/DATABASE"),
        ("postgresql://u@h#dbname=x", "postgresql://HOST/DATABASE"),
        ("mysql://h#db=x", "mysql://HOST/DATABASE"),
        ("redis://h#database=1", "redis://HOST/DATABASE"),
        ("rediss://h#db=1", "rediss://HOST/DATABASE"),
        ("amqp://h#vhost=x", "amqp://HOST/VHOST"),
    ],
)
def test_an_option_that_belongs_in_the_path(text: str, right: str) -> None:
    """If a database or vhost is given as an option, the message says to write its name after the host."""
    (message,) = told(text)
    assert message.endswith(f"; write it after the host, as in {right}")


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("redis://a,b", "any(redis://a, redis://b)"),
        ("elasticsearch://a:1,b", "any(elasticsearch://a:1, elasticsearch://b)"),
        ("http://a,b/x,y", "any(http://a/x%2Cy, http://b/x%2Cy)"),
        ("redis://a,b#key=x", "any(redis://a#key=x, redis://b#key=x)"),
        ("a:1,b:2", "any(a:1, b:2)"),
        ("tcp://a,b:2", "any(tcp://a:2, tcp://b:2)"),
        ("a,b", "any(a, b)"),
    ],
)
def test_several_hosts(text: str, right: str) -> None:
    """If a scheme accepts only one host, the message shows a group with a member for each host."""
    (message,) = told(text)
    assert f"; write '{right}', or all(...) if every host must be ready" in message
    if "postgresql" not in right:
        # The correction for PostgreSQL is not yet valid, because a database needs a user.
        parse(right)


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("postgresql://db/shop", "write postgresql://db/shop"),
        ("mysql://db/shop", "write mysql://db/shop"),
        ("postgres://db:5432/shop?sslmode=disable", "write postgresql://db:5432/shop#tls=off"),
        (
            "postgresql:///shop?host=/var/run/postgresql",
            "write postgresql://localhost/shop#unix-socket=/var/run/postgresql",
        ),
        ("postgresql://a,b/shop", "add "),
    ],
)
def test_a_database_without_a_user(text: str, right: str) -> None:
    """The gate cannot check a database without a login, so the message shows the target with one."""
    (message,) = told(text)
    assert message.startswith("a database needs a user")
    assert message.endswith(f"; {right}#user=NAME#password-env=VARIABLE")
    parse(message.partition("; write ")[2] or f"{text}#user=NAME#password-env=VARIABLE")


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("mssql://sql:1433", "sql:1433 to check only the port"),
        ("clickhouse://clickhouse:9000", "http://clickhouse:8123/ping"),
        ("smtp://mail", "tcp://mail:25#expect=220"),
        ("memcached://cache", "'tcp://cache:11211#send=version\\r\\n#expect=VERSION'"),
        ("vault://vault", "http://vault:8200/v1/sys/health"),
        ("neo4j://neo4j", "http://neo4j:7474/"),
        ("bolt://graph:7687", "http://graph:7474/"),
        ("neo4j+s://a1.example.org", "tls://a1.example.org:7687"),
        ("nats://bus:4222", "http://bus:8222/healthz"),
        ("consul://[::1]:18500", "'http://[::1]:18500/v1/status/leader#contains=:'"),
        (
            "memcached://a,b:1#x",
            "'any(tcp://a:11211#send=version\\r\\n#expect=VERSION, tcp://b:1#send=",
        ),
        ("oracle+oracledb://shop:hidden@db/x", "db:1521 to check only the port"),
        ("jdbc:sqlserver://sql:1434;user=sa;password=hidden", "sql:1434 to check only the port"),
        ("jdbc:sqlserver://sql;password=hidden", "sql:1433 to check only the port"),
        ("smtp://shop:123/hidden@mail", "tcp://HOST:25#expect=220"),
    ],
)
def test_a_service_without_a_scheme(text: str, right: str) -> None:
    """The message contains a target that checks the user's own server.

    A port in the URL stays if the target uses the same protocol. The message never contains the login.
    """
    (message,) = told(text)
    assert f"; write {right}" in message
    assert "hidden" not in message


@pytest.mark.parametrize(
    ("text", "omitted"),
    [
        ("ldap://app:hidden@dir/dc=shop", "the login or the base DN"),
        ("ldaps://dir", "the protocol inside TLS"),
        ("clickhouse://app:hidden@db:8123/shop", "the login or the database"),
        ("nats://hidden@a:4222,b:4222", "the login or the port that clients use"),
        ("smtp+tls://app:hidden@mail:587", "the login or TLS"),
        ("jdbc:sqlserver://db;databaseName=shop;password=hidden", "the login or the database"),
        ("jdbc:oracle:thin:app/hidden@db:1521:shop", "the login or the database"),
        ("jdbc:oracle:thin:@//db:1521/shop", "the database"),
        ("Server=db;Database=shop;Encrypt=true;Password=hidden", "the login, the database or TLS"),
        ("Host=db;Database=shop", "the database"),
        ("stomp://app:hidden@queue:61613/orders", "the login or the path"),
        ("ftp://app:hidden@files", "the login"),
        ("app:hidden@db:1433", "the login"),
        ("tcp://app:hidden@db:1433/shop", "the login"),
        ("wss://api/chat", "the WebSocket handshake"),
        ("memcached://cache", ""),
        ("mssql://db:1433/", ""),
        ("pg://app:hidden@db/shop", ""),
    ],
)
def test_a_suggestion_names_what_it_leaves_out(text: str, omitted: str) -> None:
    """If the suggested target checks less than the input, the message names the difference."""
    (message,) = told(text)
    assert message.partition("(this does not check ")[2].partition(")")[0] == omitted
    assert "hidden" not in message


def test_a_password_in_the_names_of_schemes() -> None:
    """A mask in a list that is always the same would reveal the password."""
    (message,) = told("nosuch://postgres:postgres@db/x")
    assert "mysql, postgresql, redis" in message


def test_a_bucket_without_a_server() -> None:
    """AWS's own tools write only the bucket. The message names what is missing."""
    (message,) = told("s3://bucket")
    assert message.startswith("s3:// needs the server's host and port before the bucket")


@pytest.mark.parametrize(
    "text",
    ["kong start", "exec kong start", "ctl check db:5432", "a.sh && b.sh", "a | b", "ctl -x"],
)
def test_words_that_may_be_a_command(text: str) -> None:
    """If somebody splits a command into targets, the gate waits forever for its words."""
    (message,) = told(text)
    assert "these are several targets" not in message
    assert "; for a command, see docs/arriving.md. For several targets, write " in message


@pytest.mark.parametrize("text", ["db:1 cache", "[db, cache]", "db and cache", "db or cache"])
def test_words_that_are_no_command(text: str) -> None:
    """The message mentions commands only if the text starts like one."""
    (message,) = told(text)
    assert message.startswith("these are several targets")
    assert "command" not in message


def test_words_with_a_slash() -> None:
    """A scheme before several words would not make them a target."""
    (message,) = told("s3cmd ls minio/bucket")
    assert message.startswith("this is a command or several targets")


@pytest.mark.parametrize(
    "text",
    [
        "mc alias set m http://minio:9000 admin s3cretpw",
        "mc config host add m minio admin s3cretpw",
        'echo "AUTH s3cretpw" | nc cache 6379',
        'echo "select 1" | remote_execute db 3306 shop app s3cretpw',
        "/opt/tool login s3cretpw",
        "tool a,s3cretpw",
        "tool s3cretpw $USER",
        "tool s3cretpw $(USER)",
        "tool s3cretpw {{ .Values.host }}",
        "tool s3cretpw\ntool",
        "tool\ts3cretpw",
        "${HOME}/tool s3cretpw",
        "MODE=1 tool http://api s3cretpw",
        "! tool s3cretpw",
        '"tool s3cretpw"',
        '["tool", "login", "s3cretpw"]',
        "any(db, tool s3cretpw)",
        "db:5432 -- app s3cretpw",
    ],
)
def test_arguments_of_any_command_are_masked(text: str) -> None:
    """The gate cannot know which arguments of a program are secrets."""
    assert "s3cretpw" not in str(told(text))


def test_a_masked_command_keeps_its_advice() -> None:
    """The message names the program. It does not mask its own words, although `get` is a part of `target`."""
    (message,) = told("vault kv get secret/app | any")
    assert message.startswith("this is a command or several targets ('vault ***'); for a command")
    assert message.count("***") == 1


@pytest.mark.parametrize("text", ["udp://h:1", "sctp://h:1", "h:1/udp"])
def test_ports_without_tcp(text: str) -> None:
    """The message does not suggest `h:1`, which checks TCP."""
    (message,) = told(text)
    assert "the gate cannot check" in message


@pytest.mark.parametrize("password", ["$PW", "${PW}", "$(cat pw)", "$(cat /x)"])
@pytest.mark.parametrize(
    "url",
    [
        "mysql://app:{}@db",
        "postgres://app:{}@db/x?sslmode=disable",
        "postgresql+psycopg://app:{}@db/x",
        "jdbc:postgresql://db/x?user=app&password={}",
        "app:{}@tcp(db)/x",
        "host=db user=app password={}",
    ],
)
def test_passwords_for_a_shell(url: str, password: str) -> None:
    """A password that only a shell replaces is a mistake, also in the URL of a driver."""
    (message,) = told(url.format(password))
    assert "shell" in message
    assert "$(PW)" in message or "$(NAME)" in message


def test_a_request_body() -> None:
    """#contains= does not replace a body that somebody wants to send."""
    with pytest.raises(OperatorError, match=r"sends no request body.*#contains=SELECT 1'$"):
        parse("http://h#body=SELECT 1")


def test_a_query_does_not_mask_the_next_members() -> None:
    """The value of a parameter may be a secret, but the URLs after it are not."""
    (message,) = told("any(http://a/?key=hidden, http://b/, mysq://c)")
    assert message.endswith("; write mysql://c")
    assert "hidden" not in message


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("any(http://a/?checks=db,hidden, b:1)", "for the query write %2C"),
        ("any(exec:///bin/false#arg=--hosts=db,localhost, b:1)", "for the option write %2C"),
        ("any(exec:///bin/false#arg=--peers=http://a,http://b)", "for the option write %2C"),
        ("any(http://a/#header=X: Zq7Xk9,hidden, b:1)", "for the option write %2C"),
        ("any(redis://a:1,localhost, b:1)", "for the URL write %2C"),
        ("any(file:///data/a,localhost)", "for the URL write %2C"),
        ("unix:///run/redis.sock?db=1", "write 'redis+socket:///run/redis.sock?db=NUMBER'"),
        ("mysql://a@db/shop;password=hidden", "use #password-file=PATH"),
        ("quorum(mysql://a:hidden@db,mysql://a:hidden@db, b:1)", "mysql://a:***@db:3306/ twice"),
    ],
)
def test_a_separator_with_two_meanings(text: str, right: str) -> None:
    """The gate does not guess what a comma or a semicolon means, because a wrong guess could open it."""
    (message,) = told(text)
    assert right in message
    assert "hidden" not in message


@pytest.mark.parametrize("line", ["password: S3CRETPW", '- "apiKey": "S3CRETPW x"'])
def test_a_secret_in_a_line_of_yaml_is_masked(line: str) -> None:
    """Somebody may pass a YAML file to --from by mistake."""
    assert "S3CRETPW" not in "".join(told(line))


@pytest.mark.parametrize("text", ["not(a:1#successes=5)", "not(any(a:1, b:1#successes=2))"])
def test_successes_in_not_is_a_mistake(text: str) -> None:
    """The gate would ignore the option, and open after the first proof."""
    (message,) = told(text)
    assert message.endswith("remove #successes")


@pytest.mark.parametrize("name", [option.name for option in COMMON])
@pytest.mark.parametrize(
    ("shape", "negated"),
    [
        ("any(a:1{each}, b:1{each}){group}", False),
        ("any(all(a:1{each}, b:1{each}), c:1{each}){group}", False),
        ("all(not(a:1), any(b:1{each}, c:1{each}){group})", False),
        ("not(a:1{each}){group}", True),
        ("not(any(a:1{each}, b:1{each}){group})", True),
        ("any(not(a:1{each}), b:1{each}){group}", True),
    ],
)
def test_advice_for_an_option_after_a_group(shape: str, negated: bool, name: str) -> None:
    """Each common option is valid after a group, or the advice leads to a valid target."""
    values = {"optional": "true", "on-lost": "leave", "successes": "2"}
    option = f"#{name}={values.get(name, '2s')}"
    text = shape.format(each="", group=option)
    if name in ("attempt-timeout", "interval", "successes"):
        (message,) = told(text)
        if negated and name == "successes":
            assert message.endswith("remove #successes")
            text = shape.format(each="", group="")
        else:
            assert message.endswith(f"write #{name} after each target in the group")
            text = shape.format(each=option, group="")
    elif name in ("optional", "on-lost") and not shape.endswith("{group}"):
        (message,) = told(text)
        text = message.rpartition("; write ")[2].strip("'")
    parse_all([(text, "")])


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("https://a#cert=c.pem#cert-key=k.pem", "write #key=PATH"),
        ("kafka://a#cert=c.pem#cert-key=k.pem", "write #key=PATH"),
        ("https://a#cert-key=k.pem", "write #key=PATH"),
        ("https://a#cert=c.pem#key-file=k.pem", "write #key=PATH"),
        ("mysql://a#cert=c.pem#tls-key=k.pem", "write #key=PATH"),
        ("rediss://a#cert=c.pem#keyfile=k.pem", "write #cert-key=PATH"),
        ("etcd://a#cert=c.pem#ssl-key=k.pem", "write #cert-key=PATH"),
        ("https://a#cert-file=c.pem", "write https://a#cert=c.pem"),
        ("rediss://a#cert-file=c.pem", "write rediss://a#cert=c.pem"),
        ("mysql://a#cluster=main", "use one of"),
        ("https://a#cert=c.pem#cert-dir=d", "use one of"),
    ],
)
def test_no_advice_for_an_option_that_only_looks_similar(text: str, advice: str) -> None:
    """The advice names the option with the same meaning, or lists all options. It never shows a key."""
    with pytest.raises(OperatorError, match=advice) as caught:
        parse(text)
    assert "k.pem" not in str(caught.value)


@pytest.mark.parametrize("mark", [*"&;, /:|+", "%26", "%3F", "&ssl=true&db."])
@pytest.mark.parametrize(
    "text",
    [
        "postgresql://app@db/shop{}password=hidden#role=primary",
        "postgresql://app@db{}Password=hidden",
        "postgresql://db/shop{}password=a@hidden",
        "jdbc:mysql://db/shop{}password=hidden#user=app",
        "mongodb://db/shop{}pwd=hidden",
        "redis://cache/0{}password=a#hidden",
        "http://api/health{}passwd=hidden",
        "unix:///run/db.sock{}password=hidden",
        "any(a:1, amqp://mq/shop{}password=hidden)",
    ],
)
def test_a_password_in_a_path_or_a_host(text: str, mark: str) -> None:
    """The output shows paths and hosts, so a password in them is a mistake, after any separator."""
    assert "hidden" not in "".join(told(text.format(mark)))


def test_a_login_that_looks_like_a_parameter() -> None:
    """No part of the password appears, although it contains `password=`."""
    (message,) = told("redis://app:my-password=x@cache:99999")
    assert "my-" not in message


@pytest.mark.parametrize("secret", ["Hidden9", "Hidden-9", "Hidden,Hidden", "a%Hidden"])
@pytest.mark.parametrize(
    "text",
    [
        "mysql://db/shop#password-env={}",
        "mysql://app@db #password-env={}",
        "redis://cache:99999#password-env={}",
        "jdbc:mysql://db/shop#password-env={}",
        "s3://store/bucket#session-token-env={}",
        "any(mysql://db/shop#password-env={}, a:1)",
    ],
)
def test_a_secret_instead_of_the_name_of_a_variable(text: str, secret: str) -> None:
    """A shell turns `#password-env=$DB_PASSWORD` into the password. No message repeats it."""
    assert "Hidden" not in "".join(told(text.format(secret)))


def test_a_valid_target_shows_only_the_name_of_a_variable() -> None:
    """Tools that probe nothing do not check that the variable is set, and print the target."""
    assert str(parse("redis://cache#password-env=Hidden9")).endswith("#password-env=***")
    assert str(parse("redis://cache#password-env=DB_PW")).endswith("#password-env=DB_PW")


def test_the_rest_of_an_option_is_not_a_valid_member() -> None:
    """The advice names `%2C`, and the mask keeps the spaces of the message."""
    first, second = told("any(http://a/#header=X-Forwarded-For: 10.0.0.1, 10.0.0.2, b:1)")
    assert "write ***:PORT" in first
    assert second.endswith("if it belongs to the option, write %2C")


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("postgresql://app@db/shop?sslmode=require#tls=true", "use prefer, require or off"),
        ("postgresql://app@db/shop?target_session_attrs=primary#role=master", "#role=primary"),
        ("jdbc:postgresql://h/d?user=a&targetServerType=primary#max-lag=1s", "#role=primary"),
        ("postgresql://h?password=hunter2&user=a&sslmode=require#tls=true", "prefer, require or"),
        (
            "host=db user=a target_session_attrs=primary password=hunter2#max-lag=1s",
            "#role=primary",
        ),
        ("mysql://app:hunter2@db/shop?ssl-mode=require#tls=true", "prefer, require or"),
        ("rediss://h?ssl_check_hostname=false&password=hunter2", "ssl_check_hostname=false"),
        (
            "psql 'postgresql://app:hunter2@h/shop?target_session_attrs=standby' -c 'select 1'",
            "?target_session_attrs=standby",
        ),
    ],
)
def test_a_setting_that_the_scheme_reads_is_not_masked(text: str, words: str) -> None:
    """Its value is not a secret, and a mask would hide the same word in the correction."""
    message = " ".join(told(text))
    assert words in message
    assert "hunter2" not in message


def test_the_advice_for_a_repeated_option_keeps_both_checks() -> None:
    """Removing one of two tables would drop a check."""
    (message,) = told("postgresql://a@h/d#table=a#table=b")
    assert message.endswith("or write two targets to check both")
    (message,) = told("postgresql://a@h/d#name=a#name=b")
    assert message.endswith("keep one of them")


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("jdbc:postgresql://db/shop#role=primary", "add #user=NAME#password-env=VARIABLE"),
        ("jdbc:mysql://db/shop#role=primary", "add #user=NAME#password-env=VARIABLE"),
        ("host=db dbname=shop#role=primary", "add #user=NAME#password-env=VARIABLE"),
        ("jdbc:postgresql://db/shop#table=orders", "add #user=NAME#password-env=VARIABLE"),
        ("jdbc:mysql://db/shop#table=orders", "add #user=NAME#password-env=VARIABLE"),
        ("jdbc:postgresql://db/shop#username=app", "write #user=app"),
    ],
)
def test_advice_for_a_drivers_url_keeps_its_database(text: str, advice: str) -> None:
    """Without a login, the translation lacks the database. A correction must not repeat it."""
    with pytest.raises(OperatorError) as caught:
        parse(text)
    assert {mistake.right for mistake in caught.value.mistakes} == {advice}


@pytest.mark.parametrize("kind", ["not", "any"])
def test_a_comma_that_cuts_off_a_required_path(kind: str) -> None:
    """The advice names `%2C` even if the member is not valid without the rest."""
    messages = told(f"{kind}(redis+sentinel://a:1,b:2/main)")
    assert messages[-1].endswith("for the URL write %2C")
    assert "http://" not in "".join(messages)
    parse(f"{kind}(redis+sentinel://a:1%2Cb:2/main)")


@pytest.mark.parametrize("option", ["password-env:", "password_env:", "password_env="])
def test_a_misspelled_option_for_a_variable_shows_only_a_name(option: str) -> None:
    """The value may be the password itself, unless it looks like the name of a variable."""
    for value, shown in (("Zq1abcdef", "NAME"), ("zq1", "NAME"), ("DB_PASSWORD", "DB_PASSWORD")):
        with pytest.raises(OperatorError) as caught:
            parse(f"postgresql://app@db#{option}{value}")
        assert f"#password-env={shown}" in str(caught.value)
        assert "zq1" not in str(caught.value).lower()
