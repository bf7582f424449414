"""Secrets in text from outside are masked in every spelling, and no mask gives a secret away."""

import base64
import hashlib
import html
import html.entities
import json
import re
import threading
import time
import urllib.parse

import pytest
from hypothesis import given
from hypothesis import strategies as st

from service_precheck.core.secrets import Secrets, forget_secrets, keep_secret, printable
from service_precheck.engine.plan import LeafPlan, Value
from service_precheck.engine.session import ProbeSession
from service_precheck.net.attempt import Shared
from service_precheck.reading import parse
from service_precheck.targets.target import Target

SECRETS = ["p@ss w/rd", 'qu"ote\\back', "Zq7<&>'it", "grüße-an-alle", "100%+/=sure", "plain42"]


def spellings(secret: str) -> list[str]:
    """Return a secret as different servers repeat it."""
    quoted = urllib.parse.quote(secret, safe="")
    return [
        secret,
        quoted,
        re.sub("%..", lambda code: code[0].lower(), quoted),
        urllib.parse.quote_plus(secret),
        urllib.parse.quote(secret, safe="!*'()"),
        json.dumps(secret)[1:-1],
        json.dumps(secret, ensure_ascii=False)[1:-1],
        json.dumps(secret)[1:-1].replace("/", "\\/"),
        html.escape(secret).replace("&#x27;", "&#39;"),
        base64.b64encode(secret.encode()).decode().rstrip("="),
        base64.urlsafe_b64encode(secret.encode()).decode().rstrip("="),
        secret.encode().hex(),
        secret.encode().hex().upper(),
        "\0".join(secret),
        secret.encode().decode("latin-1"),
    ]


@pytest.mark.parametrize("secret", SECRETS)
def test_every_spelling(secret: str) -> None:
    """A secret is masked in every encoding that servers use."""
    with Secrets((secret,)):
        for repeated in spellings(secret):
            assert printable(f"denied: {repeated}, sorry") == "denied: ***, sorry", repeated


def escapes_of(character: str) -> list[str]:
    """Return the ways in which JSON, a URL or HTML can spell a character."""
    percent = "%" + character.encode().hex("%")
    units = "\\u" + character.encode("utf-16-be").hex(" ", 2).replace(" ", "\\u")
    code = ord(character)
    name = html.entities.codepoint2name.get(code) if code < 256 else None
    return [
        *(percent, percent.upper(), units, units.upper().replace("U", "u")),
        *(f"&#{code};", f"&#{code:03};", f"&#x{code:X};", f"&{name};" if name else character),
        *(character, json.dumps(character)[1:-1], urllib.parse.quote_plus(character)),
    ]


@given(st.text("kZ7 +/=<>'\"üß€😀", min_size=3, max_size=20), st.data())
def test_any_mix_of_escapes(rest: str, data: st.DataObject) -> None:
    """A secret is masked whichever of its characters a server escapes, and however it does so."""
    secret = f"Q{rest}"
    repeated = "".join(data.draw(st.sampled_from(escapes_of(c))) for c in secret)
    with Secrets((secret,)):
        assert printable(f"a%20b &lt; ({repeated}) \\n") == "a%20b &lt; (***) \\n"


@pytest.mark.parametrize(
    ("secret", "repeated"),
    [
        ("Tr0ub&dor3", r"Tr0ub\u0026dor3"),
        ("Tr0ub&dor3", r"Tr0ub\\u0026dor3"),
        ("Tr0ub&dor3", r"Tr0ub\u0026amp;dor3"),
        ("Tr0ub&dor3", "Tr0ub%2526dor3"),
        ("aB3d/Xy9+Qz1/k2=", "aB3d/Xy9%2BQz1/k2%3D"),
        ("aB3d/Xy9+Qz1/k2=", "aB3d&sol;Xy9&plus;Qz1&sol;k2&equals;"),
        ("k%41&lt;\\", r"k%41\u0026lt;\\"),
        ("k%41/z", "k%41%2Fz"),
        ("k>>>z~~~k", r"az4\u002BPnp\u002Bfn5r"),
    ],
)
def test_escapes_in_escapes(secret: str, repeated: str) -> None:
    """A secret is masked behind several encoders, and if it contains something that looks like an
    escape."""
    with Secrets((secret,)):
        assert printable(f'{{"key":"{repeated}"}}') == '{"key":"***"}'


