"""The code that the fuzzer tests. Each harness runs one part of it on any input.

An input is a file in `found/NAME`, or what the fuzzer makes of the seeds. A harness raises an
exception if the code does, unless the code promises that exception.
"""

import atexit
import contextlib
import functools
import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from random import Random
from unittest import mock

from harness.facts import protocol_of
from harness.memory import CLOSE, HANG, NEXT_CONNECTION, NEXT_REPLY, ask_in_memory, script_of
from harness.mutation import mutate
from harness.process import DEFECT
from harness.recording import all_recordings, at
from harness.tls import Authority
from service_precheck import reading
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.core.verdict import Verdict
from service_precheck.formats import json
from service_precheck.kubernetes import kind_lookup, kubeconfig
from service_precheck.kubernetes.selector import check_selector
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.dns import config, message
from service_precheck.net.dns.config import Files
from service_precheck.net.dns.resolver import Resolver
from service_precheck.net.tls import TlsClient
from service_precheck.stack.shell.suggestions import suggest
from service_precheck.targets import schemes
from service_precheck.targets.groups import leaves
from service_precheck.targets.options.json_rules import JsonRule, shown
from service_precheck.targets.target import Target
from service_precheck.targets.values import read_duration, write_duration
from tests.fuzz import readers
from tests.fuzz.exchanges import ANSWERS, ERRORS, EXCHANGES, KUBECONFIGS
from tests.fuzz.trees import change_text, change_tree, seed


@dataclass(frozen=True)
class Harness:
    """A part of the code: `run` tests it on an input, and `change` makes a new input from a known
    one. The tests try `tries` new inputs."""

    name: str
    run: Callable[[bytes], object]
    seeds: tuple[bytes, ...]
    change: Callable[[bytes, Random], bytes] = mutate
    tries: int = 300


def check(verdict: Verdict, secrets: Iterable[str]) -> None:
    """Check what is true for every verdict, whatever the server sent."""
    text = f"{verdict.seen} {verdict.hint}"
    assert verdict.cause is None or verdict.cause in tuple(Cause)
    assert text.isprintable()
    assert len(text) < 4000
    assert DEFECT not in text
    assert not any(secret in text for secret in secrets), "a secret is in the verdict"
    pause = verdict.retry_after
    assert pause is None or (math.isfinite(pause) and 0 <= pause <= 3600)


@functools.cache
def _authority() -> Authority:
    """Return the authority of all certificates. Its files exist until the process ends."""
    authority = Authority()
    authority.__enter__()
    atexit.register(authority.__exit__, None, None, None)
    return authority


def _probe(text: str, place: str, script: bytes) -> Verdict:
    """Make an attempt on a target, whose server is at `place`."""
    kind_lookup._found.clear()
    kind_lookup._missing.clear()
    target = reading.parse(_text_at(text, place))
    assert isinstance(target, Target)
    verdict = ask_in_memory(target, script, _authority())
    check(
        verdict,
        [secret for secret in (target.password.reveal(), "s3cret", "recorded-token") if secret],
    )
    return verdict


@functools.cache
def _text_at(text: str, place: str) -> str:
    return at(text, place, _authority())


def _change_script(errors: tuple[bytes, ...], script: bytes, random: Random) -> bytes:
    """Change a reply in a script, or replace it with one of the protocol's `errors`."""
    connections = [part.split(NEXT_REPLY) for part in script.split(NEXT_CONNECTION)]
    replies = random.choice(connections[1:] or connections)
    at = random.randrange(len(replies))
    if errors and random.random() < 0.3:
        replies[at] = random.choice(errors)
    if random.random() < 0.8:
        replies[at] = mutate(replies[at], random)
    if random.random() < 0.1:
        connections[0] = [HANG]
    return NEXT_CONNECTION.join(map(NEXT_REPLY.join, connections))


def _probes() -> Iterable[Harness]:
    """Yield a harness for each exchange. It runs the whole probe on what a server sends."""
    exchanges = {
        recording.name: (recording.target, script_of(recording), recording.port)
        for recording in all_recordings()
        # The same exchange over TLS would run the same code, because the servers in memory have no
        # TLS. Only MySQL's probe checks the certificate itself.
        if not recording.name.endswith("-tls") or recording.name == "mysql-tls"
    }
    for name, (text, *connections) in EXCHANGES.items():
        exchanges[name] = (text, NEXT_CONNECTION.join((CLOSE, *connections)), 0)
    for name, (text, script, port) in exchanges.items():
        run = functools.partial(_probe, text, f"127.0.0.1:{port or 1234}")
        scheme = text.partition("://")[0]
        errors = ERRORS.get(scheme) or ERRORS.get(protocol_of(scheme), ())
        change = functools.partial(_change_script, errors)
        yield Harness(name, run, (script,), change)


