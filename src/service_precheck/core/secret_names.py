"""Decide from the name of a variable, a setting or a header whether its value is a secret.

A name is only a hint, and the price of a wrong guess differs. So there are three degrees. Each of
them includes the names of the one before.

| function | a wrong guess | examples |
|---|---|---|
| `is_secret` | rejects a valid target | `DB_PW`, `API_KEY` |
| `is_probably_secret` | hides a host from a diagnosis | `CACHE_KEY`, `DB_PASSWORD_2` |
| `may_be_secret` | masks a word in a program's output | `KEYCLOAK_HOST`, `AUTH_MODE` |

The patterns are texts, so that a gate compiles only those that it needs.
"""

import re

# The words that name a secret.
WORDS = (
    *("password", "passwd", "passphrase", "passcode", "pass", "psw", "pwd", "pw"),
    *("secret", "token", "credential", "credentials", "key", "apikey", "salt"),
)
# The text after "key" in names such as VALKEY_HOST and KEYSTONE_PUBLIC_URL.
_REST_OF_A_SERVERS_NAME = (
    r"(?:(?<=valkey)|db|stone|vault)\w{0,40}?_"
    r"(?:addr|address|endpoint|host|hostname|node|port|server|service|uri|url)s?\b"
)
# A word that announces a secret in a name or in a text. Match it without regard to case.
LABEL = (
    r"(?:pass(?:word|wd?|phrase|code|(?![a-z]))|pwd|ps?w(?![a-z])|token(?!izer\b)|secret|credential"
    rf"|key(?!cloak|error|space|word|(?<=valkey):\d|{_REST_OF_A_SERVERS_NAME}))"
)
_SURE_ENDING = (
    r"(password|passwd|passphrase|_pass|_pwd|_pw|secret|token"
    r"|api_?key|secret_key|secret_access_key|private_key)$"
)
# These count in a name, but are too common in texts.
_LIKELY_PART = r"pass|_(auth|auth_header|auth_string|authorization|salt)$"
# Such a value only shows where a secret is.
_POINTER_ENDING = r"_(file|path|name)$"
_POSSIBLE_PART = "pass|pw_|_pw|secret|token|key|credential|auth"
_IN_HEADERS = "cookie|csrf|jwt|session"


def is_secret(name: str) -> bool:
    """Return True if the end of a name leaves no doubt."""
    words = _normalised(name)
    # PWD is the working directory.
    return words != "_pwd" and bool(re.search(_SURE_ENDING, words))


def is_secret_value(name: str, value: str) -> bool:
    """Return True if a variable has a secret's name, or contains a URL with a password."""
    userinfos = (url.rpartition("@")[0] for url in value.split("://")[1:])
    if password_start(value) or any(":" in text.partition("/")[0] for text in userinfos):
        return True
    return bool(value) and not is_path(value) and is_secret(name)


def is_path(value: str) -> bool:
    """Return True for `/run/secrets/db`, but not for a secret in base64 that starts with `/`."""
    folder, slash, _ = value[1:].partition("/")
    return value.startswith("/") and bool(slash) and folder.isalpha() and folder.islower()


def is_probably_secret(name: str) -> bool:
    """Return True if a name contains a secret's label, and its end does not speak against it."""
    if re.search(_POINTER_ENDING, name.lower()):
        return False
    return is_secret(name) or bool(re.search(f"{LABEL}|{_LIKELY_PART}", _normalised(name)))


def may_be_secret(name: str) -> bool:
    """Return True if any part of a name resembles the word for a secret."""
    return is_probably_secret(name) or bool(re.search(_POSSIBLE_PART, _normalised(name)))


def may_be_secret_header(name: str) -> bool:
    """Act like `may_be_secret`, for the name of an HTTP header."""
    return may_be_secret(name) or bool(re.search(_IN_HEADERS, name.lower()))


def password_start(text: str) -> int:
    """Return the position after the first `password=` or a synonym, or 0 if there is none.

    As in libpq and ADO.NET, there may be white space before the `=`.
    """
    found = "=" in text and re.search(r"(?:password|passwd|pwd|psw)\s*=", text, re.IGNORECASE)
    return found.end() if found else 0


def _normalised(name: str) -> str:
    """Return a name in lower case, with `_` before each of its words."""
    return "_" + name.lower().replace("-", "_").replace(".", "_")
