"""Find all that looks like an address in a text of any format. It knows nothing of a stack.

YAML, JSON, INI, XML, connection strings and command lines have enough in common: a key precedes
its values, and related keys share a block. Each pattern here takes linear time.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from enum import Enum, auto
from functools import lru_cache

from service_precheck.catalogue.services import SERVICES

# A shorter word may be a part of an unrelated one, as `ecto` is of `vector`.
MIN_DISTINCT_LENGTH = 5


def _server_schemes() -> Iterator[str]:
    """Yield a pattern for each word in a scheme whose URLs start with a server."""
    for service in SERVICES:
        if not service.urls_name_servers:
            continue
        for word in service.words:
            if word == service.name or len(word) >= MIN_DISTINCT_LENGTH:
                yield word
            else:
                yield rf"\b{word}\b"


MAX_PORT = 65535
MAX_KEY_LENGTH = 200
HOST_NAME = r"[a-z0-9][a-z0-9-]*+(?:\.[a-z0-9][a-z0-9-]*+)*+"
# Unlike `https://` and `s3://`, these never start a link or the name of a bucket.
SERVER_SCHEME = re.compile("|".join(_server_schemes()))
_STORAGE_SCHEMES = ("file", "gs", "s3", "s3a", "sqlite", "unix")

# These patterns apply to keys in snake case.
_HOST_KEY = re.compile(
    r"(?P<stem>.*?)_?(?:host(?:_?name)?|server|addr|address(?:es)?|endpoint|url|uri|dsn|broker|seeds"
    r"|nodes|contact_point|quorum|upstream|fqdn|data_source|^h)"
    r"s?(?:_list)?(?P<number>_?\d{1,3})?"
)
_PORT_KEY = re.compile(r"(?P<stem>.*?)_?port(?:_number|_value)?(?P<number>_?\d{1,3})?")
_LOGIN_KEY = re.compile(
    r"(?:pass(?:word|wd|phrase)?|pwd?|secret|token|key|salt|auth|credential|user(?:_?name)?|login"
    r"|^u|^chown)s?(?:_\d+)?$|passw(?!.*(?:host|port|url|addr))"
)
# Databases and clusters often have the name of a Service.
_NAME_KEY = re.compile(r"name|database$|db$|id$|label|config|cluster|account|class")
_UNUSED_KEY = re.compile(
    r"(?:^|_)(?:listen(?:ers?)?|bind|advertised?|announce|no_?proxy|non_proxy|allow(?:ed)?|trusted"
    r"|whitelist|cors|origins?|redirect|callback|public|runbook|documentation|xmlns|audiences?"
    r"|(?:ext|external|root|site|virtual|v)_?(?:url|host|hostname|endpoint)s?)(?:_|$)"
    r"|(?:^|_)(?:image|description|summary|help|server_name|header|sans?)$"
)
# Unlike `PROXY_PASS`, these are not passwords.
_PROXY_DIRECTIVES = ("ProxyPass", "fastcgi_pass", "grpc_pass", "proxy_pass", "uwsgi_pass")

_BLOCK_COMMENT = re.compile(r"<!--.*?(?:-->|\Z)|/\*(?<!\S..)[\s*].*?(?:\*/|\Z)", re.DOTALL)
# A message that a script only prints counts as a comment.
_COMMENT = re.compile(
    r"""(?<!\S)(?:(?:#|//).*|echo (?:"[^"]*+"|'[^']*+'|[^;|&>]{0,200}+)(?! *[>|]))"""
)
_XML_PROPERTY = re.compile(r"<name>([\w.-]++)</name>\s*+<value>")
_DEFAULT = re.compile(r"\$\{(?!env:)[\w.]++:[-=]?([^${}]*+)\}")
# Other lines contain no address, which saves most of the time on large files.
_HINT = re.compile(
    r"://|:\d\d|\.svc|host|server|addr|point|ur[li]|port|broker|seed|nodes|quorum|--|-h "
)
_TOKEN = re.compile(
    r"""(?P<url>(?:\w++:){0,2}[a-zA-Z][\w+.-]*+://(?:(?![,;]["']?[\w+]++://|["'],|</)\S)*+)
    | <(?P<tag>[\w.-]++)>
    | (?P<key>(?i:data\ source)|[\w.-]++)(?:["']:|["']?[ ]*+(?:=>?|:(?=[\s"'\[{]|$)))
    | (?P<option>--?[a-zA-Z][\w.-]*+)
    | (?P<word>(?:\$\{[^\s${}]*+\}|[^\s"'`,;=<>\[\]{}|&])++)
    | (?P<mark>[,;{}|&])""",
    re.VERBOSE,
)
# The hosts of a URL end here. In nginx, a variable may provide the path.
_PATH = re.compile(r"""[/?#;"'`<>}\]]|\$(?:request_)?uri""")
# `db:5432`, also in the notations of Go, SQL Server, Oracle, numbered lists and DNS discovery
_SERVER = re.compile(
    rf"(?:tcp[(:]|//|\d++:|dns\w*\+)?(?:_[\w-]++\._tcp\.)?(?P<host>{HOST_NAME})\.?"
    r"(?::(?:(?P<port>\d{1,5})(?![\w.-])|(?P<unknown>[${])).*|[)/].*|\\?)"
)


class Meaning(Enum):
    """The meaning of a key. UNUSED is for addresses to which a program does not connect."""

    HOST = auto()
    PORT = auto()
    LOGIN = auto()
    UNUSED = auto()
    NAME = auto()
    OTHER = auto()


@dataclass(frozen=True)
class Key:
    """The name of a setting. A host and its port have the same `stem`, such as `db`."""

    name: str
    meaning: Meaning
    stem: str = ""


@dataclass(frozen=True)
class Candidate:
    """A word that may be a host.

    port: None if there is none, and 0 if it is an unknown variable.
    is_sure: False if there is a doubt, for example because the address is only a default.
    """

    key: Key
    host: str
    port: int | None = None
    scheme: str = ""
    is_sure: bool = True


@lru_cache(maxsize=8192)
def key_named(name: str) -> Key:
    """Return the key for a name in any style: `DB_HOST`, `--db-host`, `-Ddb.host` or `dbHost`."""
    words = re.findall(
        r"[A-Z]?[a-z\d]+|[A-Z\d]+(?![a-z])", name[-MAX_KEY_LENGTH:].removeprefix("-D")
    )
    snake = "_".join(words).lower()
    if _UNUSED_KEY.search(snake):
        return Key(name, Meaning.UNUSED)
    if name in _PROXY_DIRECTIVES:
        return Key(name, Meaning.HOST, name)
    for meaning, pattern in ((Meaning.HOST, _HOST_KEY), (Meaning.PORT, _PORT_KEY)):
        if match := pattern.fullmatch(snake):
            return Key(name, meaning, match["stem"] + (match["number"] or ""))
    if _LOGIN_KEY.search(snake):
        return Key(name, Meaning.LOGIN)
    return Key(name, Meaning.NAME if _NAME_KEY.search(snake) else Meaning.OTHER)


def port_in(text: str) -> int | None:
    """Return the port if the text is one, or else None."""
    return int(text) if re.fullmatch(r"[1-9][0-9]{0,4}", text) and int(text) <= MAX_PORT else None


@lru_cache(maxsize=8192)
def candidates(text: str, name: str = "") -> tuple[Candidate, ...]:
    """Return the possible hosts in a file, in a command, or in the value of the variable `name`."""
    if key_named(name).meaning in (Meaning.LOGIN, Meaning.UNUSED):
        return ()
    is_one_line = "\n" not in text
    hosts = defaultdict[object, list[Candidate]](list)
    ports = defaultdict[object, set[str]](set)
    for number, (block, parent, written) in enumerate(_lines(text, name)):
        line = _DEFAULT.sub(r"\1", written) if "${" in written else written
        for key, value, group in _values(line, parent):
            scope = (key.stem, block) if group is None else (key.stem, number, group)
            if key.meaning is Meaning.PORT and ":" not in value:
                ports[scope].add(value)
            elif key.meaning not in (Meaning.LOGIN, Meaning.UNUSED):
                may_be_bare = is_one_line or key.meaning is Meaning.HOST or key.name[:2] == "--"
                hosts[scope if key.meaning is Meaning.HOST else None] += (
                    Candidate(key, host, port, scheme, is_sure=line == written)
                    for scheme, host, port in _servers(value)
                    if scheme or port or may_be_bare or ".svc" in host
                )
    paired = (found for scope in hosts for found in _with_port(hosts[scope], ports[scope]))
    return tuple(dict.fromkeys(paired))


def in_variables(values: Mapping[str, str]) -> Iterator[tuple[str, Candidate]]:
    """Yield each possible host with its variable. `DB_HOST` and `DB_PORT` belong together."""
    ports = defaultdict[str, set[str]](set)
    for name, value in values.items():
        if (key := key_named(name)).meaning is Meaning.PORT and key.stem:
            ports[key.stem].add(value)
    for name, value in values.items():
        for found in candidates(value, name):
            own = ports.get(found.key.stem)
            yield name, next(_with_port([found], own)) if own else found


def _with_port(hosts: list[Candidate], ports: set[str]) -> Iterator[Candidate]:
    """Yield the hosts of one block, with its port if there is no doubt that it is theirs."""
    is_clear = len(ports) == 1 and len({found.key for found in hosts if not found.scheme}) == 1
    for found in hosts:
        # After `--server db`, `--port` may be the port on which the program listens.
        is_pair = found.key.stem or "host" in found.key.name or not found.key.name.startswith("-")
        if is_clear and is_pair and found.port is None and not found.scheme:
            yield replace(found, port=port_in(*ports))
        else:
            yield found


def _lines(text: str, name: str) -> Iterator[tuple[int, str, str]]:
    """Yield the block, the enclosing key and the text of each line that may name a server."""
    if "\n" not in text:
        yield 0, name, _COMMENT.sub("", text)
        return
    text = _XML_PROPERTY.sub(r"\1=", _BLOCK_COMMENT.sub("", text)).replace("\\\n", " ")
    # The indentation, the number and the key of each enclosing line.
    parents = [(-1, -1, name)]
    for number, whole in enumerate(text.splitlines()):
        line = whole.strip()
        if not line or line.startswith(("#", ";", "//", "-- ")):
            continue
        is_item = line.startswith("- ")
        depth = len(whole) - len(whole.lstrip()) + is_item
        while parents[-1][0] >= depth:
            parents.pop()
        if is_item:
            parents.append((depth, number, parents[-1][2]))
            line, depth = line[2:], depth + 1
        elif line.startswith("["):
            parents[-1] = (parents[-1][0], number, parents[-1][2])
        _, block, parent = parents[-1]
        if is_item or parent.endswith("s") or _HINT.search(line.lower()):
            yield block, parent, _COMMENT.sub("", line)
        parents.append((depth, number, line.strip("\"':=([{|>- ") if line[-1] in ":([{|>-" else ""))


def _values(line: str, parent: str) -> Iterator[tuple[Key, str, int | None]]:
    """Yield each value in a line with its key, and with the number of its command or braces."""
    key = last = key_named(parent)
    if key.meaning is Meaning.UNUSED:
        return
    braces = commands = 0
    listed = key if key.meaning is Meaning.HOST else None
    for token in _TOKEN.finditer(line):
        kind = token.lastgroup or ""
        word = token[kind]
        # `Host db`, as in the files of nginx and Fluent Bit
        is_directive = not token.start() and word.isidentifier() and line.startswith(f"{word} ")
        if kind in ("key", "option", "tag") or (
            is_directive and (not listed or key_named(word).meaning is not Meaning.OTHER)
        ):
            key = last = key_named(word)
        elif kind == "mark":
            key = last if word == "," else key_named("")
            braces += word in "{}"
            commands += word != ","
        else:
            yield key, word, commands if key.name.startswith("-") else braces or None
            if key.meaning is not Meaning.UNUSED and key != listed:
                key = key_named("")


def _servers(value: str) -> Iterator[tuple[str, str, int | None]]:
    """Yield the scheme, host and port of each server in a URL or a word, without the login."""
    scheme, is_url, rest = value.partition("://")
    if scheme in _STORAGE_SCHEMES and is_url:
        return
    if is_url:
        scheme = scheme.rpartition(":")[2]
        # A parameter may contain `@` too. gRPC writes `dns:///HOST`.
        rest = re.split(r"[?;]\w++=", rest, maxsplit=1)[0].rpartition("@")[2]
        servers = _PATH.split(rest.lstrip("/") if scheme == "dns" else rest, 1)[0].split(",")
    else:
        scheme, servers = "", [value.rpartition("@")[2]]
        if ":" not in value and ".svc" not in value and ("@" in value or "/" in value):
            return  # an email address or a path
    for server in servers:
        if (match := _SERVER.fullmatch(server)) and not match["host"].isdecimal():
            yield scheme, match["host"], 0 if match["unknown"] else port_in(match["port"] or "")