def _targets(raw: bytes) -> str:
    """Read a target. If it is valid, its spelling must lead to the same target."""
    try:
        node = reading.parse(raw.decode("utf-8", "surrogateescape"))
    except UsageError as error:
        return str(error)
    try:
        assert reading.parse(node.spelled()) == node
    except UsageError:
        # The spelling adds the port, and the parser rejects `db:5432/a@b` as a possible login.
        if not any("@" in leaf.path + leaf.query for leaf in leaves(node)):
            raise
    assert all(leaf.name for leaf in leaves(node))
    assert str(node).isprintable()
    return str(node)


def _files(raw: bytes) -> None:
    """Read resolv.conf and a hosts file."""
    text = raw.decode("utf-8", "replace")
    config.parse_resolv_conf(text, None, text, text)
    config.parse_hosts(text)


def _dns_message(raw: bytes) -> None:
    with contextlib.suppress(message.BadMessage):
        message.decode(raw, 0x1234, "a.example", message.A).values("a.example", message.A)


def _json(raw: bytes) -> None:
    """Look up a value. The first line is a rule with its path, and the rest is JSON."""
    path, _, text = raw.partition(b"\n")
    try:
        rule = JsonRule(path.decode("utf-8", "replace"))
        value = shown(rule.look(json.parse(text)))
    except UsageError, ValueError, LookupError:
        return
    assert value.encode().decode() == value


def _selector(raw: bytes) -> None:
    with contextlib.suppress(ValueError):
        check_selector(raw.decode("utf-8", "replace"))


def _duration(raw: bytes) -> None:
    """Read a duration. If it is valid, its spelling must lead to the same duration."""
    try:
        duration = read_duration(raw.decode("utf-8", "replace"))
    except UsageError:
        return
    assert read_duration(write_duration(duration)) == duration


def _kubeconfig(raw: bytes) -> None:
    """Read a kubeconfig file, and start TLS with its settings.

    Never run the plugin that it may name.
    """
    path = _authority().folder / "kubeconfig"
    path.write_bytes(raw)
    attempt = Attempt(math.inf, Shared())
    try:
        with (
            mock.patch.object(kubeconfig, "plugin", return_value=None),
            kubeconfig.read_access([str(path)], "", attempt) as access,
        ):
            access.token(None)
            if access.settings is not None:
                context = attempt.shared.contexts().get(access.settings)
                TlsClient(access.settings, access.host, "server", context).shake_hands()
    except NotReady as error:
        check(error.verdict, ())


def _look_up(script: bytes) -> None:
    """Look up a name in a cluster's DNS."""
    resolv = _authority().folder / "resolv.conf"
    if not resolv.exists():
        search = "shop.svc.cluster.local svc.cluster.local cluster.local corp.example"
        resolv.write_text(f"nameserver 10.96.0.10\nsearch {search}\noptions ndots:5\n")
    names = Shared(Resolver(Files(str(resolv), "/dev/null")))
    target = reading.parse("dns://db.dev#min=2#expect=fd00::1")
    assert isinstance(target, Target)
    check(ask_in_memory(target, script, _authority(), names), ())


def _example(name: str) -> bytes:
    scheme = schemes.load(name)
    assert scheme is not None
    return scheme.example.encode()


def _shell(data: bytes) -> None:
    """Read a script, and suggest targets for it."""
    assert str(suggest(["sh", "-c", data.decode(errors="surrogateescape")])).isprintable()


def _dotnet(raw: bytes) -> None:
    """Read a connection string. The input is the part after its password."""
    for start in (b"Password=s3cret;", b"dotnet:mysql:Pwd='s3cret';", b"db:6379,password=s3cret,"):
        assert "s3cret" not in _targets(start + raw), "a secret is in the output"


# `readers` replaces the word DATABASE with a URL that contains a password.
ANNOTATIONS = (
    b"# a comment\ndb:5432 # another\r\nenv(URL)#column=a.b#timeout=1m#on-timeout=start\n",
    b"any(DATABASE/shop#role=primary, redis://env(HOST):env(PORT)#password-env=PASSWORD)",
    b"env(SECRET_URL)#table=a\nhttp://a/$(HOST)$$#header=A: env(PASSWORD)\nkube://job/b#optional",
    b"exec:///bin/true#arg=a",
    b"auto#ignore=H*#file=/a.yaml#timeout=1m\nenv(HOST):1",
    b"not(env(PROGRAM))\nenv(SCHEME):///bin/true#timeout=1#on-timeout=start\n--\n-t5",
)

