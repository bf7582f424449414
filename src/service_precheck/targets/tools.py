"""Translate the arguments of other tools, such as `nc -z db 5432`, into targets.

Each function here translates one tool, or several that are alike. `TOOLS` lists all of them with their options.

A translation must account for each argument. `Line` notes which arguments a function has read. If any other remains,
and is not in `_UNIMPORTANT`, the command has no translation. Wrong advice is worse than none, so a function raises
`Unknown` if in doubt.

A variable may contain anything. So each variable must appear in the targets, unless the function has passed it to
`Line.ignore` or `Line.drop`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from getopt import GetoptError, gnu_getopt

from service_precheck.core.causes import Cause
from service_precheck.net.addresses import is_address

from . import schemes
from .security import HARMLESS_HEADERS
from .services import usual_scheme
from .target import quoted
from .values import DURATION, Wrong

COMMAND = "-- COMMAND"
# Other names of their options.
_SAME_OPTIONS = {
    "dbname": "database",
    "fail-with-body": "fail",
    "no-check-certificate": "insecure",
    "output-document": "output",
    "pass": "password",
    "username": "user",
}
# Options that change only the output of a tool, or the timing of its attempts. A limit for the whole wait matters.
_UNIMPORTANT = frozenset(
    (
        *("attempt", "backoff-policy", "compressed", "count", "errexit"),
        *("interval", "json", "list", "log", "no-auth-warning", "no-color", "no-password"),
        *("no-verbose", "nounset", "quiet", "recursive", "retry"),
        *("retry-all-errors", "retry-connrefused", "retry-delay", "show-error"),
        *("silent", "spider", "strict", "trace", "tries", "tuples-only", "verbose"),
        *("wait-for-dns", "wait-retry-interval", "zero"),
    )
)
# For each client, the queries that succeed as soon as the login works.
_SELECT = r"|(?i:select (1|now\(\)|version\(\)))"
_ANY_QUERY = {
    "cqlsh": r"(?i)select \S+ from system\.local|show version|desc(ribe)? (cluster|keyspaces)|exit|quit",
    "mysql": rf"{_SELECT}|(?i:show (databases|status)|status|exit|quit)|\\q",
    "psql": rf"{_SELECT}|\\(q|l|conninfo)",
}
# PostgreSQL reads these keywords after FROM as functions, not as tables.
_SQL_VALUES = r"(?i)(current_|session_|system_)?user|current_(catalog|date|role|schema)|(current_|local)time(stamp)?"
# A plain variable as shells and Kubernetes write it. `${PORT:-80}`, `$1` and `$(hostname)` have no translation.
VARIABLE = re.compile(r"\$(?:\{([A-Za-z_]\w*)\}|([A-Za-z_]\w*)|\(([A-Z_][A-Z_\d]*)\))")
# The usual variables for the name of a database. Others may contain a URL or a connection string.
_DATABASE_NAME = r"PGDATABASE|POSTGRES(QL)?_(DB|DATABASE)|\w*(DB|DATABASE)_?NAME"
# A longer user name may be an API key.
_LONGEST_USER = 15
_LOGIN_IN_VARIABLE = "a variable that may contain both a user and a password"


class Unknown(ValueError):
    """Raised if we know no target that does what a command does.

    Its text names the part without a translation, such as "the option -d". Values and other arguments may be secrets,
    so it never contains them. Without a text, the message names the tool.
    """


class Fixed(str):
    """A pattern in which no character is special, such as that of `grep -F`."""

    __slots__ = ()


def named_option(word: str) -> str:
    """Return the words for an option in a message, without its value. An unusual name may contain a secret."""
    name = re.match(r"-[^\W_]|--(?!password[^-=])[A-Za-z-]{2,40}(?==|$)", word)
    return f"the option {name[0]}" if name else "one of its options"


class Line:
    """The arguments of a command. `in` and `get` read options by their names. `take` and `word` read other words."""

    def __init__(self, arguments: Sequence[str], values: str, flags: str, grep: str = "") -> None:
        """Read the arguments. `values` and `flags` list the options with and without a value, as `NAME/LETTERS`.

        If `| grep PATTERN` follows the command, the pattern is the value of the option `grep`.
        """
        names: dict[str, str] = {}
        # After a `+`, the first word that is not an option ends the options.
        letters, long = "+" * ("+" in flags), []
        for rows, colon, equals in ((values, ":", "="), (flags, "", "")):
            for row in rows.split():
                name, _, short = row.partition("/")
                long.append(name + equals)
                letters += "".join(letter + colon for letter in short)
                name = _SAME_OPTIONS.get(name, name)
                names |= dict.fromkeys(
                    (f"--{row.partition('/')[0]}", *(f"-{s}" for s in short)), name
                )
        try:
            given, self._words = gnu_getopt(list(arguments), letters, long)
        except GetoptError as error:
            raise Unknown(named_option("-" * min(len(error.opt), 2) + error.opt)) from None
        self._spellings = {"grep": "grep"} | {names[name]: name for name, _ in given}
        self._given = [(names[name], value) for name, value in given]
        self._given += [("grep", grep)] if grep else []
        self._unread = {pair for pair in self._given if pair[0] not in _UNIMPORTANT}
        self._variables = _variables(*self._words, *(value for _, value in self._unread))

    def __contains__(self, name: str) -> bool:
        """Return True if the command has an option. This reads the option only if it has no value."""
        self._unread.discard((name, ""))
        return any(name == given for given, _ in self._given)

    def all(self, name: str) -> list[str]:
        """Return all values of an option."""
        self._unread = {pair for pair in self._unread if pair[0] != name}
        return [value for given, value in self._given if given == name]

    def get(self, name: str, default: str = "") -> str:
        """Return the last value of an option. Its other values remain unread."""
        value = dict(self._given).get(name, default)
        self._unread.discard((name, value))
        return value

    def ignore(self, *names: str) -> None:
        """Accept options that do not decide whether this tool succeeds."""
        for name in names:
            self.drop(*self.all(name))

    def drop(self, *parts: str) -> None:
        """Accept that the targets lack the variables in these parts of the arguments."""
        for name in _variables(*parts):
            if name in self._variables:
                self._variables.remove(name)

    def named(self, name: str) -> str:
        """Return the words for one of the command's options in a message."""
        return f"this use of {self._spellings[name]}"

    def take(self, *words: str) -> bool:
        """Read these words if they are the next ones, and return True if they are."""
        found = tuple(word.lower() for word in self._words[: len(words)]) == words
        if found:
            del self._words[: len(words)]
        return found

    def word(self, default: str = "") -> str:
        """Read the next word."""
        return self._words.pop(0) if self._words else default

    def words(self) -> list[str]:
        """Read all remaining words."""
        words, self._words = self._words, []
        return words

    def check(self, targets: Sequence[str]) -> None:
        """Raise Unknown unless the targets account for each argument and each variable that may matter."""
        if not targets or self._words:
            raise Unknown
        for name, value in self._given:
            if (name, value) in self._unread:
                raise Unknown(self.named(name))
        if not set(self._variables) <= set(_variables(*targets)):
            raise Unknown("a variable that the target would lose")
        if any(map(may_be_login, targets)):
            raise Unknown(_LOGIN_IN_VARIABLE)

    def address(self) -> str:
        """Return the host and the port that the options contain."""
        host, port = self.get("host", "localhost"), self.get("port")
        if port and "," in host + port:
            # In a target, a port belongs only to the host before it.
            raise Unknown("a port for several hosts")
        return host + (port and f":{port}")

    def login(self, user: str = "") -> str:
        """Return the options for the login, without the password itself. `user` is the default user."""
        # The options name the password's variable, or have a placeholder for it.
        self.drop(self.get("password"))
        return login(self.get("user", user), self.get("password") if "password" in self else None)


