"""The options for TLS and credentials that many schemes share.

Each protocol has its own way to send credentials.
"""

import base64
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress

from service_precheck.core.errors import ErrorKind, InvalidInput
from service_precheck.core.secrets import keep_secret
from service_precheck.targets.option import AnyOption, Option
from service_precheck.targets.query import enclosed
from service_precheck.targets.target import Target
from service_precheck.targets.values import (
    COUNT,
    FLAG,
    PATH,
    SECRET_PATH,
    TEXT,
    VARIABLE,
    ValueKind,
    choice,
)

# The values of these headers are not secret. A mask would remove their words from all messages.
HARMLESS_HEADERS = frozenset(
    ("accept", "accept-language", "cache-control", "content-type", "host", "range", "user-agent")
)
REGION_PATTERN = r"[a-z-]+-\d+"


def _has(target: Target, table: tuple[AnyOption, ...]) -> bool:
    """Return True if the scheme has the whole table. With only some rows, it checks them itself."""
    return all(target.scheme.option(row.name) is row for row in table)


def _check_tls_options(target: Target) -> Iterable[InvalidInput]:
    whole = _has(target, TLS_OPTIONS) or _has(target, TLS_OPTIONS_BESIDE_KEY)
    return check_tls_choice(target) if whole else ()


def _check_password_options(target: Target) -> Iterable[InvalidInput]:
    # Only the scheme knows whether it needs both a user and a password.
    whole = _has(target, PASSWORD_OPTIONS)
    return check_credentials(target, user_alone=True, password_alone=True) if whole else ()


CA = Option(
    "ca",
    PATH,
    "a file of CA certificates to trust instead of the system's",
    "",
    check=_check_tls_options,
)
SERVER_NAME = Option(
    "server-name",
    TEXT,
    "the name that the certificate must contain, instead of the host; also sent to the server "
    "(SNI)",
    "",
)
VERIFY_CA = Option("verify-ca", FLAG, "accept a certificate from #ca= for any name", False)
MIN_DAYS = Option("min-days", COUNT, "how many more days the certificate must remain valid")
ALPN = Option(
    "alpn", TEXT, "an application protocol to offer (ALPN); the server must choose one", many=True
)
CERT = Option("cert", PATH, "a file with the client certificate (PEM)", "")
KEY = Option(
    "key",
    PATH,
    "a file with the client certificate's key (PEM); not needed if the certificate's file "
    "contains it",
    "",
)
INSECURE = Option("insecure", FLAG, "accept any certificate", False)
TLS_OPTIONS = (CA, SERVER_NAME, VERIFY_CA, MIN_DAYS, ALPN, CERT, KEY, INSECURE)
CERT_KEY = KEY.replace(name="cert-key")
# The TLS options of schemes in which `key` means a key in the data.
TLS_OPTIONS_BESIDE_KEY = tuple(CERT_KEY if row is KEY else row for row in TLS_OPTIONS)
# The TLS option of protocols that have no separate scheme for TLS.
TLS = Option("tls", FLAG, "use TLS; every other TLS option implies this", False)
# The TLS option of protocols that start without TLS and switch to it if the server offers it.
STARTTLS = Option(
    "tls",
    choice("prefer", "require", "off"),
    "prefer: use TLS if the server offers it, without checking the certificate; "
    "require: use TLS and check the certificate (every other TLS option implies this); "
    "off: do not use TLS",
    "prefer",
)
# A probe with these two options calls `sslcert.following`.
SSLCERT = Option(
    "sslcert",
    PATH,
    "the file in a driver's sslcert, which may be missing; it is a client certificate if it has a "
    "key, and otherwise the server's authority",
    "",
)
SSLKEY = Option("sslkey", PATH, "a file with the key for #sslcert= (PEM)", "")
# A probe with this option calls `require_tls_version`.
MIN_TLS = Option(
    "min-tls", choice("1.2", "1.3"), "the oldest version to accept if the server uses TLS", "1.2"
)


def _check_aws_iam(target: Target) -> Iterator[InvalidInput]:
    if not target[AWS_IAM]:
        if target.has(AWS_REGION):
            yield InvalidInput("#aws-region= has no effect", "add #aws-iam")
    elif target.has(AWS_REGION) and not re.fullmatch(REGION_PATTERN, target[AWS_REGION]):
        yield InvalidInput("#aws-region= is not a region", "use a name like eu-central-1")
    else:
        problem = "#aws-iam logs in with a token, over verified TLS"
        conflicts = (INSECURE, VERIFY_CA, UNIX_SOCKET, *PASSWORD_OPTIONS, SESSION_TOKEN_ENV)
        for option in filter(target.is_set, conflicts):
            yield InvalidInput(problem, f"remove #{option.name}")
        if target.password:
            yield InvalidInput(problem, "remove the password")


AWS_IAM = Option("aws-iam", FLAG, "log in with AWS's credential chain", False, check=_check_aws_iam)
AWS_REGION = Option("aws-region", TEXT, "the region for #aws-iam, if the host's name lacks it", "")


