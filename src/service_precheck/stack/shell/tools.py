"""The clients and waiters that the reader knows. To add one, add a row to `TOOLS`."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import lru_cache


class Role(Enum):
    """The meaning of an option or an operand."""

    # A host, `HOST:PORT`, a URL, or several of them with commas.
    ADDRESS = auto()
    PORT = auto()
    # An operand of wait-on, such as `tcp:3000`, `http-get://api/health` or a path.
    WAIT_ON_RESOURCE = auto()
    # The name of a database, or a connection string.
    DATABASE = auto()
    PASSWORD = auto()
    QUERY = auto()
    # The timeout of the whole wait.
    TIMEOUT = auto()
    # The tool connects to another address, such as that of a proxy.
    DETOUR = auto()
    # A value that does not affect the result, and one that a suggestion leaves out.
    IGNORED = auto()
    LEFT_OUT = auto()
    # The parts of a request to Kubernetes.
    OBJECT = auto()
    NAMESPACE = auto()
    SELECTOR = auto()
    CONDITION = auto()
    # Flags: the tool fails for an HTTP error, follows redirects, waits for the opposite, or uses
    # UDP instead of TCP.
    FAILS = auto()
    FOLLOWS = auto()
    INVERTS = auto()
    UDP = auto()


@dataclass(frozen=True)
class Tool:
    """How to read the arguments of a program.

    scheme: the scheme of the target that checks the same.
    operands: the meanings of the arguments that are not options.
    options: the options that take a value. A key lists spellings. A text in place of a role is an
        option of the target, with `{}` for the value.
    flags: the same for options without a value.
    verbs: a pattern for the words that select a check, and are not operands.
    implied: flags whose effect the tool always has.
    variables: the variables that it reads in place of missing arguments.
    repeats: True if the last operand may occur several times.
    retries: True if the tool retries on its own.
    is_local: True if the host is localhost by default.
    takes_lone_port: True if an address may be `PORT` or `:PORT`, for localhost.
    """

    scheme: str
    operands: tuple[Role | str, ...] = ()
    options: Mapping[str, Role | str] = field(default_factory=dict)
    flags: Mapping[str, Role | str] = field(default_factory=dict)
    verbs: str = ""
    implied: tuple[Role, ...] = ()
    variables: Mapping[Role, str] = field(default_factory=dict)
    repeats: bool = False
    retries: bool = False
    is_local: bool = False
    takes_lone_port: bool = False


_ADDRESS = (Role.ADDRESS,)
_HOST_AND_PORT = (Role.ADDRESS, Role.PORT)
_SERVER: dict[str, Role | str] = {"-h --host --hostname": Role.ADDRESS, "-p --port": Role.PORT}
_MYSQL: dict[str, Role | str] = {
    "-h --host": Role.ADDRESS,
    "-P --port": Role.PORT,
    "-u --user": "#user={}",
    "-p --password": Role.PASSWORD,
    "-D --database": Role.DATABASE,
    "-e --execute": Role.QUERY,
    "-S --socket": Role.DETOUR,
    "--protocol --connect-timeout": Role.IGNORED,
}
_LIBPQ = {Role.ADDRESS: "PGHOST", Role.PORT: "PGPORT"}
_KUBERNETES: dict[str, Role | str] = {
    "-n --namespace": Role.NAMESPACE,
    "-l --selector": Role.SELECTOR,
    "--for": Role.CONDITION,
    "--timeout": "#timeout={}",
    "--context": "#context={}",
    "--kubeconfig": "#kubeconfig={}",
    "-o --output -f --filename": Role.LEFT_OUT,
}

# The keys are patterns for the names of programs, which may end with `.sh`. The first match counts.
TOOLS = {
    "nslookup|host": Tool("dns", (Role.ADDRESS, "#server={}"), {"-type -t": "#type={}"}),
    "dig": Tool("dns", _ADDRESS, {"-t": "#type={}"}, verbs=r"\+.*|A"),
    "getent": Tool("dns", _ADDRESS, verbs=r"a?hosts(v[46])?"),
    "ping": Tool("dns", _ADDRESS, {"-c -i -w -W": Role.IGNORED}, {"-q -n -4": Role.IGNORED}),
    "nc|ncat|netcat|telnet|/dev/tcp": Tool(
        "tcp",
        _HOST_AND_PORT,
        {"-w -i -q --wait": Role.IGNORED, "-x --proxy": Role.DETOUR, "-l -p -U": Role.LEFT_OUT},
        {"-z -v -n -d -N -t": Role.IGNORED, "-4 -6": Role.LEFT_OUT, "-u --udp": Role.UDP},
    ),
    "curl": Tool(
        "http",
        _ADDRESS,
        {
            "--url": Role.ADDRESS,
            "--cacert": "#ca={}",
            "-x --proxy --preproxy --socks5 --socks5-hostname --socks4 --socks4a": Role.DETOUR,
            "--connect-to --resolve --unix-socket --abstract-unix-socket": Role.DETOUR,
            "--connect-timeout --retry --retry-delay": Role.IGNORED,
            "-A -d --data --data-binary --data-raw --data-urlencode --json -e --referer -F --form "
            "-H --header -m --max-time -o --output -u --user -w --write-out -X": Role.LEFT_OUT,
        },
        {
            "-f --fail --fail-with-body": Role.FAILS,
            "-L --location": Role.FOLLOWS,
            "-k --insecure": "#insecure",
            "-I --head": "#method=HEAD",
            "-s --silent -S --show-error -v --verbose --retry-connrefused": Role.IGNORED,
            "-i -g -O -4 -6": Role.LEFT_OUT,
        },
    ),
    "wget": Tool(
        "http",
        _ADDRESS,
        {"-t --tries": Role.IGNORED, "-O -T --timeout --header --post-data": Role.LEFT_OUT},
        {"--no-check-certificate": "#insecure", "-q --quiet --spider -S -nv": Role.IGNORED},
        implied=(Role.FAILS, Role.FOLLOWS),
    ),
    "pg_isready": Tool(
        "postgresql",
        options=_SERVER | {"-d --dbname": Role.DATABASE, "-U --username -t": Role.LEFT_OUT},
        flags={"-q --quiet": Role.IGNORED},
        variables=_LIBPQ,
        is_local=True,
    ),
    "psql": Tool(
        "postgresql",
        (Role.DATABASE,),
        {
            **_SERVER,
            "-d --dbname": Role.DATABASE,
            "-U --username": "#user={}",
            "-c --command": Role.QUERY,
        },
        {"-q -t -A -w": Role.IGNORED},
        variables=_LIBPQ,
        is_local=True,
    ),
    "mysqladmin|mariadb-admin": Tool(
        "mysql", (), _MYSQL, {"-s --silent": Role.IGNORED}, verbs="ping|status", is_local=True
    ),
    "mysql(sh|show|check|dump)?|mariadb": Tool("mysql", (), _MYSQL, {"-s -N": Role.IGNORED}),
    "(redis|valkey)-cli": Tool(
        "redis",
        options={
            **_SERVER,
            "-u": Role.ADDRESS,
            "-n": Role.DATABASE,
            "--user": "#user={}",
            "-a --pass": Role.PASSWORD,
            "-s": Role.DETOUR,
        },
        flags={"--tls": "#tls", "--no-auth-warning": Role.IGNORED},
        verbs="ping|PING",
        is_local=True,
    ),
    "mongo(sh)?": Tool(
        "mongodb",
        (Role.DATABASE,),
        {
            "--host": Role.ADDRESS,
            "--port": Role.PORT,
            "-u --username": "#user={}",
            "-p --password": Role.PASSWORD,
        },
        {"--tls": "#tls", "--quiet": Role.IGNORED},
    ),
    "cqlsh": Tool("cassandra", _HOST_AND_PORT, {"-u": "#user={}", "-p": Role.PASSWORD}),
    "etcdctl": Tool("etcd", options={"--endpoints": Role.ADDRESS}, verbs="endpoint|health"),
    "kafka-.+|cub": Tool("kafka", options={"-b --bootstrap-server": Role.ADDRESS}),
    "zkCli|zookeeper-shell": Tool("zookeeper", _ADDRESS, {"-server": Role.ADDRESS}),
    "temporal|tctl": Tool("temporal", options={"--address": Role.ADDRESS}, verbs="cluster|health"),
    "grpc.health.probe": Tool(
        "grpc", options={"-addr --addr": Role.ADDRESS, "-service --service": "#service={}"}
    ),
    "clickhouse-client|cockroach|influx|pulsar": Tool(
        "tcp", options={"-h -host --host -server": Role.ADDRESS, "-port --port": Role.PORT}
    ),
    "kubectl|oc": Tool(
        "kube",
        (Role.OBJECT,),
        _KUBERNETES,
        {"--all": "#all", "-A --all-namespaces": "#all-namespaces", "-w --watch": Role.IGNORED},
        repeats=True,
    ),
    "k8s-wait-for": Tool("kube", (Role.OBJECT,), _KUBERNETES, repeats=True, retries=True),
    "dockerize": Tool(
        "tcp",
        options={
            "-wait --wait": Role.ADDRESS,
            "-timeout --timeout": Role.TIMEOUT,
            "-wait-retry-interval": "#interval={}",
            "-wait-http-header -template -stdout -stderr": Role.LEFT_OUT,
        },
        retries=True,
    ),
    "wait4x": Tool(
        "tcp",
        _ADDRESS,
        {
            "-t --timeout": Role.TIMEOUT,
            "--expect-status-code": "#status={}",
            "--expect-body-regex": "#matches={}",
            "--expect-header": "#expect-header={}",
        },
        {"-v --invert-check": Role.INVERTS, "-q --quiet": Role.IGNORED},
        verbs="tcp|http|dns|A|influxdb|kafka|mongodb|mysql|postgresql|rabbitmq|redis",
        repeats=True,
        retries=True,
    ),
    "wait-for-port": Tool("tcp", (Role.PORT,), _SERVER, retries=True, is_local=True),
    "wait-on": Tool(
        "tcp",
        (Role.WAIT_ON_RESOURCE,),
        {"-i --interval": Role.IGNORED},
        {"-r --reverse": Role.INVERTS, "-l --log -v --verbose": Role.IGNORED},
        repeats=True,
        retries=True,
    ),
    "wait-port": Tool("tcp", _ADDRESS, repeats=True, retries=True, takes_lone_port=True),
    # wait-for-it and its many relatives
    r"wait(?:[-_]|for)[\w.-]*|wait\.sh": Tool(
        "tcp",
        _ADDRESS,
        _SERVER | {"-t --timeout": Role.TIMEOUT},
        {"-s --strict -q --quiet": Role.IGNORED},
        repeats=True,
        retries=True,
    ),
    "(service-)?precheck": Tool("dns", _ADDRESS, verbs="check|wait", repeats=True, retries=True),
}
# The options that mean the same for almost every other program.
UNKNOWN_TOOL = Tool("tcp", options={"--host --hostname": Role.ADDRESS, "--port": Role.PORT})

# The targets for the operators of `test`.
FILE_TESTS = {
    "-e": "file://{}",
    "-f": "file://{}#min-size=0",
    "-s": "file://{}#min-size=1",
    "-d": "file://{}/",
    "-S": "unix://{}",
}
# The variables in which kubernetes-entrypoint looks for objects, and the kinds of these.
DEPENDENCY_KINDS = {
    "DEPENDENCY_SERVICE": "service",
    "DEPENDENCY_JOBS": "job",
    "DEPENDENCY_DAEMONSET": "daemonset",
}
# The first argument of k8s-wait-for.
WAIT_FOR_KIND = re.compile(r"(job|pod|service)(-w[re])?")
# The arguments of these programs never name a dependency.
INERT = frozenset(
    (":", "break", "continue", "echo", "error", "exit", "false", "info", "log", "print", "printf")
) | {"return", "set", "shift", "sleep", "true", "warn"}


@lru_cache
def tool_named(program: str) -> Tool | None:
    """Return the row for a program, or None."""
    for pattern, tool in TOOLS.items():
        if re.fullmatch(rf"(?:{pattern})(?:\.sh)?", program):
            return tool
    return None