def _variables(*texts: str) -> list[str]:
    """Return the names of the variables in some texts, once for each use."""
    return ["".join(names) for text in texts for names in VARIABLE.findall(text)]


def may_be_login(word: str) -> bool:
    """Return True if a URL has a variable before its host that may contain both the user and the password."""
    names = _variables(*re.findall(r"://([^/:@]*)@", word))
    return not all(re.search("(?i)user_?(name)?$", name) for name in names)


def login(user: str, password: str | None) -> str:
    """Return the options for a login. A password that is not a variable belongs in a file."""
    options = user and f"#user={_text(user)}"
    if password is None:
        return options
    variable = VARIABLE.fullmatch(password)
    name = variable and variable[variable.lastindex or 0]
    return f"{options}#password-{f'env={name}' if name else 'file=PATH'}"


def is_harmless_header(name: str, value: str) -> bool:
    """Return True if a message may show a header: it is never a secret, or its secret is in a variable."""
    variable = VARIABLE.fullmatch(re.sub(r"(?i)^(basic|bearer|token) ", "", value.strip()))
    # A text such as `$ecret` may be the secret itself.
    return name.lower() in HARMLESS_HEADERS or bool(variable and variable[0].isupper())


def time_limit(text: str) -> list[str]:
    """Return our option for a time limit. For other tools, 0 means that there is none."""
    if re.fullmatch("0+[smh]?", text):
        return []
    try:
        DURATION.read(text)
    except Wrong:
        raise Unknown("this time limit") from None
    return [f"--timeout {text}{'s' * text.isdecimal()}"]


def _attempt_limit(name: str, *texts: str) -> str:
    """Return the option for a tool's longest limit within one attempt, or "" if the scheme `name` waits as long."""
    scheme = schemes.load(name)
    assert scheme is not None
    option, longest = "", scheme.attempt_timeout
    for text in texts:
        if text and (limit := time_limit(text)):
            duration = DURATION.read(text)
            assert isinstance(duration, float)
            if duration > longest:
                option, longest = f"#attempt-timeout={limit[0].split()[1]}", duration
    return option