@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_line_breaks_as_spaces(end: str) -> None:
    """A secret of several lines is masked if the server repeats it in one line, as Redis does."""
    with Secrets((f"Zq7xKv{end}W9Tr0ub{end}",)):
        repeated = f"Zq7xKv{' ' * len(end)}W9Tr0ub"
        assert printable(f"args beginning with: '{repeated}'") == "args beginning with: '***'"


def test_a_cut_inside_an_escape() -> None:
    """The start of a secret is masked if the server has cut the text in the middle of an escape."""
    with Secrets(("p@ss w/rd",)):
        assert printable("denied: p%40ss%2...") == "denied: ***%2..."


@pytest.mark.slow
def test_many_escapes_and_secrets() -> None:
    """The time that masking takes grows only in proportion to the length of the text."""

    def duration(count: int) -> float:
        began = time.process_time()
        printable(r"Tr0ub\u0026dor3 %2525 &amp;amp; \\\\ &#x %ff " * count)
        return time.process_time() - began

    with Secrets(("Tr0ub&dor3",)):
        assert duration(2000) < 30 * duration(200)


@pytest.mark.parametrize("before", ["", "a", "me:", "user:"])
@pytest.mark.parametrize("after", ["", "\n", ":x"])
def test_inside_base64(before: str, after: str) -> None:
    """A secret is masked in the base64 of a longer text, such as a login."""
    with Secrets(("Zq7-Canary-9xKw",)):
        encoded = base64.b64encode(f"{before}Zq7-Canary-9xKw{after}".encode()).decode()
        assert re.fullmatch(r"it is \*\*\*=*", printable(f"it is {encoded}"))


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("args beginning with: 'Zq7-Ca', and", "args beginning with: '***', and"),
        ("sorry, Zq7-Can", "sorry, ***"),
        ("sorry, Zq7-Can...", "sorry, ***..."),
        ("...-9xKw is wrong", "...*** is wrong"),
        ("-9xKw is wrong", "*** is wrong"),
        ("the key Zq7-Canary- is wrong", "the key *** is wrong"),
        ("xxxxZq7-Canary-9xKwxxxx", "***"),
    ],
)
def test_a_part_of_a_secret(text: str, shown: str) -> None:
    """If a server shortens the text that it repeats, the rest of the secret is masked, too."""
    with Secrets(("Zq7-Canary-9xKw",)):
        assert printable(text) == shown


@pytest.mark.parametrize(
    ("login", "text"),
    [
        ("postgres:postgres", 'FATAL 28P01: password authentication failed for user "postgres"'),
        ("root:root", "Access denied for user 'root'@'10.0.0.7' (using password: YES)"),
        ("app:password", "Access denied for user 'app'@'10.0.0.7' (using password: YES)"),
        ("app:pass", "WRONGPASS invalid username-password pair or user is disabled."),
        ("app:shop", 'database "shop" does not exist'),
        ("root:mysql", "error 1524: Plugin 'mysql_native_password' is not loaded"),
        ("root:localhost", "Access denied for user 'root'@'localhost' (using password: YES)"),
        ("app:starting-lineup", "the database system is starting up"),
        ("app:application-7", "the application failed"),
    ],
)
def test_a_mask_never_reveals_a_common_password(login: str, text: str) -> None:
    """Everybody knows the usual messages of servers.

    So a word in them stays, even if it is the password.
    """
    target = parse(f"postgresql://{login}@db/shop")
    assert isinstance(target, Target)
    with ProbeSession(LeafPlan(target, Value.READY), Shared(), lambda: False, print).secrets:
        assert printable(text) == text


def test_the_name_shows_all_but_the_password() -> None:
    """Only the password is masked in a target, even if other parts of the target are equal to
    it."""
    target = parse("postgresql://postgres:postgres@postgres/postgres")
    masked = "postgresql://postgres:***@postgres:5432/postgres"
    assert (str(target), repr(target)) == (masked, f"Target('{masked}')")