def _read_user(text: str) -> str:
    # Some people write `user:password` as the value.
    keep_secret(text.partition(":")[2])
    return TEXT.read(text)


USER_NAME = ValueKind("TEXT", _read_user)
PASSWORD_FILE = Option(
    "password-file",
    SECRET_PATH,
    "a file that contains the password",
    "",
    check=_check_password_options,
)
PASSWORD_ENV = Option(
    "password-env", VARIABLE, "an environment variable that contains the password", ""
)
# The options of services that have a password, but no users.
PASSWORD_OPTIONS = (PASSWORD_FILE, PASSWORD_ENV)
USER = Option("user", USER_NAME, "the user to log in as", "")
CREDENTIAL_OPTIONS = (USER, *PASSWORD_OPTIONS)
TOKEN_FILE = Option("token-file", SECRET_PATH, "a file with a bearer token to log in with", "")
ON_AUTH_REFUSED = Option(
    "on-auth-refused",
    choice("wait", "fail"),
    "wait: keep retrying, with increasing delays; fail: stop at the first refused login, "
    "and never skip the login",
    "wait",
)
# The schemes with these options supply their own kinds of values.
MECHANISM = Option("mechanism", TEXT, "the login mechanism", "")
HEADER_FILE = Option("header-file", TEXT, "a header whose value is in a file", many=True)
METADATA_FILE = Option("metadata-file", TEXT, "metadata whose value is in a file", many=True)
UNIX_SOCKET = Option("unix-socket", PATH, "a Unix socket to connect to instead of the host", "")
SESSION_TOKEN_ENV = Option(
    "session-token-env",
    VARIABLE,
    "an environment variable that contains the session token of temporary keys",
    "",
)
# Ready verdicts contain this text if the target has no credentials.
NO_LOGIN = "no credentials given"
# Ends the ready verdict if a pooler or a proxy has refused the user that the gate has invented.
BEHIND_PROXY = f"the server behind it was not checked ({NO_LOGIN})"
# HTTP Basic logins and ZooKeeper logins end the user's name at the first colon.
COLON_IN_USER = InvalidInput(
    "the user contains a colon", "write only the name, and add #password-file=PATH"
)
# The options to add to a target that needs credentials.
LOGIN = "#user=NAME#password-env=VARIABLE"
# This text describes an error in a target. It is also the hint if a server requires a password.
USER_ALONE = InvalidInput(
    "the user needs a password", "add #password-file=PATH or #password-env=NAME"
)


def check_credentials(
    target: Target, *, user_alone: bool = False, password_alone: bool = False
) -> Iterator[InvalidInput]:
    """Return what is wrong with the credentials of a target.

    `user_alone` allows a user without a password, `password_alone` a password without a user. If
    the scheme has no option `user`, the password needs no user, and a user before the host is an
    error.
    """
    for error in _credential_errors(target, user_alone=user_alone, password_alone=password_alone):
        yield error._replace(kind=ErrorKind.CREDENTIALS)


def _credential_errors(
    target: Target, *, user_alone: bool, password_alone: bool
) -> Iterator[InvalidInput]:
    if not target.scheme.has(USER):
        user, password_alone = "", True
        if target.user:
            yield InvalidInput("this service has no users", "write only :PASSWORD@ before the host")
    else:
        user = target.login_user
        if target.user and target[USER]:
            yield InvalidInput(
                "the target has a user before the host and in #user=", "keep one of them"
            )
    passwords = _password_sources(target)
    if len(passwords) > 1:
        yield InvalidInput("the target has more than one password", "keep one of them")
    if passwords and not user and not password_alone:
        yield InvalidInput(f"{passwords[0]} needs a user", "add #user=NAME")
    if user and not passwords and not user_alone:
        yield USER_ALONE
    if not user.isprintable():
        yield InvalidInput("the user contains a character that is not printable", "remove it")
    password = target.password.reveal()
    if target.settings:
        # The application would send the line break, so the gate does, too, and explains the result.
        password = password.removesuffix("\n")
    if not password.isprintable():
        yield InvalidInput(
            "the password contains a line break or another character that is not printable",
            "pass it with #password-env=NAME, or remove the character if it does not belong there",
        )


def _password_sources(target: Target) -> list[str]:
    """Return the words for each place in which a target has a password."""
    sources = [f"#{option.name}=" for option in PASSWORD_OPTIONS if target[option]]
    if target.password:
        sources.append("the password")
    return sources


def note_unchecked_database(target: Target, kind: str = "database") -> tuple[str, ...]:
    """Return a note if a target has a path, but no user. Many applications pass it separately."""
    if target.login_user or not target.path.strip("/"):
        return ()
    note = f"the URL has no credentials, so the gate neither logs in nor checks the {kind}"
    return (f"{note}; to check both, add {LOGIN}",)