def _text(value: str) -> str:
    """Return a value as a target writes it. A variable stays a variable."""
    return value if VARIABLE.fullmatch(value) else quoted(value)


def _path(name: str) -> str:
    return name and f"/{_text(name)}"


def _is_url(word: str) -> bool:
    """Return True for a URL, and for a word that starts with a variable such as `$DATABASE_URL`."""
    variable = VARIABLE.match(word)
    return "://" in word or bool(variable and re.search("(UR[IL]|DSN)(?![A-Z])", variable[0]))


def _schemeless(place: str) -> str:
    """Return a text that needs a scheme before it. Raises Unknown if it starts with a variable that may have one."""
    if place.startswith("$") and not re.match(r"[^:/]*HOST[^:/]*:", place):
        raise Unknown("a variable that may contain a scheme")
    return place


def _pathless(place: str) -> str:
    """Return a host with its port. Raises Unknown if a path follows, which a target would read as a database."""
    if "/" in place.rstrip("/"):
        raise Unknown("a path after the host")
    return place


def _statement(query: str) -> str:
    return " ".join(query.split()).rstrip("; ")


def _table(client: str, query: str) -> str:
    """Return the option for a query that needs a table, or "" if it needs only a login. Raises Unknown for others.

    `#query=` would be wrong: it needs a row and a count above 0, but the tools also succeed without them.
    """
    if re.fullmatch(_ANY_QUERY[client], _statement(query)):
        return ""
    pattern = r"(?i)select (?:\*|1|count\(\*\)) from ([\w.]+)(?: limit \d+)?"
    found = re.fullmatch(pattern, _statement(query))
    if not found or (client == "psql" and re.fullmatch(_SQL_VALUES, found[1])):
        raise Unknown("this query")
    if client == "mysql" and found[1].lower() == "dual":
        # DUAL means "no table", so `SELECT *` fails.
        if " * " in found[0]:
            raise Unknown("this query")
        return ""
    return f"#table={found[1]}"


def _used(query: str) -> str:
    """Return the database or keyspace that a query only names, or ""."""
    found = re.fullmatch(r"(?i)(?:use|desc(?:ribe)? keyspace) ([\w${}()]+)", _statement(query))
    return found[1] if found else ""


def _nc(line: Line) -> list[str]:
    if "unix" in line:
        return [f"unix://{line.word()}" + _attempt_limit("unix", line.get("attempt"))]
    host = line.word()
    if "numeric" in line and not is_address(host):
        # With -n, nc does not look up names.
        raise Unknown(line.named("numeric"))
    return [f"{host}:{line.word()}" + _attempt_limit("tcp", line.get("attempt"))]


def _dig(line: Line) -> list[str]:
    names, options = [], ""
    for word in line.words():
        if word in ("A", "AAAA", "CNAME", "NS", "SRV", "TXT"):
            options += f"#type={word}"
        elif word.startswith("@"):
            options += f"#server={word[1:]}"
        elif not re.fullmatch(
            r"\+(answer|noall|search|short|(retry|time|timeout|tries)=\d+)", word
        ):
            names.append(word)
    return [names[0] + options] if len(names) == 1 else []


def _getent(line: Line) -> list[str]:
    databases = {"hosts": "", "ahosts": "", "ahostsv4": "#type=A", "ahostsv6": "#type=AAAA"}
    options = databases.get(line.word())
    return [] if options is None else [name + options for name in line.words()]


def _nslookup(line: Line) -> list[str]:
    name, server = line.word(), line.word()
    kind = line.get("type")
    kind = kind if "$" in kind else kind.upper()
    return [name + (server and f"#server={server}") + (kind and f"#type={kind}")]


def _ping(line: Line) -> list[str]:
    """Translate `ping`. The gate sends no ICMP packets, and a name alone would prove less, so it needs a port."""
    line.ignore("numeric")
    return [f"{line.word()}:PORT"]


def _wait_for_port(line: Line) -> list[str]:
    """Translate Bitnami's `wait-for-port`."""
    target = f"{line.get('host', 'localhost')}:{line.word()}"
    return {"inuse": [target], "free": [f"not({target})"]}.get(line.get("state", "inuse"), [])


def _wait_for_it(line: Line) -> list[str]:
    targets = [line.address()] if "port" in line and "host" in line else []
    for word in line.words():
        if word.isdecimal() and targets:
            targets[-1] += f":{word}"
        else:
            targets.append(word)
    return targets


def _dockerize(line: Line) -> list[str]:
    """Translate `dockerize`. Return the words of its application, too, after `COMMAND`."""
    command = line.words()
    line.drop(*command)
    return [*line.all("wait"), *([COMMAND, *command] if command else [])]


def _postgresql(line: Line, path: str = "") -> str:
    """Return the server. Without a host, the clients use a Unix socket whose folder depends on their build."""
    host, port = line.get("host"), line.get("port", "5432")
    if host and not host.startswith("/"):
        return f"postgresql://{line.address()}{path}"
    socket = f"{host}/.s.PGSQL.{port}" if host else "PATH"
    # If PATH is a folder, the port selects the socket in it.
    server = "localhost" if host or port == "5432" else f"localhost:{port}"
    return f"postgresql://{server}{path}#unix-socket={socket}"


