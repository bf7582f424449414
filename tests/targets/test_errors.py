"""Messages about invalid targets. They give the place and the expected form, but no secret."""

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.reading import parse, parse_all
from service_precheck.targets import schemes
from service_precheck.targets.masking import mask


def messages_about(*texts: str) -> list[str]:
    with pytest.raises(UsageError) as caught:
        parse_all([(text, "") for text in texts])
    return [str(error) for error in caught.value.errors]


def test_the_wording() -> None:
    """A message contains the problem, the place, the harmless start of the text, and advice."""
    with pytest.raises(UsageError) as caught:
        parse_all([("mysql://app:hidden@db#galeria", "argument 2")])
    assert str(caught.value) == (
        "mysql:// has no option #galeria (argument 2: 'mysql://***'); did you mean #galera?"
    )


def test_an_error_after_a_password_names_its_option() -> None:
    """The number of a character would not help, because the message masks the text."""
    (message,) = messages_about("mysql://app:hidden@db#timeout=soon")
    assert message.startswith("'soon' is not a duration (#timeout: 'mysql://***')")


@pytest.mark.parametrize(
    "marked",
    [
        "redis://app:x@cache^:x",
        "a#min=1^#min=1",
        "any(a, ^htp://b)",
        "any(a^:0, b:01)",
        "any(a, b)^)",
        "http://$(HOST)/^#status=x",
        "db:^$(PORT)",
        "jdbc:mysql://db/shop^#nosuch",
    ],
)
def test_the_position(marked: str) -> None:
    """The position, marked with ^ here, refers to the text as the user wrote it."""
    with pytest.raises(UsageError) as caught:
        parse_all([(marked.replace("^", ""), "")], {"HOST": "a-long-name"})
    assert caught.value.errors[0].position == marked.index("^") + 1


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("./deploy/app.yaml", "./deploy/app.yaml"),
        ("any(http://[::1]:80/x, $(HOST):$(PORT))", "any(http://[::1]:80/x, $(HOST):$(PORT))"),
        ("http://api/x?token=a", "http://api/x?***"),
        ("redis://app:12#34@cache", "redis://***"),
        ("redis://app:123456", "redis://***"),
        ("redis://app:$(A)b", "redis://***"),
        ("vault login a", "vault ***"),
        ("-psecret", "***"),
        ("password=a", "***"),
    ],
)
def test_only_harmless_text_is_repeated(text: str, shown: str) -> None:
    """Messages show names, paths and ports, but no login, parameter, option or argument."""
    assert mask(text) == shown


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("auto#logn", "auto#logn"),
        ("auto#ignore=db:5432#timeout=soon", "auto#ignore=db:5432#timeout=soon"),
        ("env(URL)#role=env(ROLE)#password-env=PW", "env(URL)#role=env(ROLE)#password-env=PW"),
        ("auto#nosuch=tulip", "auto#nosuch=***"),
        ("auto#tulip7", "auto#***"),
        ("auto#ignore=redis://app:12#tulip@cache", "auto#ignore=***"),
        ("env(URL)#password=a#tulip", "env(URL)#password=***"),
        ("env(URL)#password=a#timeout=tulip", "env(URL)#password=***"),
        ("env(URL)#sentinel-password=a#tulip", "env(URL)#sentinel-password=***"),
        ("env(URL)#password#tulip", "env(URL)#***"),
        ("env(URL)#password-env=tulip", "env(URL)#password-env=***"),
        ("env(URL)#password-file=tulip", "env(URL)#password-file=***"),
        ("env(URL)#user=app:tulip", "env(URL)#user=***"),
    ],
)
def test_auto_and_a_variable_appear_as_typed(text: str, shown: str) -> None:
    """Only a value that may be secret is masked, together with all that follows it."""
    for message in messages_about(text):
        assert f"'{shown}')" in message
        assert "tulip" not in message


def test_a_scheme_does_not_quote_a_secret_variable() -> None:
    """The scheme's own message about a path masks the password from a variable."""
    with pytest.raises(UsageError) as caught:
        parse_all([("kube://job/$(URL)", "")], {"URL": "redis://app:hunter2@cache"})
    assert "hunter2" not in str(caught.value)


@pytest.mark.parametrize("name", schemes.BUILT_IN)
def test_an_option_that_cannot_be_read_is_one_error(name: str) -> None:
    """If an option's value is invalid, the error does not also claim that the option is missing."""
    scheme = schemes.load(name)
    assert scheme is not None
    bare = scheme.example.partition("#")[0]
    try:
        parse(bare)
        without = []
    except UsageError as error:
        without = [found.problem for found in error.errors]
    for option in scheme.options:
        with pytest.raises(UsageError) as caught:
            parse(f"{bare}#{option.name}=%FF")
        first, *others = (found.problem for found in caught.value.errors)
        assert first == "the percent-encoded text is not UTF-8"
        assert set(others) <= set(without)


