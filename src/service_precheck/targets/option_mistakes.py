"""Explain options that a scheme does not have, and values that an option does not accept.

The gate loads this module only when an option is wrong.
"""

from __future__ import annotations

from collections.abc import Sequence

from service_precheck.core.errors import closest, split_advice, suggestion

from . import schemes
from .mistakes import Explainer
from .target import COMMON, Option
from .values import COUNT, DURATION, FLAG, JSON, NUMBER, PORT, SIZE, VARIABLE, Wrong

# The kind of object that the path of a URL names, for each scheme.
_IN_PATH = {
    **dict.fromkeys(("mysql", "postgresql", "redis", "rediss", "influxdb"), "database"),
    **dict.fromkeys(("amqp", "amqps"), "vhost"),
    "cassandra": "keyspace",
    "temporal": "namespace",
}
# Option names that people expect, without hyphens, and the names to use instead. Some names mean an option with a
# certain value.
_SYNONYMS = {
    "allowinsecure": "insecure",
    "bearer": "token-file",
    "body": "contains",
    "bodyregex": "contains",
    "cacert": "ca",
    "cafile": "ca",
    "certfile": "cert",
    "certkey": "cert-key",
    "clientcert": "cert",
    "code": "status",
    "connecttimeout": "attempt-timeout",
    "contains": "expect",
    "db": "database",
    "dbname": "database",
    "delay": "interval",
    "expect": "status",
    "follow": "redirects=any",
    "followredirect": "redirects=any",
    "followredirects": "redirects=any",
    "get": "method=GET",
    "head": "method=HEAD",
    "headers": "header",
    "health": "status",
    "httpcode": "status",
    "insecureskiptlsverify": "insecure",
    "insecureskipverify": "insecure",
    "jq": "json",
    "jsonpath": "json",
    "bodyjson": "json",
    "k": "insecure",
    "keyfile": "cert-key",
    "location": "redirects=any",
    "match": "contains",
    "maxtime": "attempt-timeout",
    "missing": "absent",
    "nofollow": "redirects=none",
    "noredirect": "redirects=none",
    "noredirects": "redirects=none",
    "noverify": "insecure",
    "period": "interval",
    "post": "method=POST",
    "quorum": "voters",
    "regex": "contains",
    "retries": "timeout=DURATION",
    "secret": "password-file",
    "skipverify": "insecure",
    "sni": "server-name",
    "socket": "unix-socket",
    "ssl": "tls",
    "sslcert": "cert",
    "sslkey": "cert-key",
    "sslmode": "tls",
    "sslrootcert": "ca",
    "statuscode": "status",
    "statuscodes": "status",
    "text": "contains",
    "tlscert": "cert",
    "tlskey": "cert-key",
    "token": "token-file",
    "username": "user",
    "wait": "timeout",
}
# With these options, people may try to send a body.
_FOR_REQUEST_BODY = ("body", "data", "request-body")
# The characters in a plain text, and in a rule for a value in JSON, besides letters and digits.
_IN_WORDS = "-_./ "
_IN_RULES = f'{_IN_WORDS}:=!<>[]$"'
# Values that people expect, and the values to use instead.
_VALUES = {
    "follower": "replica",
    "leader": "primary",
    "master": "primary",
    "read-only": "replica",
    "read-write": "primary",
    "rw": "primary",
    "secondary": "replica",
    "slave": "replica",
    "standby": "replica",
    "writer": "primary",
}