def _pg_isready(line: Line) -> list[str]:
    """Translate `pg_isready`, which does not log in. Its `-d` may also contain the server."""
    line.ignore("user")
    database, limit = line.get("database"), _attempt_limit("postgresql", line.get("attempt"))
    if url := re.fullmatch(r"\w+://(.*@|)([^/?]+)([^?]*)", database):
        line.drop(url[1], url[3])
        return [f"postgresql://{url[2]}{limit}"]
    if "://" in database and "?" in database:
        raise Unknown("the parameters in its URL")
    if all(re.fullmatch(_DATABASE_NAME, name) for name in _variables(database)):
        line.drop(database)
    # With a whole URL, the gate would log in.
    return [] if _is_url(database) or "=" in database else [_postgresql(line) + limit]


def _psql(line: Line) -> list[str]:
    database = line.get("database") or line.word()
    # PostgreSQL reads names without quotes in lower case.
    table = _table("psql", line.get("command")).lower()
    user = line.get("user") or line.word()
    if not _is_url(database):
        if "host" not in line:
            _schemeless(database)
        target = _postgresql(line, _path(database))
        return [] if "=" in database else [target + login(user or "USER", "$PGPASSWORD") + table]
    if may_be_login(database):
        raise Unknown(_LOGIN_IN_VARIABLE)
    if not user and (url := re.fullmatch(r"(\w+://)([\w.${}-]+)@([^@]*)", database)):
        # Before the host, the message would mask a user without a password.
        database, user = url[1] + url[3], url[2]
    if user or ("://" in database and "@" not in database):
        user = user or ("" if "user=" in database else "USER")
        database += login(user, None if "password=" in database else "$PGPASSWORD")
    return [database + table]


def _mysql_server(line: Line, path: str = "") -> str:
    """Return the server. For `localhost`, the clients use a Unix socket, unless an option selects TCP."""
    socket = line.get("socket")
    # With only a port, MariaDB's clients use TCP.
    protocol = line.get("protocol", "tcp" if line.get("port") and not socket else "socket")
    limit = _attempt_limit("mysql", line.get(Cause.CONNECT_TIMEOUT))
    if line.get("host", "localhost") == "localhost" and protocol.lower() == "socket":
        return f"mysql://localhost{path}#unix-socket={socket or 'PATH'}{limit}"
    return f"mysql://{line.address()}{path}{limit}"


def _mysql(line: Line) -> list[str]:
    """Translate `mysql` if it has a query."""
    if "execute" not in line:
        raise Unknown("mysql without the option -e")
    query = line.get("execute")
    word = "" if _used(query) else line.word()
    if word and "password" in line and not line.get("password"):
        # In `-p WORD`, mysql reads the word as the database. But it is usually the password.
        raise Unknown("a space after -p")
    database = _used(query) or word or line.get("database")
    table = "" if _used(query) else _table("mysql", query)
    return [_mysql_server(line, _path(database)) + line.login("USER") + table]


def _mysqladmin(line: Line) -> list[str]:
    """Translate `mysqladmin status`, and `mysqladmin ping`, which succeeds even if the login fails."""
    if line.take("ping"):
        line.ignore("user", "password")
        return [_mysql_server(line)]
    return [_mysql_server(line) + line.login("USER")] if line.take("status") else []


def _redis(line: Line) -> list[str]:
    if not line.take("ping") and "grep" in line:
        raise Unknown(line.named("grep"))
    if "url" in line:
        url = line.get("url")
        if may_be_login(url):
            raise Unknown(_LOGIN_IN_VARIABLE)
        # For redis-cli, a single word before the host is the password. In a target, it would be the user.
        return [re.sub(r"^\w+://(?=[^:@]+@)", r"\g<0>:", url) + line.login()]
    ca = f"#ca={line.get('cacert')}" if "cacert" in line else ""
    socket = f"#unix-socket={line.get('socket')}" if "socket" in line else ""
    where = ("localhost" if socket else line.address()) + _path(line.get("db")) + socket
    return [f"redis{'s' * ('tls' in line)}://{where}{line.login()}{ca}"]