def check_needs_credentials(
    target: Target, options: tuple[AnyOption, ...]
) -> Iterable[InvalidInput]:
    """Return an error for each of the `options` that the target has, if it has no credentials."""
    if target.login_user or target.password:
        return ()
    given = []
    for option in options:
        if target[option] is True:
            given.append(f"#{option.name}")
        elif target[option]:
            given.append(f"#{option.name}=")
    missing = "#user=NAME" if target.has_password() else LOGIN
    return tuple(
        InvalidInput(f"{what} needs a user", f"add {missing}", kind=ErrorKind.CREDENTIALS)
        for what in given
    )


def check_data_key(target: Target) -> Iterable[InvalidInput]:
    """Return an error if `#key=` seems to name the certificate's key."""
    is_file = re.fullmatch(r"/.*\.(key|pem)", target[KEY])
    if is_file and target[CERT] and not target[CERT_KEY]:
        advice = "write #cert-key= instead of #key=, or write both if you do mean the data"
        return (InvalidInput("#key= names a key in the data, not the certificate's key", advice),)
    return ()


def cert_key_option(target: Target) -> Option[str]:
    """Return the option for the certificate's key."""
    return CERT_KEY if target.scheme.has(CERT_KEY) else KEY


def wants_tls(target: Target) -> bool:
    """Return True if the scheme, `#tls` or another TLS option requires TLS."""
    if target.scheme.plain:
        return True
    if not target.scheme.has(TLS):
        return False
    if target[TLS] is True or target[STARTTLS] == "require":
        return True
    options = TLS_OPTIONS_BESIDE_KEY if target.scheme.has(CERT_KEY) else TLS_OPTIONS
    return any(map(target.is_set, (*options, AWS_IAM)))


def starttls_mode(target: Target) -> str:
    """Return the value of `#tls=` that the options of a PostgreSQL or MySQL target imply."""
    # During a probe, `#tls=prefer` can have the certificate from `#sslcert=` beside it.
    return "require" if wants_tls(target) and not target.has(STARTTLS) else target[STARTTLS]


def allows_requiring_tls(target: Target) -> bool:
    """Return False if `#tls=off`, `#tls=prefer` or a Unix socket rules out a demand for TLS."""
    is_optional = target.has(STARTTLS) and target[STARTTLS] != "require"
    return not (is_optional or target[UNIX_SOCKET])


def requiring_tls(target: Target) -> Target:
    """Return a target that requires TLS. Unless it already does, it accepts any certificate."""
    return target if wants_tls(target) else target.with_default(INSECURE, True)


def check_tls_choice(target: Target) -> Iterator[InvalidInput]:
    """Return what is wrong with the TLS options of a target, including `#tls`."""
    mode = dict(target.given).get(TLS.name)
    if mode in (False, "off", "prefer") and wants_tls(target):
        other = "#aws-iam" if target.is_set(AWS_IAM) else "another TLS option"
        if mode == "prefer":
            message = f"#tls=prefer does not check the certificate, but {other} does"
            yield InvalidInput(message, "remove #tls=prefer")
        else:
            yield InvalidInput(f"#tls= turns TLS off, but {other} needs it", "remove one of them")
        return
    key = cert_key_option(target)
    if target[key] and not target[CERT]:
        yield InvalidInput(f"#{key.name}= needs a certificate", "add #cert=PATH")
    files = (option for option in (CA, CERT, key, SSLCERT, SSLKEY) if target.has(option))
    if any("\0" in target[option] for option in files):
        yield InvalidInput("the path of a TLS file contains a NUL character", "remove %00")
    if target.has(SSLKEY) and not target.has(SSLCERT):
        yield InvalidInput("#sslkey= needs a certificate", "add #sslcert=PATH")
    if target[INSECURE] and target[CA]:
        yield InvalidInput("#insecure accepts any certificate, so #ca= has no effect", "remove one")
    if target.is_set(VERIFY_CA) and not target[CA]:
        yield InvalidInput("#verify-ca needs your own certificate authority", "add #ca=PATH")
    name = target[SERVER_NAME]
    if not (name.isascii() and name.isprintable()) or name.startswith(".") or len(name) > 253:
        yield InvalidInput(
            "#server-name= is neither a name nor an address", "use the name in ASCII"
        )
    if any(not text.isascii() or len(text) > 255 or "," in text for text in target[ALPN]):
        yield InvalidInput(
            "#alpn= takes one ASCII name (255 bytes)", "write #alpn=h2#alpn=http/1.1"
        )


def register_header_secrets(value: str) -> str:
    """Mask the value of a header, and the parts that a server may repeat alone. Return it."""
    keep_secret(value)
    scheme, _, last = value.rpartition(" ")
    keep_secret(last)
    # Cookies and parameters, as in `a=X; b=Y` and `Token token="X", nonce="Y"`.
    for part in (*value.split(";"), *value.replace(";", ",").split(",")):
        keep_secret(part.split("=", 1)[-1].strip(' "'))
    for part in enclosed(value):
        keep_secret(part)
    if scheme.strip().lower() == "basic":
        with suppress(ValueError):
            # The user may be a token.
            for part in base64.b64decode(f"{last}==").decode("utf-8", "replace").split(":", 1):
                keep_secret(part)
    return value
