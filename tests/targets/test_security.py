"""Tests for the options for TLS and logins, which many schemes share."""

import contextlib

import pytest

from harness.errors import reports
from harness.facts import facts_of, path_of
from harness.sockets import Server, hang
from service_precheck.core.errors import InvalidInput, UsageError
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.probing import connections
from service_precheck.reading import parse
from service_precheck.system import clock
from service_precheck.targets import schemes
from service_precheck.targets.option import AnyOption, Option
from service_precheck.targets.options import security
from service_precheck.targets.target import Form, Scheme, Target
from service_precheck.targets.values import TEXT


def probe(_: Target, __: object) -> Verdict:
    return ready("it is there")


def check(target: Target) -> tuple[InvalidInput, ...]:
    return (*security.check_credentials(target), *security.check_tls_choice(target))


def scheme(
    name: str,
    tls: AnyOption,
    rows: tuple[AnyOption, ...] = security.TLS_OPTIONS,
    login: tuple[AnyOption, ...] = security.CREDENTIAL_OPTIONS,
) -> Scheme:
    return Scheme(
        *(name, Form.URL, probe),
        proves="it is there",
        not_proves="more",
        example=f"{name}://a",
        options=(*login, security.ON_AUTH_REFUSED, tls, *rows),
        port=1,
        check=check,
    )