def _s3(line: Line) -> list[str]:
    """Translate `aws s3 ls`, `aws s3api head-bucket` and `aws s3api head-object`."""
    if line.take("s3", "ls"):
        path = line.word().removeprefix("s3://")
        if "/" in path and not path.endswith("/"):
            # For `ls`, this is the start of a name. For the gate, it would be a whole name.
            raise Unknown("the start of an object's name")
    elif line.take("s3api", "head-bucket") or line.take("s3api", "head-object"):
        path = "/".join(filter(None, (line.get("bucket"), _text(line.get("key")))))
    else:
        raise Unknown
    scheme, _, server = line.get("endpoint-url", "https://s3.amazonaws.com").partition("://")
    if scheme not in ("http", "https"):
        raise Unknown(line.named("endpoint-url"))
    where = f"{server.rstrip('/')}/{path}"
    if path and "endpoint-url" not in line:
        # AWS's DNS servers find the region of a bucket if it is in the host's name.
        bucket, slash, key = path.partition("/")
        where = f"{bucket}.{server}{slash}{key}"
    keys = "#user=$(AWS_ACCESS_KEY_ID)#password-env=AWS_SECRET_ACCESS_KEY"
    return [f"{scheme.replace('http', 's3')}://{where}{keys}"]


def _mongodb(line: Line) -> list[str]:
    """Translate `mongosh` if its script needs only a server that answers."""
    ping = r"db\.(admin|run)Command\(\W*ping\W*(1\W*)?\)(\.ok)?|db\.version\(\)|quit\(\)|"
    if not re.fullmatch(ping, _statement(line.get("eval"))):
        raise Unknown(line.named("eval"))
    url = line.word() or f"mongodb://{line.address()}"
    # With a replica set or several hosts, mongosh needs the primary. A variable for the URL may contain them.
    is_direct = url.startswith("mongodb://") and not re.search(r"(?i),|replicaSet=", url)
    return [url] if is_direct and "/" not in line.get("host") else []


def _amqp(line: Line) -> list[str]:
    """Translate the commands for RabbitMQ that check the broker of this machine."""
    checks = ("await_startup", "check_port_connectivity", "check_running", "ping", "status")
    return ["amqp://localhost"] if line.word() in checks else []


def _cassandra(line: Line) -> list[str]:
    """Translate `cqlsh`, if it has a query."""
    query = line.get("execute")
    if not query or not (_used(query) or re.fullmatch(_ANY_QUERY["cqlsh"], _statement(query))):
        raise Unknown("this query" if query else "cqlsh without the option -e")
    where = (":".join(line.words()) or "localhost") + _path(_used(query) or line.get("keyspace"))
    limit = _attempt_limit(
        "cassandra", line.get(Cause.CONNECT_TIMEOUT), line.get("request-timeout")
    )
    return [f"cassandra://{where}{line.login()}{'#tls' * ('ssl' in line)}{limit}"]


def _clickhouse(_line: Line) -> list[str]:
    """Return no target, because the gate does not speak the native protocol of ClickHouse."""
    return []


def _session(line: Line, servers: str) -> str:
    """Return the target for a tool that only connects to ZooKeeper. The application may create its chroot later."""
    hosts, _, chroot = servers.partition("/")
    line.drop(chroot)
    if re.search(r"(?<!:)\$$", VARIABLE.sub("$", hosts)):
        # The variable may end with a chroot.
        raise Unknown("a variable that may contain a chroot")
    return f"zookeeper://{hosts}"


def _cub(line: Line) -> list[str]:
    """Translate the commands that Confluent's images use to wait."""
    command, what, limit = line.word(), line.word(), time_limit(line.word("0"))
    if command == "kafka-ready" and "bootstrap-servers" in line:
        return [*limit, f"kafka://{line.get('bootstrap-servers')}#brokers={what or 1}"]
    return [*limit, _session(line, what)] if command == "zk-ready" else []


def _grpc(line: Line) -> list[str]:
    service = f"#service={_text(line.get('service'))}" if "service" in line else ""
    limit = _attempt_limit("grpc", line.get(Cause.CONNECT_TIMEOUT), line.get("rpc-timeout"))
    return [f"grpc{'s' * ('tls' in line)}://{line.get('addr')}{service}{limit}"]


def _influxdb(line: Line) -> list[str]:
    scheme, _, place = line.get("host", "http://localhost:8086").partition("://")
    tls = "#tls" if scheme == "https" else ""
    return [f"influxdb://{_pathless(place)}{tls}"] if line.take("ping") else []


def _kafka(line: Line) -> list[str]:
    return [f"kafka://{line.get('bootstrap-server', 'localhost')}"]


def _minio(line: Line) -> list[str]:
    """Translate `mc ready` for the alias `local`, which exists from the start. `mc alias set` writes a file."""
    return ["s3://localhost:9000"] if line.take("ready", "local") else []


def _temporal(line: Line) -> list[str]:
    line.take("operator")
    target = f"temporal://{line.get('address', 'localhost')}"
    return [target] if line.take("cluster", "health") else []


def _zookeeper(line: Line) -> list[str]:
    """Translate `zkServer.sh status`, and `zkCli.sh` if it names a server."""
    if not line.take("status") and "server" not in line:
        raise Unknown
    servers = line.get("server", "localhost")
    if not line.take("ls"):
        return [_session(line, servers)]
    return [f"zookeeper://{servers}{line.word().removesuffix('/')}"]