def test_a_variable_that_is_not_set() -> None:
    """Before the gate probes a target, the environment variables in its options must be set.

    A missing variable is an error.
    """
    with pytest.raises(UsageError) as caught:
        parse_all([("mysql://start@h#password-env=NOPE", "")], {})
    assert "the environment variable NOPE is not set" in str(caught.value)
    assert "set it before the gate starts" in str(caught.value)
    assert str(caught.value).endswith(", or remove the option if the user has no password")
    with pytest.raises(UsageError) as caught:
        parse_all([("mysql://start@h#password-env=EMPTY", "")], {"EMPTY": ""})
    assert str(caught.value).endswith(
        "to allow an empty password, write USER:env(EMPTY)@HOST instead"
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
        ("mqtt://user:hunter2@a,b", "hunter2"),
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
    assert all(secret not in message for message in messages_about(text))


@pytest.mark.parametrize(
    ("text", "omitted"),
    [
        ("ldap://app:hidden@dir/dc=shop", "credentials, or the object in the path"),
        ("ldaps://dir", "the protocol inside TLS"),
        ("bolt://hidden@a:7687,b:7687", "the port that clients use"),
        ("smtp+tls://app:hidden@mail:587", "TLS, credentials"),
        ("jdbc:redshift://db;databaseName=shop;password=hidden", "credentials or a database"),
        ("stomp://app:hidden@queue:61613/orders", "credentials"),
        ("wss://api/chat", "the WebSocket handshake"),
    ],
)
def test_a_suggestion_names_what_it_leaves_out(text: str, omitted: str) -> None:
    """If the suggested target checks less than the input, the message names the difference."""
    (message,) = messages_about(text)
    assert omitted in message.partition("(this does not check ")[2]
    assert "hidden" not in message


def test_a_password_in_the_names_of_schemes() -> None:
    """A mask in a list that is always the same would reveal the password."""
    (message,) = messages_about("nosuch://postgres:postgres@db/x")
    assert "mysql, postgresql, redis" in message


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
    assert "s3cretpw" not in str(messages_about(text))


@pytest.mark.parametrize("text", ["udp://h:1", "sctp://h:1", "h:1/udp"])
def test_ports_without_tcp(text: str) -> None:
    """The message does not suggest `h:1`, which checks TCP."""
    (message,) = messages_about(text)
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
    """A password that only a shell replaces is an error, also in the URL of a driver."""
    (message,) = messages_about(url.format(password))
    assert "shell" in message
    assert "env(PW)" in message or "env(NAME)" in message


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("any(http://a/?checks=db,hidden, b:1)", "inside the URL, write %2C"),
        ("any(exec:///bin/false#arg=--hosts=db,localhost, b:1)", "inside the option, write %2C"),
        ("any(exec:///bin/false#arg=--peers=http://a,http://b)", "inside the option, write %2C"),
        ("any(http://a/#header=X: Zq7Xk9,hidden, b:1)", "inside the option, write %2C"),
        ("any(redis://a:1,localhost, b:1)", "inside the URL, write %2C"),
        ("any(file:///data/a,localhost)", "inside the URL, write %2C"),
        ("unix:///run/redis.sock?db=1", "%3F"),
        ("mysql://a@db/shop;password=hidden", "use #password-file=PATH"),
        ("quorum(mysql://a:hidden@db,mysql://a:hidden@db, b:1)", "member 2 twice"),
    ],
)
def test_a_separator_with_two_meanings(text: str, right: str) -> None:
    """The gate does not guess what a comma or a semicolon means, because a wrong guess could open
    it."""
    (message,) = messages_about(text)
    assert right in message
    assert "hidden" not in message


@pytest.mark.parametrize("line", ["password: S3CRETPW", '- "apiKey": "S3CRETPW x"'])
def test_a_secret_in_a_line_of_yaml_is_masked(line: str) -> None:
    """Somebody may pass a YAML file to --from by error."""
    assert "S3CRETPW" not in "".join(messages_about(line))


@pytest.mark.parametrize("text", ["not(a:1#successes=5)", "not(any(a:1, b:1#successes=2))"])
def test_successes_in_not_is_an_error(text: str) -> None:
    """The gate would ignore the option, and open after the first proof."""
    (message,) = messages_about(text)
    assert message.endswith("remove #successes")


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
    """The output shows paths and hosts, so a password in them is an error, after any separator."""
    assert "hidden" not in "".join(messages_about(text.format(mark)))


def test_a_login_that_looks_like_a_parameter() -> None:
    """No part of the password appears, although it contains `password=`."""
    (message,) = messages_about("redis://app:my-password=x@cache:99999")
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
    assert "Hidden" not in "".join(messages_about(text.format(secret)))


def test_a_valid_target_shows_only_the_name_of_a_variable() -> None:
    """Tools that probe nothing do not check that the variable is set, and print the target."""
    assert str(parse("redis://cache#password-env=Hidden9")).endswith("#password-env=***")
    assert str(parse("redis://cache#password-env=DB_PW")).endswith("#password-env=DB_PW")


def test_the_advice_for_a_repeated_option_keeps_both_checks() -> None:
    """Removing one of two queries would drop a check."""
    (message,) = messages_about("postgresql://a@h/d#query=TABLE a#query=TABLE b")
    assert message.endswith("or write two targets to check both")
    (message,) = messages_about("postgresql://a@h/d#name=a#name=b")
    assert message.endswith("keep one of them")


@pytest.mark.parametrize("kind", ["not", "any"])
def test_a_comma_that_cuts_off_a_required_path(kind: str) -> None:
    """The advice names `%2C` even if the member is not valid without the rest."""
    messages = messages_about(f"{kind}(redis+sentinel://a:1,b:2/main)")
    assert messages[-1].endswith("inside the URL, write %2C")
    assert "http://" not in "".join(messages)
    parse(f"{kind}(redis+sentinel://a:1%2Cb:2/main)")


@pytest.mark.parametrize("option", ["password-env:", "password_env:", "password_env="])
def test_a_misspelled_option_for_a_variable_shows_only_a_name(option: str) -> None:
    """The value may be the password itself."""
    for value in ("Zq1abcdef", "zq1"):
        with pytest.raises(UsageError) as caught:
            parse(f"postgresql://app@db#{option}{value}")
        assert "#password-env=NAME" in str(caught.value)
        assert "zq1" not in str(caught.value).lower()