@pytest.fixture(autouse=True)
def _two_schemes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Add four schemes: `flag://` with the option for TLS, `start://` with the one for STARTTLS,
    `store://` with another meaning of `key`, and `search://` without users."""
    rows = (Option("key", TEXT, "what is stored"), *security.TLS_OPTIONS_BESIDE_KEY)
    known = {
        "flag": scheme("flag", security.TLS),
        "start": scheme("start", security.STARTTLS),
        "store": scheme("store", security.TLS, rows),
        "search": scheme("search", security.TLS, login=security.PASSWORD_OPTIONS),
    }
    load = schemes.load
    monkeypatch.setattr(schemes, "load", lambda name: known.get(name) or load(name))


@pytest.mark.parametrize(
    ("text", "wants"),
    [
        ("flag://a", False),
        ("flag://a#tls", True),
        ("flag://a#tls=false", False),
        ("flag://a#ca=/ca.pem", True),
        ("flag://a#insecure", True),
        ("flag://a#insecure=false", False),
        ("start://a", False),
        ("start://a#tls=prefer", False),
        ("start://a#tls=require", True),
        ("start://a#server-name=b", True),
        ("flag://a#cert=/c.pem#key=/k.pem", True),
        ("store://a#key=/config/app", False),
        ("store://a#cert=/c.pem#cert-key=/k.pem", True),
    ],
)
def test_a_tls_option_implies_tls(text: str, wants: bool) -> None:
    """Any option about TLS turns TLS on, even without `#tls`."""
    target = parse(text)
    assert isinstance(target, Target)
    assert security.wants_tls(target) is wants


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("flag://a#tls=false#ca=/ca.pem", "#tls= turns TLS off, but another TLS option needs it"),
        ("start://a#tls=off#cert=/c.pem", "#tls= turns TLS off, but another TLS option needs it"),
        (
            "start://a#tls=prefer#min-days=3",
            "#tls=prefer does not check the certificate, but another TLS option does",
        ),
        ("flag://a#key=/k.pem", "#key= needs a certificate"),
        ("store://a#cert-key=/k.pem", "#cert-key= needs a certificate"),
        ("flag://u@a#user=v", "before the host and in #user=; keep one of them"),
        ("flag://u:p@a#password-env=P", "more than one password"),
        ("flag://a#password-file=/p", "#password-file= needs a user; add #user=NAME"),
        ("flag://:p@a", "the password needs a user"),
        ("mysql://:secret@a", "the password needs a user"),
        ("kafka://:secret@a", "the password needs a user"),
        ("mongodb://:secret@a", "the password needs a user"),
        ("search://u:p@a", "has no users; write only :PASSWORD@ before the host"),
        ("search://u@a", "has no users; write only :PASSWORD@ before the host"),
        ("search://:p@a#password-env=P", "more than one password"),
        ("search://:a%0Ab@a", "the password contains a line break"),
        ("flag://u%07@a", "the user contains a character that is not printable; remove it"),
        ("flag://u:a%C2%A0b@a", "not printable; pass it with #password-env=NAME"),
    ],
)
def test_errors(text: str, message: str) -> None:
    """Options that contradict each other are an error, and so is a password without a user."""
    with pytest.raises(UsageError) as caught:
        parse(text)
    assert reports(caught.value, message)


@pytest.mark.parametrize("text", ["a", ":p@a", "a#password-file=/p"])
def test_a_service_without_users(text: str) -> None:
    """If a scheme has no option `user`, a password needs no user."""
    parse(f"search://{text}")


NEEDS_LOGIN = [(name, asked) for name in schemes.BUILT_IN for asked in facts_of(name).needs_login]


@pytest.mark.parametrize(("name", "asked"), NEEDS_LOGIN)
def test_what_needs_a_login(name: str, asked: str) -> None:
    """The gate can check some parts of a target, like a queue, only after a login.

    If the target has such a part but no user, that is an error. All schemes have the same message
    for it.
    """
    with pytest.raises(UsageError) as caught:
        parse(f"{name}://a{asked}")
    said = "".join(asked.partition("=")[:2])
    assert [error.problem for error in caught.value.errors] == [f"{said} needs a user"]
    parse(f"{name}://me:pw@a{asked}")
    # Without these parts, the gate can probe the service without a login.
    parse(f"{name}://a")


URLS = [
    name for name in schemes.BUILT_IN if getattr(schemes.load(name), "form", "") in ("url", "hosts")
]


def accepted(name: str, tail: str) -> list[Target]:
    """Return the targets that end with `tail` and have no error.

    Try them with and without a login.
    """
    targets = []
    for login in ("", ":pw@", "me:pw@"):
        with contextlib.suppress(UsageError):
            target = parse(f"{name}://{login}a:1{tail}")
            assert isinstance(target, Target)
            targets.append(target)
    return targets


@pytest.mark.parametrize("name", URLS)
def test_an_unused_path_is_an_error(name: str) -> None:
    """A scheme accepts a path only if its probe uses it.

    Otherwise, the gate would prove less than it seems.
    """
    has_path = any(accepted(name, path) for path in ("/shop", "/1"))
    assert has_path == facts_of(name).uses_path, (
        "reject the path in the scheme's `check`, or set `uses_path` in facts.py if the probe uses "
        "it"
    )


@pytest.mark.parametrize("name", URLS)
def test_an_unused_login_is_an_error(name: str) -> None:
    """A scheme accepts a password only if it can log in. Otherwise, a wrong password would pass."""
    for target in accepted(name, ""):
        assert target.scheme.option("password-file") or not target.password, (
            "reject the login in the scheme's `check`, or add the options for a login if the probe "
            "uses it"
        )


@pytest.mark.parametrize("name", [name for name in URLS if name not in ("http", "https")])
def test_an_unknown_parameter_is_reported(name: str) -> None:
    """An unknown parameter in the query is an error, or the log has a note.

    Only a web page may have any.
    """
    for target in accepted(name, "?unknown=1"):
        assert "?unknown=" in "".join(target.notes), "reject the query in the scheme's `check`"


def test_a_certificate_is_a_login() -> None:
    """A client certificate is enough for a login to RabbitMQ, which takes the user's name from
    it."""
    parse("amqps://a/shop#queue=new#mechanism=external#cert=/c.pem")


@pytest.mark.parametrize("name", schemes.BUILT_IN)
@pytest.mark.parametrize("text", ["me@{}", "me:@{}", "{}#user=me"])
def test_a_user_without_a_password(name: str, text: str) -> None:
    """If every login of a scheme needs a password, a user without one is an error.

    The message is the same in all schemes.
    """
    scheme = schemes.load(name)
    assert scheme is not None
    if scheme.option("user") is None:
        return
    text = text.format(("a" if scheme.port else "a:1") + path_of(name))
    # In NATS, a user before the host is a token. The others then skip the login.
    only_in_url = name in ("nats", "mongodb", "amqp", "amqps")
    is_valid = "#user=" not in text if only_in_url else facts_of(name).user_alone
    if is_valid:
        parse(f"{name}://{text}")
        return
    with pytest.raises(UsageError) as caught:
        parse(f"{name}://{text}")
    assert [f"{error.problem}; {error.correction}" for error in caught.value.errors] == [
        str(security.USER_ALONE)
    ], (
        "the missing password must be the only error here; call `check_credentials` in "
        "the scheme's `check`, and report other errors in credentials only if they have a password"
    )


def test_a_login_without_a_password() -> None:
    """If the login uses a certificate, no message asks for a password."""
    with pytest.raises(UsageError) as caught:
        parse("amqps://me@a#mechanism=external#cert=/c.pem")
    assert len(caught.value.errors) == 1
    assert "needs a password" not in str(caught.value)


@pytest.mark.parametrize("name", ["rediss", "etcd"])
def test_a_file_as_a_key_in_the_data(name: str) -> None:
    """In some schemes, the option `key` names a key in the stored data.

    If its value looks like the file with the certificate's key, the message suggests the option
    `cert-key`.
    """
    with pytest.raises(UsageError, match="write #cert-key= instead of #key="):
        parse(f"{name}://a#cert=/tls/tls.crt#key=/tls/tls.key")
    parse(f"{name}://a#cert=/tls/both.pem#key=/config/app")
    parse(f"{name}://a#cert=/tls/tls.crt#cert-key=/tls/tls.key#key=/certs/a.pem")


def test_the_option_for_the_certificates_key() -> None:
    """The option for the certificate's key is `key`.

    In schemes where `key` means something else, the option is `cert-key`.
    """
    target = parse("store://a#key=/config/app#cert=/c.pem#cert-key=/k.pem")
    assert isinstance(target, Target)
    assert connections.tls_settings(target).key == "/k.pem"
    target = parse("flag://a#cert=/c.pem#key=/k.pem")
    assert isinstance(target, Target)
    assert connections.tls_settings(target).key == "/k.pem"


def test_connecting_to_another_host() -> None:
    """A probe can connect to a host and port that differ from those in the target."""
    target = parse("dns://db.shop")
    assert isinstance(target, Target)
    with Server(hang) as server:
        attempt = Attempt(clock.monotonic() + 5.0, Shared())
        with connections.connect(target, attempt, "127.0.0.1", server.port) as connection:
            assert connection.peer == server.address


@pytest.mark.parametrize("tls", [security.STARTTLS, security.TLS], ids=["starttls", "flag"])
def test_the_tls_variant_of_a_scheme_that_has_tls_options(tls: AnyOption) -> None:
    """The variant always uses TLS, so it has no `#tls`. It has each other option once."""
    secure = scheme("mail", tls).over_tls("mails", "mails://a", security.TLS_OPTIONS)
    expected = (*security.CREDENTIAL_OPTIONS, security.ON_AUTH_REFUSED, *security.TLS_OPTIONS)
    assert secure.options == expected
    assert secure.proves.startswith("the server has a trusted TLS certificate; ")


def forgetful(*options: AnyOption) -> Scheme:
    """Return a scheme that has these options, but no `check`."""
    return Scheme(
        *("own", Form.URL, probe),
        proves="it is there",
        not_proves="more",
        example="own://a",
        options=options,
    )


TLS_ERRORS = {
    "#server-name=.a": "#server-name= is neither a name nor an address",
    "#insecure#ca=/ca.pem": "#insecure accepts any certificate",
}


@pytest.mark.parametrize(
    ("own", "tail", "message"),
    [
        *(
            (forgetful().over_tls("own", "own://a", security.TLS_OPTIONS), *pair)
            for pair in TLS_ERRORS.items()
        ),
        (forgetful(*security.TLS_OPTIONS_BESIDE_KEY), "#cert-key=/k.pem", "needs a certificate"),
        (forgetful(security.TLS, *security.TLS_OPTIONS), "#tls=false#ca=/ca.pem", "turns TLS off"),
        (
            forgetful(*security.CREDENTIAL_OPTIONS),
            "#password-file=/p#password-env=P",
            "more than one password",
        ),
        (scheme("own", security.TLS), "#key=/k.pem", "needs a certificate"),
    ],
)
def test_shared_options_bring_their_checks(
    own: Scheme, tail: str, message: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A scheme cannot forget the checks of the shared options.

    If it calls them, too, an error appears once.
    """
    monkeypatch.setattr(schemes, "load", {"own": own}.get)
    with pytest.raises(UsageError) as caught:
        parse(f"own://a:1{tail}")
    assert len(caught.value.errors) == 1
    assert reports(caught.value, message)


def test_a_part_of_a_shared_table(monkeypatch: pytest.MonkeyPatch) -> None:
    """A scheme with a driver may take only the shared options that the driver supports."""
    own = forgetful(security.TLS_OPTIONS[0], security.PASSWORD_OPTIONS[0])
    monkeypatch.setattr(schemes, "load", {"own": own}.get)
    parse("own://a:1#ca=/ca.pem#password-file=/p")


@pytest.mark.parametrize(
    "name",
    [name for name in schemes.BUILT_IN if (error := schemes.load(name)) and error.option("ca")],
)
@pytest.mark.parametrize(("tail", "message"), TLS_ERRORS.items())
def test_every_scheme_checks_its_tls_options(name: str, tail: str, message: str) -> None:
    """Every scheme with `#ca` rejects TLS options that cannot work."""
    with pytest.raises(UsageError) as caught:
        parse(f"{name}://a:1{tail}")
    assert reports(caught.value, message)