def _zookeeper_shell(line: Line) -> list[str]:
    """Translate Kafka's `zookeeper-shell` if it reads a znode."""
    server = line.word()
    if "/" in server or not (line.take("get") or line.take("ls")):
        raise Unknown
    znode = line.word()
    return [f"zookeeper://{server}{znode.removesuffix('/')}"] if znode.startswith("/") else []


def _etcd(line: Line) -> list[str]:
    """Translate `etcdctl endpoint health`. It needs every endpoint, but a target needs only one of its hosts."""
    hosts = line.get("endpoints", "localhost:2379")
    if "https://" in hosts or not line.take("endpoint", "health"):
        raise Unknown
    # Unlike etcdctl 3.4, version 3.6 fails while the cluster has an alarm.
    return [
        f"etcd://{_schemeless(host).removeprefix('http://')}#alarms" for host in hosts.split(",")
    ]


def _wait_on(line: Line) -> list[str]:
    """Translate `wait-on` and `wait-port`, which write `tcp:5432` and `:5432` for a port of this machine."""
    line.ignore("output")
    places = [re.sub(r"^(https?)-get:", r"\1:", word) for word in line.words()]
    places = [re.sub(r"^(tcp:|:)?(?=\d+$)", "localhost:", place) for place in places]
    if not all(":" in place or _is_url(place) for place in places):
        # For wait-on, a name alone is a file.
        raise Unknown("a file for wait-on")
    limit = time_limit(f"{line.get('timeout')}ms") if "timeout" in line else []
    return [*limit, *(place.removeprefix("tcp:") for place in places)] if places else []


def _curl(line: Line) -> list[str]:
    fails, follows = "fail" in line, "location" in line
    statuses = _statuses(fails=fails, follows=follows)
    if "retry" in line and not fails:
        # curl retries after some statuses, which depend on its version. In the end, it accepts even those.
        raise Unknown("the option --retry without -f")
    if "compressed" in line and "grep" in line:
        # The gate does not decompress a page.
        raise Unknown("the option --compressed with grep")
    # The time to connect is a part of the total time.
    limit = line.get("max-time", line.get(Cause.CONNECT_TIMEOUT))
    return _pages(line, statuses, limit, follows=follows)


def _wget(line: Line) -> list[str]:
    if "output" not in line and "spider" not in line:
        # The gate does not save the page.
        raise Unknown("a download")
    return _pages(line, "", line.get("timeout"), follows=True)


def _pages(line: Line, statuses: str, limit: str, *, follows: bool) -> list[str]:
    """Translate `curl` and `wget`. The command waits `limit` seconds for a page, and `follows` redirects, or not."""
    if line.get("output", "-") not in ("-", "/dev/null"):
        # The gate does not save the page.
        raise Unknown(line.named("output"))
    if line.get("request", "GET") not in ("GET", "OPTIONS"):
        # A loop ends after one success, but the gate may repeat a request that changes data. With `-X HEAD`,
        # curl waits for a body that never comes.
        raise Unknown(line.named("request"))
    urls = [*line.all("url"), *line.words()]
    if len(urls) != 1:
        raise Unknown
    tls = f"#ca={line.get('cacert')}" if "cacert" in line else ""
    tls = "#insecure" if "insecure" in line else tls
    options = "#method=HEAD" if "head" in line else ""
    for name, option in (("request", "method"), ("unix-socket", "unix-socket")):
        if name in line:
            options += f"#{option}={line.get(name)}"
    if "user" in line:
        user, colon, password = line.get("user").partition(":")
        if "$" in user and not colon:
            # The variable also contains the password, or curl would prompt for it.
            raise Unknown(_LOGIN_IN_VARIABLE)
        if not password or (len(user) > _LONGEST_USER and "$" not in user):
            # Many web services take an API key as the user, and a target would show it in the log.
            raise Unknown("a user that may be an API key")
        line.drop(password)
        options += login(user, password)
    for header in line.all("header"):
        name, _, value = header.partition(":")
        if not value.strip():
            # This removes a header, or reads headers from a file.
            raise Unknown(line.named("header"))
        if is_harmless_header(name, value):
            # `quoted` would encode `$(NAME)`.
            value = VARIABLE.sub(r"${\1\2\3}", value.strip())
            options += f"#header={name}: {quoted(value)}"
            continue
        # The value belongs in a file.
        line.drop(value)
        if name.lower() == "authorization" and value.strip().lower().startswith("bearer "):
            options += "#token-file=PATH"
        else:
            options += f"#header-file={name}=PATH"
    options += _expectation(line, statuses, follows=follows)
    options += "#redirects=any" * follows
    options += _attempt_limit("http", limit)
    url = _page(urls[0])
    server = re.fullmatch(r"http://([^/@]+:(\d+))/?", url)
    if server and (scheme := usual_scheme(server[2])):
        # People use curl to test the port of a database.
        expects = any(name in line for name in ("grep", "header", "unix-socket", "user"))
        return [] if expects else [f"{scheme}://{server[1]}{_attempt_limit(scheme, limit)}"]
    if tls and url.startswith("http://"):
        if follows:
            # The option matters after a redirect to https://, but an http:// target cannot have it.
            name = "insecure" if "insecure" in line else "cacert"
            raise Unknown(f"{line.named(name)} with redirects from http://")
        tls = ""
    return [url + tls + options]