def test_only_the_own_secrets() -> None:
    """Each thread searches only for the secrets of its own target."""
    seen = []

    def other() -> None:
        with Secrets(("other-secret",)):
            seen.append(printable("own-secret, other-secret"))

    with Secrets(("own-secret",)):
        keep_secret("token-1")
        thread = threading.Thread(target=other)
        thread.start()
        thread.join()
        seen.append(printable("own-secret, other-secret, token-1"))
    keep_secret("token-2")
    seen.append(printable("own-secret, token-2"))
    assert seen == [
        "own-secret, ***",
        "***, other-secret, ***",
        "own-secret, token-2",
    ]


def test_replaced_secrets_are_masked_for_a_while() -> None:
    """After a password was replaced, a server may still repeat the old one.

    Memory does not grow, because the oldest secrets are forgotten.
    """
    sessions = [hashlib.md5(bytes([number])).hexdigest() for number in range(100)]
    with Secrets(("Zq7-given",)) as secrets:
        for session in sessions:
            forget_secrets()
            keep_secret("old-4xPk")
            keep_secret(session)
        forget_secrets()
        keep_secret("9wTn-new")
        assert printable(f"Zq7-given old-4xPk 9wTn-new {sessions[-1]}") == "*** *** *** ***"
        assert printable(sessions[0]) == sessions[0]
        assert len(secrets.values) < 12
        for number in range(4):
            keep_secret(f"{number}" * 4000)
        forget_secrets()
        assert list(secrets.values) == ["Zq7-given", "3" * 4000]


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("##vso[task.setvariable variable=x]y", r"\x23\x23vso[task.setvariable variable=x]y"),
        ("no ##[error] ###[x]", r"no \x23\x23[error] \x23\x23#[x]"),
        ("##teamcity[buildStop]", r"\x23\x23teamcity[buildStop]"),
        ("::set-output name=x::y", r"\x3a:set-output name=x::y"),
        ("so ::error::no", r"so \x3a:error::no"),
        ("\x1b[0Ksection_start:1:a\r\x1b[0K", r"\x1b[0Ksection_start:1:a\x0d\x1b[0K"),
        ("\x1b]1338;url=x\x07 \x9b1m \u202egnp", r"\x1b]1338;url=x\x07 \x9b1m \u202egnp"),
        ("std::io::Error at ::1", "std::io::Error at ::1"),
    ],
)
def test_commands_for_terminals_and_ci_systems(text: str, shown: str) -> None:
    """Text from outside cannot run a command of a terminal or a CI system."""
    assert printable(text) == shown
    assert printable(shown) == shown


@pytest.mark.parametrize("escapes", [r"\xc2\xa7", r"\302\247"])
def test_byte_escapes_do_not_hide_a_secret(escapes: str) -> None:
    """Python and shells write the bytes of a character that is not ASCII as escapes."""
    with Secrets():
        keep_secret("Zq7x§Kw9vTr4mLp2s")
        assert printable(f"got 'Zq7x{escapes}Kw9vTr4mLp2s'") == "got '***'"


def test_a_trimmed_secret() -> None:
    """A program may repeat a secret without the white space around it."""
    with Secrets():
        keep_secret("  Zq7@Xw9\n")
        keep_secret("    ")
        assert printable("bad Zq7@Xw9 here") == "bad *** here"


def test_a_secret_in_lower_or_upper_case() -> None:
    """The gate itself converts the host of a redirect to lower case."""
    with Secrets(("Zq7Xk9wLm42Tt",)):
        assert printable("no such name: zq7xk9wlm42tt.localhost") == "no such name: ***.localhost"
        assert printable("unknown: ZQ7XK9WLM42TT") == "unknown: ***"


@pytest.mark.parametrize("padding", ["", "=", "=="])
def test_a_token_as_the_whole_query(padding: str) -> None:
    """The padding of base64 does not turn a token into the name of a parameter."""
    target = parse(f"http://api/?Zq7Xk9wLm42Tt{padding}")
    assert isinstance(target, Target)
    assert str(target).endswith("/?***")
    with Secrets(target.secrets):
        assert "Zq7" not in printable(f"not found: /?Zq7Xk9wLm42Tt{padding}")
