"""Find all that looks like an address in a text of any format. It knows nothing of a stack.

YAML, JSON, INI, XML, connection strings and command lines have enough in common: a key precedes
its values, and related keys share a block. Each pattern here takes linear time.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

from service_precheck.catalogue.services import SERVICES
from service_precheck.discovery.settings.names import Key, Meaning, key_named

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
# With the underscore, the pattern never finds a host in a part of `shop_db`.
HOST_NAME = r"[a-z0-9][a-z0-9_-]*+(?>(?:\.[a-z0-9][a-z0-9-]*+)*)"
# Unlike `https://` and `s3://`, these never start a link or the name of a bucket.
SERVER_SCHEME = re.compile("|".join(_server_schemes()))
_STORAGE_SCHEMES = ("file", "gs", "s3", "s3a", "sqlite", "unix")

_BLOCK_COMMENT = re.compile(r"<!--.*?(?:-->|\Z)|/\*(?<!\S..)[\s*].*?(?:\*/|\Z)", re.DOTALL)
# A message that a script only prints counts as a comment.
_COMMENT = re.compile(
    r"""(?<!\S)(?:(?:#|//).*|echo (?:"[^"]*+"|'[^']*+'|[^;|&>]{0,200}+)(?! *[>|]))"""
)
_XML_PROPERTY = re.compile(r"<name>([\w.-]++)</name>\s*+<value>")
_DEFAULT = re.compile(r"\$\{(?!env:)[\w.]++:[-=]?([^${}]*+)\}")
# A Service's name resolves without the cluster's domain, which is often a variable.
_UNKNOWN_DOMAIN = re.compile(r"(?<=\.svc)\.\$(?:\{[^${}]*+\}|\(\w++\))")
# SQL Server's connection strings have a comma before the port.
_COMMA_BEFORE_PORT = re.compile(r"((?:Server|Data Source)=[\w.:-]++),(?=\d++;)")
# Other lines contain no address, which saves most of the time on large files.
_HINT = re.compile(
    r"://|:\d\d|\.svc|host|server|addr|point|ur[li]|port|broker|seed|nodes|quorum|--|-h "
)
_TOKEN = re.compile(
    r"""(?P<url>(?:\w++:){0,2}[a-zA-Z][\w+.-]*+://(?>(?:(?![,;]["']?[\w+]++://|["'],|</)\S)*))
    | <(?P<tag>[\w.-]++)>
    | (?P<key>(?i:data\ source)|[\w.-]++)(?:["']:|["']?[ ]*+(?:=>?|:(?=[\s"'\[{]|$)))
    | (?P<option>--?[a-zA-Z][\w.-]*+)
    | (?P<word>(?>(?:\$\{[^\s${}]*+\}|[^\s"'`,;=<>\[\]{}|&])+))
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


class Candidate(NamedTuple):
    """A word that may be a host.

    port: None if there is none, and 0 if it is an unknown variable.
    is_sure: False if there is a doubt, for example because the address is only a default.
    section: the key of the block around it, such as `redis` for `redis:` above `host:`.
    """

    key: Key
    host: str
    port: int | None = None
    scheme: str = ""
    is_sure: bool = True
    section: str = ""


def port_in(text: str) -> int | None:
    """Return the port if the text is one, or else None."""
    if re.fullmatch(r"[1-9][0-9]{0,4}", text) and int(text) <= MAX_PORT:
        return int(text)
    return None


@lru_cache(maxsize=8192)
def candidates(text: str, name: str = "") -> tuple[Candidate, ...]:
    """Return the possible hosts in a file, in a command, or in the value of the variable `name`."""
    if key_named(name).is_skipped:
        return ()
    text = _UNKNOWN_DOMAIN.sub("", text)
    text = _COMMA_BEFORE_PORT.sub(r"\1:", text)
    is_one_line = "\n" not in text
    hosts = defaultdict[object, list[Candidate]](list)
    ports = defaultdict[object, set[str]](set)
    for number, (block, parent, written) in enumerate(_lines(text, name)):
        line = _DEFAULT.sub(r"\1", written) if "${" in written else written
        for key, value, group in _values(line, parent):
            scope = (key.connection, block) if group is None else (key.connection, number, group)
            if key.meaning is Meaning.PORT and ":" not in value:
                ports[scope].add(value)
            elif not key.is_skipped:
                # Only the key of a host can have a partner with the port.
                found = hosts[scope] if key.is_address else hosts[None]
                # In a file, a bare word needs a fitting key.
                may_be_bare = is_one_line or key.is_address or key.name.startswith("--")
                for scheme, host, port in _servers(value):
                    if may_be_bare or scheme or port or ".svc" in host:
                        found.append(Candidate(key, host, port, scheme, line == written, parent))
    paired: list[Candidate] = []
    for place, found in hosts.items():
        paired += _with_port(found, ports[place])
    return tuple(dict.fromkeys(paired))


def in_variables(values: Mapping[str, str]) -> Iterator[tuple[str, Candidate]]:
    """Yield each possible host with its variable. `DB_HOST` and `DB_PORT` belong together."""
    ports = defaultdict[str, set[str]](set)
    for name, value in values.items():
        key = key_named(name)
        if key.meaning is Meaning.PORT and key.connection:
            ports[key.connection].add(value)
    for name, value in values.items():
        for found in candidates(value, name):
            (paired,) = _with_port([found], ports[found.key.connection])
            yield name, paired


def _with_port(hosts: list[Candidate], ports: set[str]) -> list[Candidate]:
    """Return the hosts of one block, with its port if there is no doubt that it is theirs."""
    if len(ports) != 1:
        return hosts
    keys = {found.key for found in hosts if not found.scheme}
    if len(keys) != 1:
        return hosts
    port = port_in(*ports)
    return [found._replace(port=port) if _takes_port(found) else found for found in hosts]


def _takes_port(found: Candidate) -> bool:
    """Return True if another setting may contain the port of a host."""
    if found.scheme or found.port is not None or not found.key.is_address:
        return False
    if found.key.connection or found.key.says_host:
        return True
    # After `--server db`, `--port` may be the port on which the program listens.
    return not found.key.name.startswith("-")


@dataclass(slots=True)
class _Block:
    """The lines under a key. `indent` and `number` describe the line that starts them."""

    indent: int
    number: int
    key: str


def _lines(text: str, name: str) -> Iterator[tuple[int, str, str]]:
    """Yield the block, the enclosing key and the text of each line that may name a server."""
    if "\n" not in text:
        yield 0, name, _COMMENT.sub("", text)
        return
    text = _BLOCK_COMMENT.sub("", text)
    text = _XML_PROPERTY.sub(r"\1=", text)
    text = text.replace("\\\n", " ")
    blocks = [_Block(indent=-1, number=-1, key=name)]
    for number, whole in enumerate(text.splitlines()):
        line = whole.strip()
        if not line or line.startswith(("#", ";", "//", "-- ")):
            continue
        indent = len(whole) - len(whole.lstrip())
        is_item = line.startswith("- ")
        if is_item:
            # In YAML, an item may have the same indentation as the key of its list.
            indent += 1
        while blocks[-1].indent >= indent:
            blocks.pop()
        if is_item:
            blocks.append(_Block(indent, number, blocks[-1].key))
            line = line.removeprefix("- ")
            indent += 1
        elif line.startswith("["):
            # A section of an INI file starts a block without any indentation.
            blocks[-1].number = number
        block = blocks[-1]
        is_in_list = is_item or block.key.endswith("s")
        if is_in_list or _HINT.search(line.lower()):
            yield block.number, block.key, _COMMENT.sub("", line)
        blocks.append(_Block(indent, number, _opened_key(line)))


def _opened_key(line: str) -> str:
    """Return the key in a line such as `servers: [`, whose value follows on later lines, or ""."""
    if line[-1] in ":([{|>-":
        return line.strip("\"':=([{|>- ")
    return ""


def _values(line: str, parent: str) -> Iterator[tuple[Key, str, int | None]]:
    """Yield each value in a line with its key, and with the number of its command or braces."""
    key = last_key = key_named(parent)
    if key.is_no_destination:
        return
    braces = commands = 0
    list_key = key if key.is_address else None
    for token in _TOKEN.finditer(line):
        assert token.lastgroup is not None
        word = token[token.lastgroup]
        if _is_key(token, is_among_hosts=list_key is not None):
            key = last_key = key_named(word)
        elif word == ",":
            key = last_key
        elif token["mark"]:
            key = key_named("")
            commands += 1
            if word in "{}":
                braces += 1
        else:
            if key.name.startswith("-"):
                yield key, word, commands
            else:
                yield key, word, braces or None
            if not key.is_no_destination and key != list_key:
                key = key_named("")


def _is_key(token: re.Match[str], *, is_among_hosts: bool) -> bool:
    """Return True if a token names the values after it."""
    if token.lastgroup in ("key", "option", "tag"):
        return True
    if token.start() > 0:
        return False
    # `Host db`, as in the files of nginx and Fluent Bit
    word = token[0]
    is_directive = word.isidentifier() and token.string.startswith(f"{word} ")
    if is_directive and is_among_hosts:
        return key_named(word).meaning is not Meaning.OTHER or key_named(word).is_skipped
    return is_directive


def _servers(value: str) -> Iterator[tuple[str, str, int | None]]:
    """Yield the scheme, host and port of each server in a URL or a word, without credentials."""
    scheme, servers = _split_servers(value)
    for server in servers:
        match = _SERVER.fullmatch(server)
        if not match or match["host"].isdecimal():
            continue
        port = None
        if match["unknown"]:
            port = 0
        elif match["port"]:
            port = port_in(match["port"])
        yield scheme, match["host"], port


def _split_servers(value: str) -> tuple[str, list[str]]:
    """Return the scheme of a value or "", and the parts that may be `HOST:PORT`."""
    start, is_url, rest = value.partition("://")
    if not is_url:
        if _is_email_or_path(value):
            return "", []
        return "", [value.rpartition("@")[2]]
    if start in _STORAGE_SCHEMES:
        return start, []
    scheme = start.rpartition(":")[2]
    # A parameter may contain `@` too.
    without_parameters = re.split(r"[?;]\w++=", rest, maxsplit=1)[0]
    after_credentials = without_parameters.rpartition("@")[2]
    if scheme == "dns":
        # gRPC writes `dns:///HOST`.
        after_credentials = after_credentials.lstrip("/")
    hosts = _PATH.split(after_credentials, maxsplit=1)[0]
    return scheme, hosts.split(",")


def _is_email_or_path(word: str) -> bool:
    if ":" in word or ".svc" in word:
        return False
    return "@" in word or "/" in word