SETTINGS = (
    b"DB_URL=DATABASE/shop?sslmode=require&host=a,b\nDB_HOST=[::1]\nDB_PORT=7\nDB_TYPE=mysql",
    b"A=Server=tcp:a,1;Database=b\nB=u:p@tcp(c:2)/d\nC=host=e port=3\nREDIS_URL=f:4,g,ssl=true",
    b"A=jdbc:oracle:thin:@//a:1/b\nB=jdbc:sqlserver://c;user=d\nC=mongodb+srv://e.f.g/h",
    b'ES_HOSTS=["https://a:1"]\nA=amqps://b;amqp://c\nB=redis+sentinel://d,e/f\nDB_URL=exec:///a',
    b'{"db": {"url": "DATABASE/shop"}, "kafka": {"brokers": ["a:1", "b"]}, "c": [{"port": 1}]}',
    b'[redis]\nhost = "a"\nport = 1\n[db]\nurl = "DATABASE" # b',
)

PARSERS = (
    Harness("repository", readers.repository, (seed("manifests"),), change_tree, tries=50),
    Harness("auto", readers.settings, SETTINGS, change_text),
    Harness("annotation", readers.annotation, ANNOTATIONS, change_text),
    Harness("annotated-pod", readers.annotated_pod, ANNOTATIONS, change_text, tries=50),
    Harness("migrations", readers.migrations, (seed("migrations"),), tries=50),
    Harness(
        "dotnet",
        _dotnet,
        (
            b"Host=a,[::1]:1;Port=2;Username='u''v';Database=d;SSL Mode=Require#timeout=5s",
            b'Server=db;Uid="u";SslMode=VerifyCA;SslCa=/a;TlsVersion=Tls12',
            b"Server=tcp:db\\a,1433;Initial Catalog=shop;User ID=u;Encrypt=True",
            b"user=u,ssl=true,sslHost=a,serviceName=main,defaultDatabase=1",
        ),
        change_text,
    ),
    Harness(
        "shell",
        _shell,
        (
            b'w() { until nc -z "${1%:*}" ${1#*:}; do :; done; }; for h in a:1 b:2; do w $h; done',
            b"cat <<E | sh\nwhile ! (exec 3<>/dev/tcp/${H:-a}/$(P)); do sleep 1; done\nE",
            b'if [ "$(curl -fu a:b http://a:1/b)" = 1 ]; then IFS=: read a b <<< $c; fi || exit 1',
            b"env A=1 kubectl -n a wait --for=condition=Ready pod -lb=c && psql -h a -U b -d c",
        ),
    ),
    Harness(
        "targets",
        _targets,
        (
            *map(_example, schemes.BUILT_IN),
            b"any(db:5432, all(redis://a, not(b))#name=x#timeout=5m, atleast(1, c%2C, dns://d))",
            b"http://u:p%40@[fe80::1%25lo]:80/a?b=c&d#header=A: b%23#status=200-299,404",
            b"Host=a,b:1;Username=u;Password='p;''w';SSL Mode=Require#timeout=5s",
            b'dotnet:mysql:Server=db;Uid=u;Pwd="p";SslMode=None',
            b"Server=tcp:db,1433;Initial Catalog=shop;User ID=u;Password=p;Encrypt=True",
            b"a:6379,b,password=p,ssl=true,serviceName=main",
        ),
    ),
    Harness(
        "resolv-conf",
        _files,
        (
            (
                b"search a.svc.cluster.local svc.cluster.local\nnameserver fd00::1%lo\n"
                b"options ndots:5 use-vc\n"
            ),
            b"127.0.0.1 localhost a.b. # c\nfe80::1%lo d\n",
        ),
    ),
    Harness(
        "dns-message",
        _dns_message,
        (
            bytes.fromhex(
                "1234818000010002000100000161076578616d706c650000010001c00c000500010000003c00040162c00ec027000100010000003c00040a000001c00e0006000100000e10001601610162000000000100000e1000000e100000003c0000003c"
            ),
        ),
    ),
    Harness(
        "json", _json, (b'a.b[0].c\n{"a": {"b": [{"c": -1.5e3}, null, true, "\\ud83d\\u0020"]}}',)
    ),
    Harness("selector", _selector, (b"app=web,tier in (a, b),!x,example.org/y!=z,n>1",)),
    Harness("duration", _duration, (b"1h30m", b"1.5ms", b"250us", b"3")),
    Harness("kubeconfig", _kubeconfig, KUBECONFIGS),
    Harness(
        "dns",
        _look_up,
        (NEXT_CONNECTION.join((CLOSE, *ANSWERS)),),
        functools.partial(_change_script, ANSWERS),
    ),
)


HARNESSES = {harness.name: harness for harness in (*PARSERS, *_probes())}