def _statuses(*, fails: bool, follows: bool) -> str:
    """Return the options for the statuses that a tool accepts. The gate does not follow a status that it accepts."""
    if follows:
        return "" if fails else "#status=2xx#status=400-599"
    return "#status=200-399" if fails else "#status=200-599"


def _exact_status(status: str, *, follows: bool) -> str:
    """Return the options for a tool that needs one status. Unlike curl, the gate follows redirects by default."""
    if follows and status.startswith("3"):
        # The tool would follow this redirect, but the gate would accept it.
        raise Unknown("a redirect as the expected status")
    return f"#status={status}{'' if follows else '#redirects=none'}"


def _expectation(line: Line, statuses: str, *, follows: bool) -> str:
    """Return the options for the pattern that grep looks for in the output of curl or wget, and for the status."""
    pattern = line.get("grep")
    discards = "spider" in line or line.get("output") == "/dev/null"
    # curl writes the headers to its output file, and wget writes them to standard error.
    sources = [name for name in ("head", "include") if name in line and not discards]
    sources += ["server-response"] * ("server-response" in line)
    has_headers = bool(sources)
    if "write-out" in line:
        if not re.fullmatch(r"%\{(http|response)_code\}(\\n)?", line.get("write-out")):
            raise Unknown(line.named("write-out"))
        sources.append("write-out")
    status = re.fullmatch(r"(?:HTTP/\S+ )?(\d{3})(?: \w+)?", pattern)
    if status and (has_headers or (sources and pattern == status[1])):
        return _exact_status(status[1], follows=follows)
    if pattern and (sources or discards):
        # The gate searches the body, but grep gets other text, or none.
        raise Unknown(line.named("grep"))
    if "missing authentication" in pattern:
        # Elasticsearch's own example waits until the server requires a login.
        if not statuses.endswith("599"):
            # wget and `curl -f` do not print the page of an error.
            raise Unknown(line.named("grep"))
        statuses = _exact_status("401", follows=follows)
    return statuses + (pattern and f"#contains={_literal(pattern)}")


def _page(url: str) -> str:
    """Return the URL of a page as curl reads it."""
    url = url.partition("#")[0]
    if re.search(r"\{|\[\w+-", VARIABLE.sub("", url)):
        # curl expands `{a,b}` and `[1-3]` into several URLs.
        raise Unknown("a pattern in a URL")
    if not {".", ".."}.isdisjoint(url.partition("?")[0].split("/")):
        # curl resolves these segments, but the gate sends them.
        raise Unknown("a URL with . or .. in its path")
    return url if _is_url(url) else f"http://{_schemeless(url)}"


def _wait4x(line: Line) -> list[str]:
    kind, places = line.word(), line.words()
    if kind == "http":
        status, text, path = (
            line.get(f"expect-{name}") for name in ("status-code", "body-regex", "body-json")
        )
        if not re.fullmatch(r"[\w.-]*", path):
            raise Unknown(line.named("expect-body-json"))
        options = (
            _exact_status(status, follows=True) if status else _statuses(fails=False, follows=True)
        )
        options += (text and f"#contains={_literal(text)}") + (path and f"#json={path}")
        options += "#insecure" if "insecure-skip-tls-verify" in line else ""
        places = [f"{_page(place)}{options}" for place in places]
    elif kind == "dns" and len(places) == 2:
        places = [f"{places[1]}#type={places[0]}"]
    elif kind == "exec":
        from .commands import translate_script

        # Each command of a script accounts for its own variables.
        line.drop(*places)
        places = [target for place in places for target in translate_script(place)]
    elif kind == "influxdb":
        places = [
            f"influxdb://{_pathless(_schemeless(place).removeprefix('http://'))}"
            for place in places
        ]
    elif kind == "temporal" and places[:1] == ["server"]:
        places = [f"temporal://{place}" for place in places[1:]]
    elif kind == "mysql":
        places = [place if _is_url(place) else f"mysql://{_schemeless(place)}" for place in places]
    elif kind == "mongodb":
        if any("://" not in place or re.search("(?i)direct", place) for place in places):
            raise Unknown
        # wait4x pings the primary, unless the connection is direct.
        places = [f"{place}#role=primary" for place in places]
    elif kind not in ("kafka", "postgresql", "rabbitmq", "redis", "tcp"):
        raise Unknown
    # For other kinds, a failed check does not mean that the service is gone.
    inverts = kind == "tcp" and "invert-check" in line
    return [f"not({place})" for place in places] if inverts else places


def _literal(pattern: str) -> str:
    """Return the text that a pattern for grep matches. Raises Unknown if it may match other texts."""
    if re.search(r"\$[{(]", pattern):
        raise Unknown("a pattern that the shell expands")
    if not isinstance(pattern, Fixed) and re.search(r"[][\\.*+?^$|(){}]", pattern):
        raise Unknown("a regular expression")
    return quoted(pattern)