class OptionExplainer(Explainer):
    """Explains the mistakes in the options of one target or group, and adds them to the findings."""

    def option(self, text: str, table: Sequence[Option], *, negated: bool) -> None:
        """Explain an option that the scheme or the group does not have.

        `negated` is True if a target in the group must be gone.
        """
        given, equals, value = text.partition("=")
        if "@" in given and self._cut_login():
            return
        if not equals:
            # Some people write `#status:200`.
            given, equals, value = text.partition(":")
        names = [option.name for option in table]
        name, _, preset = _usual_name(given, names).partition("=")
        scheme = self._scheme
        # With an &, the name may be the end of a secret in a query, as in `?token=a#b&page=2`.
        missing = "no such option" if "&" in given else f"no option #{given}"
        wrong = f"{'a group' if scheme is None else f'{scheme.name}://'} has {missing}"
        if given in names:
            wrong = f"#{given} needs a = before its value"
        elif given.lower() in _FOR_REQUEST_BODY and "contains" in names:
            wrong += ": the gate sends no request body, and #contains= searches the response"
        if scheme is None and name not in names and any(one.name == name for one in COMMON):
            right = f"write #{name} after each target in the group"
            if negated and name == "successes":
                wrong += ", and it has no effect in not()"
                right = f"remove #{given}"
            self._findings.add(f"#{text}", wrong, right)
            return
        if scheme is not None and scheme.option(name) is None:
            if self._over_tls(name, text, wrong):
                return
            if name == _IN_PATH.get(scheme.name):
                example = f"{scheme.name}://HOST/{name.upper()}"
                self._findings.add(f"#{text}", wrong, f"write it after the host, as in {example}")
                return
        near = name if name in names else self._guess(given, names)
        option = next((option for option in table if option.name == near), None)
        if option is None:
            right = f"use one of {', '.join(names)}"
            before = self._text.partition(f"#{text}")[0]
            if "=" in before.partition("#")[2].rpartition("#")[2]:
                right += ", or write %23 if the # is part of the value before it"
            self._findings.add(f"#{text}", wrong, right)
            return
        self._findings.unread.add(near)
        if not option.many and f"#{near}=" in self._text:
            self._findings.add(f"#{text}", wrong, f"remove it, because #{near} is given too")
            return
        fixed = f"{near}={option.kind.shape}"
        if value in ("", "true") and near == name and (preset or option.kind is FLAG):
            fixed = f"{near}={preset}" if preset else near
            self._findings.harmless.add(text)
        elif not equals and option.kind is FLAG:
            fixed = near
        elif equals and not preset and _is_harmless(option, near == name, given, value):
            self._findings.harmless.add(text)
            fixed = f"{near}={value}"
        self._replace(
            text, wrong, f"write #{fixed}", "" if fixed.endswith(option.kind.shape) else fixed
        )

    def value(self, option: Option, text: str, problem: str) -> None:
        """Explain a value that an option does not accept."""
        name, equals, _ = text.partition("=")
        wrong, right = split_advice(problem)
        shape = f"write #{name}={option.kind.shape}"
        if option.secret and equals:
            self._findings.add(f"#{name}=***", f"the value of #{name} is not valid", shape)
            return
        meant = f"{name}={_VALUES.get(text.partition('=')[2].lower(), '')}"
        if _VALUES.get(text.partition("=")[2].lower()) in option.kind.shape.split("|"):
            self._replace(text, wrong, f"write #{meant}", meant)
            return
        self._findings.add(f"#{text}", wrong, right or shape)

    def _guess(self, given: str, names: Sequence[str]) -> str:
        """Return the option that `given` probably misspells, or "".

        A slight likeness is often chance, as between `cluster` and `user`. It counts only for an option that starts
        with the same letter and that the target does not have yet.
        """
        used = {text.partition("=")[0] for text in self._text.split("#")[1:]}
        likely = [name for name in names if name[0] == given[:1].lower() and name not in used]
        return closest(given, names, 0.75) or closest(given, likely)

    def _replace(self, option: str, wrong: str, right: str, fixed: str) -> None:
        """Add a mistake in an option. `fixed` is the text to write instead, or "" if it is unknown."""
        front, *options = self._text.split("#")
        whole = "#".join((front, *(fixed if one == option else one for one in options)))
        self._findings.add(f"#{option}", wrong, right, fixed and suggestion(whole), of=self._text)

    def _over_tls(self, name: str, text: str, wrong: str) -> bool:
        """Explain a TLS option that belongs to another scheme, such as `https:`. Return False if there is none."""
        assert self._scheme is not None
        secure = {"dns": "tls", "tcp": "tls"}.get(self._scheme.name, f"{self._scheme.name}s")
        right = f"use {secure}://"
        if name == "tls" and self._scheme.plain:
            secure = self._scheme.name
            right = f"remove it, because {secure}:// always uses TLS"
        other = schemes.load(secure) if secure in schemes.BUILT_IN else None
        if other is None or (name != "tls" and other.option(name) is None):
            return False
        self._assume(secure)
        front, *options = (self._text.partition("://")[2] or self._text).split("#")
        if self._scheme.name == "dns":
            front += ":PORT"
        at = options.index(text)
        if name == "tls":
            del options[at]
        else:
            given, equals, value = text.partition("=")
            option = other.option(name)
            assert option is not None
            if given != name and (not equals or _is_harmless(option, True, given, value)):
                self._findings.harmless.add(text)
                options[at] = f"{name}{equals}{value}"
        whole = suggestion(f"{secure}://{'#'.join((front, *options))}")
        if name == "insecure":
            # In other tools, this word may mean "without TLS".
            after = f", or remove #{text.partition('=')[0]} if the server does not use TLS"
            right, whole = right + after, whole + after
        self._findings.add(f"#{text}", wrong, right, whole, of=self._text)
        return True


def _usual_name(given: str, names: Sequence[str]) -> str:
    """Return the name of the option that another tool's option means, or `given` with hyphens."""
    name = given.lower().replace("_", "-")
    for start in ("expected-", "expect-", "request-"):
        name = name.removeprefix(start)
    for _ in range(2):
        # In `tcp:`, `body` means `contains`, which means `expect`.
        if name not in names:
            name = _SYNONYMS.get(name.replace("-", ""), name)
    # The certificate's key is `cert-key` only in schemes where `key` is a key in the data.
    has_data_key = "cert-key" in names or ("key" in names and "cert" not in names)
    return "key" if name == "cert-key" and not has_data_key else name


def _is_harmless(option: Option, same: bool, given: str, value: str) -> bool:
    """Return True if the value of an unknown option `given`, which probably means `option`, cannot be a secret.

    This is the case if `option` accepts only certain words. If both names certainly mean the `same`, it is also the
    case for plain words. Somebody who sends a password in a `#body=` also writes other characters.
    """
    if option.kind in (FLAG, NUMBER, COUNT, SIZE, DURATION, PORT) or "|" in option.kind.shape:
        harmless = same or bool(closest(given, [option.name], 0.75))
    elif option.kind is VARIABLE:
        # Any other value may be the secret, instead of the name of its variable.
        harmless = given.lower().replace("_", "-") == option.name and value.isupper()
    else:
        # Somebody who writes `#token=` instead of `#token-file=` may have written the token.
        is_file = option.name.endswith(("-file", "-env", "key"))
        may_be_secret = is_file and given.lower().replace("_", "-") != option.name
        marks = _IN_RULES if option.kind.shape == JSON.shape else _IN_WORDS
        plain = all(c.isalnum() or c in marks for c in value)
        harmless = same and plain and not option.secret and not may_be_secret
    if not harmless:
        return False
    try:
        option.read(value)
    except Wrong:
        return False
    return True
