"""Explain what is wrong with a target, and show what to write instead.

The gate loads this module only when a target is wrong.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from service_precheck.core.errors import (
    Masked,
    Mistake,
    OperatorError,
    closest,
    for_shell,
    split_advice,
    suggestion,
)
from service_precheck.net.addresses import is_address, is_name

from . import schemes
from .groups import GROUPS, Findings
from .security import LOGIN
from .services import (
    NOT_IMPLIED,
    ONLY_PORT,
    RENAMED,
    SPECIAL,
    WITHOUT_SCHEME,
    caveat,
    features,
    program,
    suggest,
    usual_scheme,
)
from .target import IN_PATH, Scheme, quoted

# Look for the end of a group in at most this many texts.
MOST_PARTS = 50
_JDBC = "jdbc:"
# The schemes of wait-on, which come before a colon.
_OF_WAIT_ON = {"http-get": "http", "https-get": "https", "socket": "unix"}
# Services for which a path does not name an object, but probably a web page.
_WITH_PAGES = ("elasticsearch", "etcd", "influxdb", "kafka")
# Group names that people expect, and the names to use instead.
_GROUP_NAMES = {
    "and": "all",
    "or": "any",
    "one": "any",
    "majority": "quorum",
    "none": "not",
    "gone": "not",
    "absent": "not",
}


def explain_text(text: str, longest: int, findings: Findings) -> None:
    """Explain a text that cannot be read at all: it is empty, too long or contains odd characters."""
    if not text:
        findings.add("", "the target is empty", "write a name, HOST:PORT or a URL")
    elif len(text) > longest:
        word = next((i for i, c in enumerate(text[:60]) if not (c.isalnum() or c in "-._")), 60)
        wrong = f"the target has {len(text)} characters, but at most {longest} are allowed"
        right = "write several targets as several arguments or lines"
        findings.add(f"{text[:word]}...", wrong, right)
    elif "\n" in text and _is_script(text):
        right = Masked("write one target in each argument; for a script, see docs/arriving.md")
        findings.add("" if "#" in text else text, Masked("the target has several lines"), right)
    else:
        strange = next(c for c in text if not c.isprintable())
        meant = strange != "\0" and not "\ud800" <= strange <= "\udfff"
        right = f"remove it, or write {quoted(strange)}" if meant else "remove it"
        findings.add(text, f"{strange!r} is not a printable character", right)


def _is_script(text: str) -> bool:
    """Return True if several lines look like a script, and not like a target with options."""
    has_comment = any(line.lstrip().startswith(("# ", "#!")) for line in text.splitlines())
    return has_comment or (" " in text and not re.search(r"\S#| #[a-z-]+=", text))


def join_groups(texts: Sequence[tuple[str, str]], mistakes: list[Mistake]) -> tuple[Mistake, ...]:
    """Return the mistakes, but only one for each group that was split at its commas.

    In YAML, `[any(a, b)]` is a list of two texts. Each text comes with its place.
    """
    from .masking import harmless_names, mask

    found = tuple(mistakes)
    for first in mistakes:
        if not first.wrong.endswith("( is not closed"):
            continue
        start = next(i for i, (_, place) in enumerate(texts) if place == first.place)
        for end in range(start + 2, min(start + MOST_PARTS, len(texts)) + 1):
            joined = ", ".join(text.strip() for text, _ in texts[start:end])
            if joined.count("(") > joined.count(")"):
                continue
            right = f"put all of it in quotes: '{mask(joined, harmless_names([]))}'"
            wrong = "this group was split at its commas, as YAML does"
            places = [place for _, place in texts[start:end]]
            others = (one for one in found if one.place not in places)
            found = (*others, Mistake("", wrong, right, first.place))
            break
    return found


class Explainer:
    """Explains the mistakes in one target, or in the options of a group, and adds them to `findings`.

    `text` is the whole target or group. A group has no `scheme`. A `bare` target does not name a scheme, so
    `scheme` is the one that the parser chose for it.
    """

    def __init__(self, text: str, findings: Findings, scheme: Scheme | None, *, bare: bool) -> None:
        self._text = text
        self._findings = findings
        self._scheme = scheme
        self._prefix = "" if bare or scheme is None else f"{scheme.name}://"

    def _add(self, wrong: str, right: str, corrected: str = "", after: str = "") -> None:
        """Add a mistake. If possible, suggest the whole target as `corrected`, followed by `after`."""
        self._findings.add(self._text, wrong, right, corrected and suggestion(corrected) + after)

    def _with_address(self, old: Sequence[str], new: str) -> str:
        """Return the whole target, with `new` in place of each `HOST:PORT` that is in `old`."""
        start = self._text.index("://") + 3 if self._prefix else 0
        authority = re.split(r"[/?#]", self._text[start:], maxsplit=1)[0]
        hosts = ",".join(
            new if one in old else one for one in authority.rpartition("@")[2].split(",")
        )
        before = self._text[: start + authority.rfind("@") + 1]
        corrected = f"{before}{hosts}{self._text[start + len(authority) :]}"
        return "" if corrected == self._text else corrected

    def _assume(self, name: str) -> Scheme | None:
        """Return the scheme that the user probably meant. Its table then decides which options are secrets."""
        scheme = schemes.load(name)
        if scheme is not None:
            self._findings.schemes[name] = scheme
        return scheme

    def bare(self) -> None:
        """Explain a target without a scheme that has a path, or has nothing before its options."""
        front, mark, options = self._text.partition("#")
        if not front:
            self._add("the target before the # is missing", "write one, or remove the options")
            return
        if self._has_more():
            return
        word, slash, path = front.partition("/")
        name, _, host = word.partition(":")
        name = _OF_WAIT_ON.get(name.lower(), name.lower())
        # In `opensearch/_cat`, opensearch is a host.
        is_alias = name in schemes.ALIASES and (":" in word or path.startswith("/"))
        is_scheme = is_alias or name in schemes.BUILT_IN
        if " " in front and name != "exec":
            self._several_words()
            return
        wrong = "a path needs a scheme"
        # In `kafka:9092/x`, kafka is a host.
        if path and is_scheme and not host.isdecimal():
            wrong = f":// is missing after {name}"
            front = (f"{host}{slash}{path}" if host else path).lstrip("/")
            if name in ("unix", "file", "exec"):
                front = f"/{front}"
        elif front.startswith("//"):
            name, front = "http", front[2:]
        elif front.startswith("/dev/tcp/"):
            place = front.removeprefix("/dev/tcp/").replace("/", ":")
            self._add("only a shell knows this path", f"write {place}", f"{place}{mark}{options}")
            return
        elif front.startswith(("/", "./", "../", "~/")):
            name, front = "unix" if front.endswith(".sock") else "file", _absolute(front)
        elif path in ("sctp", "udp"):
            self._add(f"this port is for {path.upper()}", SPECIAL[path])
            return
        elif (path.isdecimal() and ":" not in word) or path == "tcp":
            place = f"{word}:{path}" if path.isdecimal() else word
            self._add("a port needs a colon before it", f"write {place}", place)
            return
        elif "@" in word and (service := usual_scheme(word.rpartition(":")[2])):
            name = service
        elif name == "minio" and host == "9000" and not path.startswith("minio/"):
            name = "s3"
        elif word.endswith(":2181"):
            # Kafka and others write ZooKeeper's servers and a znode like this.
            name = "zookeeper"
        elif not _is_service(name, host):
            name = "http"
        corrected = program(front.split()) if name == "exec" else f"{name}://{front}"
        self._assume(name)
        self._add(wrong, f"start it with {name}://", f"{corrected}{mark}{options}")

    def scheme(self, name: str) -> None:
        """Explain a scheme or a group that does not exist."""
        word, parenthesis, _ = name.partition("(")
        if parenthesis and word.strip().isalpha():
            self._group(word)
            return
        if self._has_more() or self.several_urls():
            return
        if name.startswith("exec:"):
            self._missing_slashes("exec")
            return
        if " " in name.strip():
            self._several_words()
            return
        wrong = f"there is no scheme {name!r}"
        plain = name.lower().removeprefix(_JDBC)
        rest = self._text.partition("://")[2]
        authority = rest.partition("#")[0].partition("?")[0].partition("/")[0]
        host, _, port = authority.rpartition("@")[2].partition(":")
        # In `mssql+pyodbc://`, the second word names a driver.
        service = plain if plain in WITHOUT_SCHEME else plain.partition("+")[0]
        names = (*schemes.names(), *schemes.ALIASES)
        swapped = next((one for one in names if sorted(one) == sorted(plain)), "")
        known = RENAMED.get(plain) or swapped or closest(plain, names, 0.78)
        known = schemes.ALIASES.get(known, known)
        only_port = ONLY_PORT + caveat(*features(self._text, service))
        if plain in SPECIAL:
            self._add(wrong, SPECIAL[plain])
        elif service in WITHOUT_SCHEME:
            suggest(self._text, wrong, service, authority, self._findings)
        elif known == "s3" and not port:
            self._bucket(wrong, rest, server=plain == "minio")
        elif known:
            self._assume(known)
            after = caveat(NOT_IMPLIED.get(plain, ""))
            self._add(wrong, f"use {known}://{after}", f"{known}://{rest}", after)
        elif port:
            self._add(wrong, f"write HOST:PORT{only_port}", f"{host}:{port}", only_port)
        else:
            listed = ", ".join(schemes.names())
            self._add(wrong, f"write HOST:PORT{only_port}, or use one of {listed}")

    def _has_more(self) -> bool:
        """Explain a target with something around it that does not belong there. Return True if there is any."""
        return self._in_quotes() or self._negated() or self._assigned() or self._in_template()

    def _assigned(self) -> bool:
        """Explain `DATABASE_URL=URL`, as in a file with variables. Return True if the target looks like that."""
        name, equals, value = self._text.partition("=")
        if not equals or not value or not name.isidentifier() or not name.isupper():
            return False
        # The value may be a secret, unless it is a whole target.
        wrong = "the name of a variable is before the target"
        self._add(wrong, "remove the name and the =", value)
        return True

    def _in_template(self) -> bool:
        """Explain `{{ .Release.Name }}-db`, which Helm has not replaced. Return True if there is such a text."""
        if "{{" in self._text:
            right = "write it in a template of the chart, or use tpl for values.yaml"
            self._add("Helm has not replaced the text in {{ }}", right)
        return "{{" in self._text

    def _in_quotes(self) -> bool:
        """Explain quotes around the target, such as those in a file. Return True if there are any."""
        text = self._text
        if text[0] not in "'\"" or text[-1] != text[0]:
            return False
        # No shell has read this text, so the suggestion has no quotes.
        self._findings.add(text, "the target is in quotes", "remove them", f"write {text[1:-1]}")
        return True

    def _negated(self) -> bool:
        """Explain `!TARGET` and `not TARGET`. Return True if the target looks like that."""
        mark = next((mark for mark in ("!", "not ") if self._text.startswith(mark)), "")
        if mark:
            wrong = "not needs parentheses" if mark == "not " else "a target cannot start with '!'"
            corrected = f"not({self._text.removeprefix(mark).strip()})"
            self._add(wrong, "write not(TARGET)", corrected)
        return bool(mark)

    def _several_words(self) -> None:
        """Explain several targets in one text, such as `db cache` or `["db", "cache"]`."""
        from .grammar import parse

        # `kong start` looks just like `db cache`. If somebody splits it, the gate waits forever for two names.
        may_be_command = re.match(r"[\w./~-]+ +(?!(?:and|or) |[ ,])", self._text)
        wrong = (
            "this is a command or several targets"
            if may_be_command
            else "these are several targets"
        )
        before = (
            "for a command, see docs/arriving.md. For several targets, " if may_be_command else ""
        )
        right = before + _ONE_EACH
        words = re.split(r"[][()\s,;|&\"']+", self._text)
        words = [
            word for word in words if word.lower() not in ("", "-", "all:", "and", "any", "or")
        ]
        try:
            for word in words:
                parse(word)
        except OperatorError:
            first, space, _ = self._text.partition(" ")
            if not may_be_command:
                wrong = "the target contains a space" if space else "this is not a target"
            # The other words are not targets, so they may be secrets.
            self._findings.add(f"{first} ***" if space else first, wrong, right)
            return
        if len(words) == 1:
            self._add("there are other characters around the target", suggestion(words[0]))
        elif re.search(r"\bor\b|\bany\b|\|", self._text):
            group = suggestion(f"any({', '.join(words)})")
            self._findings.add(self._text, wrong, right, before + group)
        else:
            after = ", as several arguments or lines, or with commas between members of a group"
            self._findings.add(self._text, wrong, right, before + suggestion(*words) + after)

    def several_urls(self) -> bool:
        """Explain several URLs with commas, semicolons, bars or spaces between them. Return True if there are any."""
        front, mark, options = self._text.partition("#")
        first, *others = re.split(r"[,;|\s]+(?=\w+://)", front)
        if others and " " in front and (":" not in first or first.startswith("exec:")):
            # The first word is not a target, but perhaps a command.
            return False
        if others and self._scheme is not None and self._scheme.form == "hosts":
            hosts = (url.removeprefix(self._prefix) for url in others)
            corrected = f"{','.join((first, *hosts))}{mark}{options}"
            self._add("the scheme is repeated", "write it only once", corrected)
            return True
        targets = [f"{url}{mark}{options}" for url in (first, *others)]
        if not others:
            # The comma may follow an option.
            targets = re.split(r",\s*(?=\w+://)", self._text)
        if len(targets) > 1:
            # The message shows only this advice if the targets may contain a secret.
            right = "write each of them as an argument or a line of its own, or any(A, B) if one is enough"
            group = for_shell(f"any({', '.join(targets)})")
            whole = f"{suggestion(*targets)} as separate arguments or lines, or {group} if one is enough"
            if re.search(r";\s*(?:(?:py)?amqps?|rediss?|sentinel)://", front):
                right = "Celery needs only one of the URLs around a semicolon, so write any(A, B)"
                whole = right.replace("any(A, B)", group)
            self._findings.add(self._text, "these are several targets", right, whole)
        return len(targets) > 1

    def space_before_option(self) -> None:
        """Explain a space before a `#`. In a file, it would start a comment."""
        corrected = "#".join(part.rstrip() for part in self._text.split("#"))
        self._add("there is a space before a #", "remove it", corrected)

    def _cut_login(self) -> bool:
        """Explain a password with a `/`, `?` or `#` in it. Return True if there seems to be one."""
        rest = self._text.partition("://")[2]
        end = next((i for i, c in enumerate(rest) if c in "/?#"), len(rest))
        if "@" in rest[:end] or "@" not in rest[end:]:
            return False
        wrong = "the login contains a /, ? or # that is not encoded"
        if not any((one.given, one.wrong) == (self._text, wrong) for one in self._findings.found):
            self._add(wrong, "write %2F, %3F or %23, or use #password-file=PATH")
        return True

    def _group(self, word: str) -> None:
        wrong = f"there is no group {word!r}"
        if near := _GROUP_NAMES.get(word.strip().lower()) or closest(word, GROUPS):
            self._add(wrong, f"write {near}(...)", f"{near}{self._text[len(word) :]}")
        else:
            self._add(wrong, f"use one of {', '.join(GROUPS)}")

    def relative_path(self, path: str) -> None:
        """Explain a path that does not start at the root."""
        is_program = self._prefix == "exec://"
        right = program(path.split()) if is_program else f"{self._prefix}{_absolute(path)}"
        _, mark, options = self._text.partition("#")
        self._add("the path is not absolute", suggestion(right), f"{right}{mark}{options}")

    def wildcard(self, path: str) -> None:
        """Explain a space, or a character such as `*`, in the path of a file, a socket or a program."""
        strange = " " if " " in path else next(c for c in path if ord(c) in IN_PATH)
        wrong = "the path contains a space" if strange == " " else f"{strange!r} is not a wildcard"
        literal = f"%{ord(strange):02X} if it is a part of the name"
        if self._prefix == "exec://" and strange == " ":
            import shlex

            try:
                words = shlex.split(path)
            except ValueError:
                words = path.split()
            corrected = f"{program(words)}{self._text.partition(path)[2]}"
            self._add(wrong, "write each argument as #arg=", corrected)
        elif self._prefix == "unix://" and "?db=" in path:
            self._add(
                "this is a URL for redis-py",
                suggestion(f"redis+socket://{path.partition('?')[0]}?db=NUMBER"),
            )
        elif strange == " ":
            self._add(wrong, "write %20 for it, or several targets as separate arguments or lines")
        elif self._prefix == "file://":
            self._add(
                wrong, f"name one file, or write {literal}; for a pattern, see docs/schemes/exec.md"
            )
        else:
            self._add(wrong, f"write the whole name, or {literal}")

    def not_a_url(self, where: str, tail: str) -> None:
        """Explain a user or a path in a target that has only a host, and perhaps a port."""
        what = "path" if tail not in ("", "/") else "user"
        owner = self._prefix or "a target without a scheme"
        path, _, query = tail.partition("?")
        service = path.strip("/")
        if query and not service:
            what = "query"
            pairs = (pair.partition("=") for pair in query.split("&"))
            service = next((value for name, _, value in pairs if name == "service"), "")
        has_service = self._scheme is not None and self._scheme.option("service") is not None
        option = f"#service={service}" if service and has_service and "/" not in service else ""
        right = suggestion(f"{self._prefix}{where or 'HOST'}{option}")
        self._add(
            f"{owner} takes no {what}",
            right + caveat("the login" if "@" in self._text.partition("#")[0] else ""),
        )

    def several_hosts(self, where: str) -> None:
        """Explain several hosts in a target that takes one: they can be members of a group."""
        assert self._scheme is not None
        if self.several_urls():
            return
        if not self._prefix and any(mark in where for mark in "[(\"';"):
            self._several_words()
            return
        hosts = [host.strip() for host in where.split(",") if host.strip()]
        if len(hosts) == 1:
            corrected = self._text.replace(where, hosts[0])
            self._add("there is a comma next to the host", "remove it", corrected)
            return
        if not self._prefix and any("=" in host for host in hosts):
            self._redis_string(hosts)
            return
        port = hosts[-1].rpartition(":")[2] if hosts else ""
        if self._scheme.port is None and port.isdecimal():
            # In `a,b:80`, the port belongs to both.
            hosts = [host if ":" in host else f"{host}:{port}" for host in hosts]
        before, _, after = self._text.partition(where)
        members = [f"{before}{host}{after}" for host in hosts]
        members = [member.replace(",", "%2C").replace(")", "%29") for member in members]
        short = ", ".join(f"{self._prefix}{host}" for host in hosts)
        self._add(
            f"{self._prefix or 'a target'} takes one host, not {where.count(',') + 1}",
            suggestion(f"any({short})") + ", each with the same login and options",
            f"any({', '.join(members)})",
            ", or all(...) if every host must be ready",
        )

    def redis_password(self) -> bool:
        """Explain `redis:6379,password=x`. Return True if the target looks like that.

        The password may contain any character, so no part of it counts as a host, a path or an option.
        """
        parts = self._text.split(",")
        names = [part.partition("=")[0].strip().lower() for part in parts]
        if "password" not in names[1:]:
            return False
        start = names.index("password", 1)
        if "=" not in parts[start] or not re.fullmatch(r"[\w.-]+(:\d+)?", parts[0]):
            return False
        if not all(re.fullmatch(r"[\w.:= -]+", part) for part in parts[:start]):
            return False
        options = [part for part in parts[start:] if "=" in part]
        self._redis_string([part.strip() for part in (*parts[:start], *options)])
        return True

    def _redis_string(self, parts: list[str]) -> None:
        """Explain the connection strings of .NET for Redis, such as `redis:6379,password=x,ssl=true`."""
        options = [part.lower().replace(" ", "") for part in parts if "=" in part]
        scheme = "rediss" if "ssl=true" in options else "redis"
        login = any(option.startswith("password=") for option in options)
        after = "#password-env=VARIABLE" if login else ""
        targets = [f"{scheme}://{part}{after}" for part in parts if "=" not in part]
        corrected = targets[0] if len(targets) == 1 else f"any({', '.join(targets)})"
        wrong = "only .NET reads such a connection string"
        right = f"write {scheme}://HOST:PORT{after}"
        self._findings.add(self._text, wrong, right, suggestion(corrected), of=parts[0])

    def path(self, path: str) -> None:
        """Explain characters that a URL's path or query must encode."""
        encoded = "".join(c if c.isascii() and c != " " else _encoded(c) for c in path)
        strange = " " if " " in path else next(c for c in path if not c.isascii())
        wrong = "the path contains a space" if strange == " " else "the path or query is not ASCII"
        right = f"encode {strange!r} as {_encoded(strange)}"
        self._add(wrong, right, self._text.replace(path, encoded))

    def brackets(self, where: str) -> None:
        """Explain brackets with anything but an IPv6 address in them."""
        assert self._scheme is not None
        inside, _, after = where[1:].partition("]")
        right = f"use a value like {self._prefix}[2001:db8::1]:{self._scheme.port or 80}"
        name = ":" not in inside and (is_address(inside) or is_name(inside))
        corrected = self._text.replace(where, inside + after) if name else ""
        self._add(f"{where!r} is not an IPv6 address", right, corrected)

    def host(self, where: str) -> bool:
        """Explain a host that is neither a name nor an address. Return True if this explains the port too."""
        assert self._scheme is not None
        text, prefix = self._text, self._prefix
        host = where.partition(":")[0]
        word, parenthesis, inside = where.partition("(")
        port = ":PORT" if self._scheme.port is None and self._scheme.form != "name" else ""
        if self._has_more():
            return True
        # In `redis://:a/b@host`, the text after the colon is the start of a password.
        if prefix and where.startswith(":") and not where[1:].isdecimal() and self._cut_login():
            return True
        if "$" in where:
            self.shell_variable()
        elif is_address(where) and self._scheme.form == "name":
            self._add("an IPv6 address needs brackets", suggestion(f"[{where}]:PORT"))
        elif is_address(where):
            corrected = self._with_address([where], f"[{where}]{port}")
            self._add("an IPv6 address needs brackets", "put it between [ and ]", corrected)
        elif not host and self._scheme.option("unix-socket") is not None and "sock" in text:
            self._add("the host is missing", f"write {prefix}localhost#unix-socket=PATH")
        elif host.lower().startswith("%2f") and self._scheme.option("unix-socket") is not None:
            right = f"write {prefix}localhost#unix-socket=PATH"
            self._add("the host is the path of a Unix socket", right)
        elif not host:
            corrected = self._with_address(
                [where], f"HOST{':PORT' if where == ':' else where or port}"
            )
            self._add("the host is missing", "add the server's name or address", corrected)
        elif parenthesis and not prefix and word.strip().isalpha():
            self._group(word)
        elif " " in where or ";" in where:
            self._several_words()
        elif parenthesis and inside.endswith(")"):
            # Go's MySQL driver writes `tcp(localhost:3306)`.
            place = inside[:-1]
            self._add(f"{where!r} is not a host", f"write {place}", text.replace(where, place))
        elif where.count(":") > 1:
            if not self._missing_slashes(host):
                self._add(f"{where!r} has more than one colon", f"write {prefix}HOST:PORT")
        else:
            self._name(host)
            return False
        return True

    def shell_variable(self) -> None:
        """Explain a variable such as `$DB_HOST` or `${DB_PORT:-5432}`, which only a shell replaces."""
        if re.match(r"[\w./~-]+ +[^\s#]", self._text):
            self._several_words()
            return
        corrected = re.sub(r"\$\{(\w+)[^}]*\}|\$(\w+)", r"$(\1\2)", self._text)
        wrong = "no shell has replaced the variable after the $"
        if re.search(r"\$\{\w+[^\w}]", self._text):
            wrong += ", and the gate supports neither defaults nor patterns in variables"
        right = "write $(NAME), which service-precheck replaces itself"
        # The default in `${NAME:-DEFAULT}` may be a secret, but the corrected text does not contain it.
        self._findings.add(self._text, wrong, right, suggestion(corrected), of=corrected)

    def _name(self, name: str) -> None:
        labels = name.removesuffix(".").split(".")
        strange = next((c for c in name if not (c.isalnum() or c in "-_.")), "")
        if not name.isascii():
            try:
                corrected = self._text.replace(name, name.encode("idna").decode("ascii"))
            except UnicodeError:
                corrected = ""
            self._add(f"the name {name!r} is not ASCII", "write it in its xn-- form", corrected)
        elif strange:
            right = "use letters, digits, hyphens and dots"
            self._add(f"a host name cannot contain {strange!r}", right)
        elif len(name) > 253:
            self._add(f"the host name has {len(name)} characters", "use at most 253")
        elif not all(labels):
            corrected = ".".join(filter(None, labels)) or "HOST"
            right = "remove it"
            self._add("the host name has an extra dot", right, self._text.replace(name, corrected))
        elif max(len(label) for label in labels) > 63:
            wrong = "a part of the host name is longer than 63 characters"
            self._add(wrong, "use at most 63 between two dots")
        elif name.startswith("-"):
            right = "service-precheck --help lists the options"
            self._add("a host name cannot start with a hyphen", right)
        else:
            self._add(f"{name} is not an address", "use four numbers from 0 to 255")

    def lookup(self, host: str) -> None:
        """Explain an address or a port in a target that only looks up a name."""
        if is_address(host):
            right = suggestion(f"{_bracketed(host)}:PORT") + " to check a port"
            self._add(f"{host} is an address, not a name", right)
        elif host.isdecimal():
            self._add(f"{host} is a port without a host", f"write HOST:{host}")
        else:
            self._add("a name lookup takes no port", f"write {self._prefix}{host}")

    def port(self, host: str, port: str) -> None:
        """Explain a port that is missing or wrong."""
        front, separator, rest = self._text.removeprefix(self._prefix).partition("://")
        # The port is empty if a password starts with a slash.
        may_be_password = port or (front.startswith(f"{host}:/") and host != "unix")
        if self.several_urls() or (may_be_password and self._prefix and self._cut_login()):
            return
        shown = _bracketed(host)
        if not port and self._prefix == "s3://":
            wrong = "s3:// needs the server's host and port before the bucket"
            self._bucket(wrong, self._text.partition("://")[2])
        elif not port and host == "unix" and self._prefix == "http://":
            # wait-on and nginx write `http://unix:SOCKET:PATH`.
            socket, _, page = self._text.removeprefix("http://unix:").partition(":/")
            self._add(
                "the socket needs an option",
                suggestion(f"http://localhost/{page}#unix-socket={socket}"),
            )
        elif not port and separator and front == host:
            # etcd's own tools write `http://etcd:2379`.
            self._add("the target has two schemes", "keep one of them", f"{self._prefix}{rest}")
        elif not port:
            corrected = self._with_address([shown, f"{shown}:"], f"{shown}:PORT")
            self._add("the port is missing", "add it after the host, as in HOST:PORT", corrected)
        elif port[0] == " " and port.strip().isdecimal():
            corrected = self._with_address([f"{shown}:{port}"], f"{shown}:{port.strip()}")
            self._add("there is a space before the port", "remove it", corrected)
        elif (" " in port.strip() or ";" in port) and host not in schemes.BUILT_IN:
            self._several_words()
        elif port.isdecimal() or not self._missing_slashes(host):
            self._add(f"{port!r} is not a port", "use a number from 1 to 65535")

    def _bucket(self, wrong: str, rest: str, *, server: bool = False) -> None:
        """Explain an S3 target without a port. AWS's own tools write the bucket where we need the server.

        `rest` is the text after `://`. It starts with a `server` if the user wrote `minio://`.
        """
        self._assume("s3")
        end = next((i for i, c in enumerate(rest) if c in "/?#"), len(rest))
        authority, tail = rest[:end], rest[end:]
        login, at, host = authority.rpartition("@")
        variables = self._findings.environment or {}
        tls, _, endpoint = variables.get("AWS_ENDPOINT_URL", "").partition("://")
        endpoint = endpoint.partition("/")[0]
        if rest.startswith(("http://", "https://")):
            # Such as `s3://$(AWS_ENDPOINT_URL)/uploads`.
            scheme = "s3" if host == "http:" else "s3s"
            corrected = f"{scheme}://{rest.partition('://')[2]}"
            self._add("the target has two schemes", f"use only {scheme}://", corrected)
        elif "amazonaws" in host:
            self._add(wrong, "use s3s:// for AWS", f"s3s://{rest}")
        elif server or "minio" in host or "." in host:
            self._add(wrong, f"write s3://{host}:9000", f"s3://{authority}:9000{tail}")
        elif endpoint and "@" not in endpoint:
            there = f"{'s3s' if tls == 'https' else 's3'}://"
            right = f"write {there}{endpoint}/{host}"
            self._add(wrong, right, f"{there}{login}{at}{endpoint}/{host}{tail}")
        else:
            right = f"write s3s://{host}.s3.amazonaws.com for AWS, or s3://HOST:PORT/{host}"
            other = f" for AWS, or s3://HOST:PORT/{host}{tail} for another store"
            self._add(wrong, right, f"s3s://{authority}.s3.amazonaws.com{tail}", other)

    def _missing_slashes(self, word: str) -> bool:
        """Explain a scheme without `://`. Return True if `word`, before the first colon, is a scheme."""
        name = word.lower()
        rest = self._text.partition(":")[2]
        # In `mongodb:27017:`, mongodb is a host.
        if self._prefix or name not in schemes.BUILT_IN or rest.partition(":")[0].isdecimal():
            return False
        scheme = self._assume(name)
        assert scheme is not None
        corrected = f"{name}://{rest}"
        if name == "exec":
            corrected = program(rest.split())
        elif scheme.form == "path":
            corrected = f"{name}:///PATH/TO/{rest}"
        elif scheme.form == "host:port" and ":" not in rest:
            corrected += ":PORT"
        self._add(f":// is missing after {name}", f"use {name}://", corrected)
        return True

    def check(self, problem: str) -> None:
        """Add a mistake that the scheme's own check has found."""
        assert self._scheme is not None
        wrong, right = split_advice(problem)
        if not right:
            wrong, right = split_advice(problem, ": ")
        corrected = f"{self._text}{LOGIN}" if right == f"add {LOGIN}" else ""
        self._add(wrong, right or f"see the options of {self._scheme.name}://", corrected)


_ONE_EACH = "write one target per argument or line, or any(A, B) if one is enough"


def _is_service(name: str, port: str) -> bool:
    """Return True if a host and port are the usual ones of a service whose URLs have paths: `redis:6379`."""
    scheme = schemes.load(name) if name in (*schemes.BUILT_IN, *schemes.ALIASES) else None
    if scheme is None or scheme.name in _WITH_PAGES:
        return False
    return scheme.form in ("url", "hosts") and port == str(scheme.port)


def _absolute(path: str) -> str:
    """Return a path that starts at the root."""
    start, _, rest = path.partition("/")
    if start in (".", "..", "~"):
        return f"/PATH/TO/{rest.rpartition('../')[2]}"
    if start in ("", "dev", "etc", "home", "mnt", "opt", "run", "srv", "tmp", "usr", "var"):
        return f"/{path.lstrip('/')}"
    return f"/PATH/TO/{path}"


def _encoded(character: str) -> str:
    return "%20" if character == " " else quoted(character)


def _bracketed(host: str) -> str:
    return f"[{host}]" if ":" in host else host