def _test(line: Line) -> list[str]:
    """Translate `test`. A size needs a regular file, and a final slash needs a folder."""
    if "socket" in line:
        return [f"unix://{line.get('socket')}"]
    endings = {"exists": "", "file": "#min-size=0", "folder": "/", "size": "#min-size=1"}
    kind = next((kind for kind in endings if kind in line), "exists")
    if re.search(r"[*?[]", line.get(kind)):
        # A shell expands these characters.
        raise Unknown("a wildcard in a path")
    path = re.sub("[ #%]", lambda found: quoted(found[0]), line.get(kind))
    target = f"file://{path.removesuffix('/') if kind == 'folder' else path}{endings[kind]}"
    # `test ! -s` fails for a folder, but `not(...)` would be ready.
    return [f"not({target})" if kind != "size" and line.take("!") else target] if path else []


def _shell(line: Line) -> list[str]:
    from .commands import translate_script

    # Each command of the script accounts for its own variables.
    line.drop(line.get("command"))
    return translate_script(line.get("command"))


_MYSQL = "host/h port/P user/u password socket/S connect-timeout protocol"
_CQLSH = "user/u password/p connect-timeout request-timeout"
_POSTGRESQL = "host/h port/p username/U dbname/d"
_REDIS = "host/h port/p socket/s pass/a user db/n url/u cacert"
_CURL = (
    "cacert connect-timeout header/H max-time/m output/o request/X retry retry-delay unix-socket url "
    "user/u write-out/w"
)
_CURL_FLAGS = (
    "compressed fail/f fail-with-body head/I include/i insecure/k location/L retry-all-errors retry-connrefused "
    "show-error/S silent/s verbose/v"
)
_WAIT4X = (
    "timeout/t interval/i expect-status-code expect-body-regex expect-body-json backoff-policy"
)
_WAIT4X_FLAGS = "invert-check/v insecure-skip-tls-verify quiet/q no-color"
_WGET = "header output-document/O timeout/T tries/t"
_WGET_FLAGS = "no-check-certificate no-verbose quiet/q spider server-response/S"
# For each tool: its options with a value, its options without a value, and the function that translates it.
TOOLS: dict[str, tuple[str, str, Callable[[Line], list[str]]]] = {
    "[": ("socket/S exists/e file/f folder/d size/s", "", _test),
    "aws": ("endpoint-url bucket key", "recursive", _s3),
    "clickhouse-client": ("", "", _clickhouse),
    "cqlsh": (f"{_CQLSH} execute/e keyspace/k", "ssl", _cassandra),
    "cub": ("bootstrap-servers/b", "", _cub),
    "curl": (_CURL, _CURL_FLAGS, _curl),
    "dig": ("", "", _dig),
    "dockerize": ("wait timeout wait-retry-interval", "+", _dockerize),
    "etcdctl": ("endpoints", "", _etcd),
    "getent": ("", "", _getent),
    "grpc_health_probe": ("addr service connect-timeout rpc-timeout", "tls", _grpc),
    "influx": ("host", "", _influxdb),
    "kafka-topics": ("bootstrap-server", "list", _kafka),
    "mc": ("", "json quiet/q", _minio),
    "mongosh": ("host port eval", "quiet", _mongodb),
    "mysql": (f"{_MYSQL} database/D execute/e", "silent/s", _mysql),
    "mysqladmin": (_MYSQL, "silent/s", _mysqladmin),
    "nc": ("attempt/w interval/i", "zero/z verbose/v numeric/n unix/U", _nc),
    "nslookup": ("type", "", _nslookup),
    "pg_isready": (f"{_POSTGRESQL} attempt/t", "quiet/q", _pg_isready),
    "ping": ("count/c interval/i attempt/W", "quiet/q numeric/n", _ping),
    "psql": (f"{_POSTGRESQL} command/c", "no-password/w quiet/q tuples-only/tA", _psql),
    "rabbitmq-diagnostics": ("", "quiet/q silent/s", _amqp),
    "redis-cli": (_REDIS, "tls no-auth-warning", _redis),
    "sh": ("command/c", "errexit/e trace/x nounset/u", _shell),
    "temporal": ("address", "", _temporal),
    "wait-for-it": ("host/h port/p timeout/t", "strict/s quiet/q", _wait_for_it),
    "wait-for-port": ("host/h state/s timeout/t", "", _wait_for_port),
    "wait-on": ("interval/i timeout/t", "log/l verbose/v", _wait_on),
    "wait-port": ("timeout/t output/o", "wait-for-dns", _wait_on),
    "wait4x": (_WAIT4X, _WAIT4X_FLAGS, _wait4x),
    "wget": (_WGET, _WGET_FLAGS, _wget),
    "zkServer": ("server", "", _zookeeper),
    "zookeeper-shell": ("", "", _zookeeper_shell),
}
