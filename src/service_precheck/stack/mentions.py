"""Find hosts and objects in the commands and variables of other people's programs.

This module does not parse shell. It looks for names in the places where a host or an object can be.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping

from service_precheck.core.errors import OperatorError
from service_precheck.kubernetes.kinds import built_in
from service_precheck.targets.grammar import parse
from service_precheck.targets.groups import Node
from service_precheck.targets.target import Target

from .names import LOCAL, place_of
from .objects import Stack, Workload

# `$NAME`, `$(NAME)`, `${NAME}` and `${NAME:-default}`
_VARIABLE = re.compile(r"\$(?:(\w+)|\((\w+)\)|\{(\w+)(?::?[-=]([^{}]*))?\})")
_ASSIGNMENT = re.compile(r"""(?<![\w-])(\w+)=["']?([\w.:/${}-]+)["']?(?=[;\n]| &&)""")
# Each way to set a variable, except for `NAME=$NAME` and `NAME=${NAME:-default}`.
_SETS = re.compile(
    r"""(?<![\w-])(?:(\w+)(?:\+=|=(?!"?\$(?:\1|\{\1(?::?-[^{}]*)?\})"?(?![^\s;,])))"""
    r"|for (\w+) in\b|(?:read|unset) (?=([\w -]*)))"
)
_SECRET = re.compile(r"PASS|PWD|SECRET|TOKEN|KEY$", re.IGNORECASE)
_HOST_VARIABLE = re.compile(r"(\w*?)(?:HOST|HOSTNAME|SERVER|ADDR|ADDRESS)")
# What to replace in a text before the search, in this order.
_REWRITES = tuple(
    (re.compile(pattern), replacement)
    for pattern, replacement in (
        (r"\\\n", " "),
        # Comments and messages
        (r"(?m)(?:^|\s)#.*", ""),
        (r"(?<![\w-])(?:echo|printf|print|info|warn|error|log)[ (](?:(?!\$\()[^\n;|&>`])*", ";"),
        (r"[\"']", ""),
        (r"(\|\||&&)\s+", r"\1 "),
        (r"[ \t]+", " "),
        # Logins, which may look like a host and a port
        (r"://\S*@", "://"),
        (r"(?<!\S)(?:[^\s@]+@|(?:-u|--user|--pass\w*)[ =]\S+ ?)", ""),
        # `-hdb` is the same as `-h db`.
        (r"((?:pg_isready|psql|(?<!lib/)mysql|mariadb)[^\n;|&]*? -h)(?=[a-z\d])", r"\1 "),
        # The owner of a file, which may look like this, too
        (r"chown(?: -\S+)*[ =]\S+", "chown"),
        (r"/dev/(?:tcp|udp)/([\w.-]+)/", r" /dev/tcp \1:"),
    )
)
# `for i in 0 1 2`, `for i in $(seq 0 2)` and `for i in {0..2}`
_COUNTER = re.compile(
    r"\bfor (\w+) in (?:(\d+(?: \d+){0,99})|(?:\$\(seq |\{)(\d\d?)(?: |\.\.)(\d\d?)[)}]) ?[;\n]"
)
# `db-$i.db`, a pod of the Service `db`
_SOME_POD = re.compile(r"(?<![\w.-])[\w-]+-\$\{?\w+\}?\.([\w-]+)")
_NAME = r"[a-z0-9][a-z0-9-]*(?:\.[a-z0-9][a-z0-9-]*)*"
_HOST = re.compile(
    rf"(?:\b(?P<scheme>\w+)://|(?<![\w./$}})%*-]))(?P<host>{_NAME})\.?"
    r"(?:[: ](?P<port>\d{2,5})(?![\w.:-])|(?![\w.$%{*=-])(?(scheme)|(?!/|:/)))"
)
_OPTIONS = r"(?: -[\w=-]+(?: \d+)?)*"
# These texts come before a host, even if the stack has no such Service.
_BEFORE_HOST = re.compile(
    rf"(?<![\w-])(?:(?:nslookup|getent a?hosts|nc -\w*z\w*){_OPTIONS} |--host(?:name)?[ =]"
    r"|(?:pg_isready|psql|mysql|mariadb|redis-cli)[^\n;|&]* -h ?)\Z"
)
# These texts come before a host, or before something else.
_BEFORE_SERVICE = re.compile(
    rf"(?:\b(?:curl|dig|host|nc|ncat|ping|wget){_OPTIONS} |(?: -[hH]|-server) |(?i:host)=)\Z"
)
# These texts come before `NAME PORT`. In `--state=open 6379`, the number belongs to the next argument.
_BEFORE_PAIR = re.compile(
    r"(?:^|(?:\bn(?:et)?c(?:at)?\b|telnet|until|wait|check|connect)[^\n;|&]* )\Z"
)
# These words may come before the name of a program.
_BEFORE_PROGRAM = (
    r"(?>(?:[!{]|until|while|if|elif|then|else|do|exec|env|retry\w*|timeout|[-\d]\S*|\w+=\S*"
    r"|(?:\S*/)?(?:ba|da|a)?sh|pipefail) )*(?:\w+=)?(?:\S*/)?"
)
_DATABASE_CLIENTS = (
    r"pg_isready|psql|mysql\w*|mariadb[\w-]*|(?:redis|valkey)-cli|mongo(?:sh)?|clickhouse-client|cqlsh"
    r"|cockroach|etcdctl|influx|kafka-[\w.-]+|pulsar|zk\w+\.sh|temporal|tctl|grpc.health.probe"
)
_HOST_OPTION = r"(?:-h|--?(?:host|hostname|addr|address|endpoints|server|bootstrap-server))[ =]"
# The commands of known clients and waiters, up to their target.
_CLIENTS = (
    # The first URL, unless it is a part of the request
    r"(?:curl|wget)(?!.*(?:://|(?::| -[deFH]| --(?:\S*data\S*|form|header|referer)) $)).*(?: |--url=)",
    r"(?:nc|ncat|netcat|telnet|nslookup|dig|host|ping|getent \w+)(?: [-+\d]\S*)* ",
    rf"(?:{_DATABASE_CLIENTS})(?:(?: .*)? {_HOST_OPTION}|(?: -(?![ce] )\S+(?: [^-\s]\S*)?)* )",
    r"dockerize(?: -\S+(?: [^-\s]\S*)?)* --?wait[ =]",
    # A script such as wait-for-it.sh. The first other word starts the command that it runs afterwards.
    rf"wait[\w.-]*(?: (?=[-\d]|\S+:)\S+)* (?:{_HOST_OPTION})?",
    r"(?:wait4x|service-precheck|precheck (?:check|wait))(?: .*)? ",
)
_BEFORE_TARGET = re.compile(rf"{_BEFORE_PROGRAM}(?:{'|'.join(_CLIENTS)})|.*/dev/tcp ")
# `while nc -z db 80` waits until the host is gone. The `;` is what remains of an `echo`.
_UNTIL_GONE = re.compile(r"\b(?:while|until !) (?!!)[( ]*;?[^\n;|&(`]*\Z")
# The end of a list of commands. In `;>` and `;|`, the `;` is what remains of an `echo`.
_LIST_END = re.compile(r"\n|;(?![>|])")
# `A || B` and `while ! A && ! B` need only one of the two. `A || exit 1` and `while ! A || ! B` need A.
_ALTERNATIVES = re.compile(
    r"\|\|[ ({]*+(?!$|!|;>&|(?:continue|exit|false|return|sleep)\b)|\bwhile .*&&"
)
# The commands that start a loop, leave it early, or close it. A loop with `while true` has no condition that ends it.
_LOOP_COMMAND = re.compile(
    r"(?:^|[\n;&|({]|(?<= )(?:-\w*c|do|then|else) ) ?(?:(?P<endless>for|while (?:true|:|sleep \S+|\[ 1 \])(?= ?[;\n]))"
    r"|(?P<condition>while|until)|(?P<way_out>break|exit 0|return 0)|done)(?![\w=.-])"
)
# With these options, curl connects to another address than the one in its URL. A `&` may be a part of this URL.
_DETOUR = re.compile(
    r"\bcurl(?=(?:[^\n;|&]|&\w)* (?:-[a-zA-Z]*x|--(?:connect-to|resolve|\S*unix-socket|(?:pre)?proxy|socks)))"
    r"[^\n;|&]*"
)
# An init container may run a database in the background to fill it.
_STARTS_SERVER = re.compile(r"(?<![&<>|])&(?![&>])|start|--fork|daemon")
# The port in a later argument of the same command. For the clients of MySQL and MongoDB, -p is the password.
_LATER_PORT = re.compile(r"[^\n;|&]*? (?:--port[ =]|port=|-P ?|(-p ?))(\d{2,5})(?!\S*[\w.])")
# Words that a number may follow, although it is not a port.
_NOT_HOSTS = frozenset(
    (
        *("after", "chgrp", "chmod", "chown", "count", "exit", "for", "head", "in", "kill"),
        *("limit", "port", "retries", "return", "seq", "sleep", "status", "tail", "timeout", "to"),
        *("ulimit", "umask", "usleep", "wait"),
    )
)
_KINDS = r"jobs?|deploy(?:ments?)?|statefulsets?|sts|daemonsets?|ds|services?|svc|endpoints|pods?"
# `job/migrate`, `job migrate` and `pod -l app=db`. k8s-wait-for also has `job-wr` and `job-we`.
_OBJECT = re.compile(
    rf"(?<![\w.-])({_KINDS})(?:\.apps|\.batch|-w[re])?"
    rf"(?:[/ ]({_NAME})(?![\w$-])| [^\n;|&]*?(?<= )(?:-l ?|--selector[ =])([\w./=,-]+))"
)
# A pod may meet such a condition of `kubectl wait` long before it is ready.
_NOT_FOR_READY = re.compile(r"(?i)--for[ =](?!condition=(?:containers)?ready(?:=true)?(?![\w=]))")
_NAMESPACE = re.compile(r"(?: -n | --namespace[ =]|/namespaces/)([^\s/;)]+)")


def expanded(words: str, values: Mapping[str, str]) -> str:
    """Return a text with the values of its variables. Unknown variables and secrets keep their names."""
    known: dict[str, str] = {**dict(_ASSIGNMENT.findall(words)), **values}
    unknown = changed(words, values)

    def value(found: re.Match[str]) -> str:
        name = found[1] or found[2] or found[3]
        # Kubernetes replaces `$(NAME)` before the script runs.
        if _SECRET.search(name) or (name in unknown and not found[2]):
            return found[0]
        return known.get(name, str(found[4] or found[0]))

    # The value of a variable may contain another one.
    return _VARIABLE.sub(value, _VARIABLE.sub(value, words))


def changed(words: str, values: Mapping[str, str]) -> set[str]:
    """Return the variables that may have several values in a script, or a value that the script computes."""
    known = {**dict(_ASSIGNMENT.findall(words)), **values}
    counts = Counter(name for one in _SETS.findall(words) for name in " ".join(one).split())
    # A plain assignment does no harm if it gives a variable its only value.
    counts.subtract(name for name, value in _ASSIGNMENT.findall(words) if value == known[name])
    return {name for name, count in counts.items() if count > 0}


def in_command(words: str, stack: Stack, workload: Workload) -> list[Target]:
    """Return the objects and hosts in a command."""
    words = _rewritten(words, stack, workload)
    hosts = (host for host, _ in _hosts(words, stack, workload))
    return _targets([*_objects(words, stack, workload), *hosts])


def of_clients(words: str, stack: Stack, workload: Workload) -> list[Target]:
    """Return the objects and hosts in a command that a known client or waiter takes as its target."""
    words = _only_certain(_rewritten(words, stack, workload))
    requests = re.findall(r"\b(?:kubectl|oc|curl|wget|wait[-_]for\S*) [^\n;|&]*", words)
    hosts = (host for host, start in _hosts(words, stack, workload) if _is_target(words[:start]))
    return _targets([*_objects("\n".join(requests), stack, workload), *hosts])


def on_localhost(words: str, stack: Stack, workload: Workload) -> list[Target]:
    """Return the targets of known clients and waiters in their own pod, unless the command may start a server."""
    words = _rewritten(words, stack, workload)
    if _STARTS_SERVER.search(words):
        return []
    words = _only_certain(words)
    return _targets(
        f"{one['host']}:{port}"
        for one in _HOST.finditer(words)
        if one["host"] in LOCAL and _is_target(before := words[: one.start()])
        if (
            port := one["port"]
            or _implied_port(one["scheme"], before[-120:], words[one.end() :][:200])
        )
    )


def _only_certain(words: str) -> str:
    """Return a script without the commands that may succeed although the hosts in them are down."""
    lists = _LIST_END.split(_DETOUR.sub("curl", _without_open_loops(words)))
    return "\n".join(one for one in lists if not _ALTERNATIVES.search(one))


def _without_open_loops(words: str) -> str:
    """Return a script without the loops that have several ways out, as in `A && break; B && break`."""
    # The start of each loop around the current command, and its number of ways out.
    loops: list[list[int]] = []
    for found in _LOOP_COMMAND.finditer(words):
        if found["endless"] or found["condition"]:
            loops.append([found.start(), 1 if found["condition"] else 0])
        elif loops and found["way_out"]:
            loops[-1][1] += 1
        elif loops:
            start, ways_out = loops.pop()
            if ways_out > 1:
                # Keep the length, so that the positions remain valid.
                words = words[:start] + ";" * (found.end() - start) + words[found.end() :]
    return words


def _is_target(before: str) -> bool:
    """Return True if the host after this text is the target of a known client or waiter."""
    before = re.sub(r"\$\([^()]*\)", "$", before[-500:])
    command = re.split(r"[\n;|&(`]| -- ", before)[-1].lstrip()
    return bool(_BEFORE_TARGET.fullmatch(command)) and not _UNTIL_GONE.search(before)


def _rewritten(words: str, stack: Stack, workload: Workload) -> str:
    """Return a command without the parts that would mislead the search."""
    words = re.sub(r"\$\(cat \S+/serviceaccount/namespace\)", workload.namespace, words)
    for pattern, replacement in _REWRITES:
        words = pattern.sub(replacement, words)

    def without_pod(found: re.Match[str]) -> str:
        # Any pod of a Service needs this Service. Among peers, the wait depends on the number of the pod.
        service = stack.services.get((workload.namespace, found[1]))
        return found[1] if service and not service.selects(workload) else found[0]

    return _SOME_POD.sub(without_pod, _unrolled(words))


def _unrolled(words: str) -> str:
    """Repeat each command that names a pod such as `db-$i.db`, once for each number of its `for` loop."""
    for name, listed, *ends in _COUNTER.findall(words):
        if words.count(f"for {name} in ") > 1:
            continue
        numbers = listed.split() or range(int(ends[0]), int(ends[1]) + 1)
        ordinal = re.compile(rf"(?<=\w-)\$(?:{name}|\{{{name}\}})(?=\.)")
        words = "".join(
            ";".join(ordinal.sub(str(one), piece) for one in numbers)
            if ordinal.search(piece)
            else piece
            for piece in re.split(r"([\n;|&])", words)
        )
    return words


def in_variables(values: Mapping[str, str], stack: Stack, workload: Workload) -> list[Target]:
    """Return the hosts in the values of variables. `DB_HOST` and `DB_PORT` belong together."""
    found: list[str] = []
    for name, given in values.items():
        if _SECRET.search(name) or "\n" in given:
            continue
        value = re.sub(r"(?<!\S)(\w\S*://)?\S*@", r"\1", expanded(given, values))
        if name in ("DEPENDENCY_SERVICE", "DEPENDENCY_JOBS", "DEPENDENCY_DAEMONSET"):
            # kubernetes-entrypoint: `name` or `namespace:name`, with commas between them
            kind = name.removeprefix("DEPENDENCY_").lower().removesuffix("s")
            for one in filter(None, value.split(",")):
                namespace, _, bare = one.strip().rpartition(":")
                found.append(_kube(kind, namespace or workload.namespace, bare, workload))
            continue
        if host := _HOST_VARIABLE.fullmatch(name):
            port = values.get(f"{host[1]}PORT") or values.get(f"{host[1]}PORT_NUMBER")
            if port and value and ":" not in value:
                value = ",".join(f"{one}:{port}" for one in value.split(","))
        if (workload.namespace, value) in stack.services:
            # Users and databases often have the name of a Service.
            found += [] if re.search(r"USER|(?<!HOST)NAME|DATABASE$|DB$", name) else [value]
        elif " " not in value.replace(", ", ",") or "://" in value:
            found += (one for one, _ in _hosts(value, stack, workload))
    return _targets(found)


def services_in(words: str, stack: Stack, workload: Workload) -> list[Target]:
    """Return the Services whose names appear anywhere in a text, and are not ordinary words."""
    names = re.findall(r"(?<![\w./-])\w+(?:-\w+)+(?![\w./-])", words)
    return _targets(name for name in names if (workload.namespace, name) in stack.services)


def _hosts(words: str, stack: Stack, workload: Workload) -> Iterator[tuple[str, int]]:
    """Yield each host in a text, with its port if the text shows it, and the position where it starts."""
    for found in _HOST.finditer(words):
        scheme, host, port = found["scheme"], found["host"], found["port"] or ""
        place = place_of(host, workload.namespace, stack)
        if place is None or host in _NOT_HOSTS or not re.search("[a-z]{2}|^[a-z]", host):
            continue
        if place.service == "kubernetes":
            # A request to the API server is only the means to wait for something else.
            continue
        service = stack.services.get((place.namespace, place.service))
        before = words[max(0, found.start() - 120) : found.start()]
        is_host = scheme or ".svc" in host or _BEFORE_HOST.search(before)
        if is_host or (service and ("." in host or _BEFORE_SERVICE.search(before))):
            port = port or _implied_port(scheme, before, words[found.end() :][:200])
            yield f"{host}:{port}" if port else host, found.start()
        elif port:
            is_pair = ":" in found[0] or _BEFORE_PAIR.search(before)
            is_usual = port in ("80", "443") or len(port) > 3
            if (is_pair and is_usual) or (service and int(port) in service.ports):
                yield f"{host}:{port}", found.start()


def _implied_port(scheme: str | None, before: str, after: str) -> str:
    """Return the port of a host that no port follows directly, or "" if it is unknown."""
    if after.startswith(":"):
        return ""
    if scheme:
        return {"http": "80", "https": "443"}.get(scheme, "")
    later = _LATER_PORT.match(after)
    if not later or (later[1] and re.search(r"(?:mysql|mariadb|mongo)[^\n;|&]*\Z", before)):
        return ""
    return later[2]


def _objects(words: str, stack: Stack, workload: Workload) -> Iterator[str]:
    """Yield the objects that kubectl or k8s-wait-for waits for."""
    for line in re.split(r"[\n;|&]", words):
        if re.search(r"\b(?:annotate|apply|create|delete|label|patch|restart|scale)\b", line):
            continue
        given = _NAMESPACE.search(line)
        namespace = given[1] if given and "$" not in given[1] else workload.namespace
        is_wait = re.search(r"kubectl.* (?:wait|rollout status) |wait[-_]for\S* (?:job|serv)", line)
        for word, name, selector in _OBJECT.findall(line):
            kind = "service" if word == "endpoints" else getattr(built_in(word), "name", "")
            option = "#exists" if kind == "pod" and _NOT_FOR_READY.search(line) else ""
            if selector and kind == "pod":
                for one in _selected(selector, namespace, stack):
                    yield _kube(one.kind.lower(), namespace, one.name, workload) + option
            elif name and (is_wait or stack.named(kind, namespace, name)):
                yield _kube(kind, namespace, name, workload) + option


def _selected(selector: str, namespace: str, stack: Stack) -> Iterator[Workload]:
    """Yield the workloads whose pods have the labels of a selector such as `app=db,tier=main`."""
    labels = [pair.partition("=") for pair in selector.split(",")]
    for one in stack.workloads:
        is_owner = one.kind in ("DaemonSet", "Deployment", "StatefulSet")
        matches = all(one.labels.get(name) == value.lstrip("=") for name, _, value in labels)
        if is_owner and matches and one.namespace == namespace:
            yield one


def _kube(kind: str, namespace: str, name: str, workload: Workload) -> str:
    where = "" if namespace == workload.namespace else f"{namespace}/"
    return f"kube://{where}{kind}/{name}"


def _targets(texts: Iterable[str]) -> list[Target]:
    return [one for one in valid_targets(texts) if isinstance(one, Target)]


def valid_targets(texts: Iterable[str]) -> Iterator[Node]:
    """Yield the texts that are valid targets or groups, each once."""
    for one in dict.fromkeys(texts):
        try:
            yield parse(one)
        except OperatorError:
            continue
