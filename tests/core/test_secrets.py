"""Secrets never appear in any output, whatever fails.

The tests put a canary, a unique text, in every place that can contain a secret. The servers repeat
it wherever they can: in the status line, the headers, the page and the greeting. Some place it so
that the gate shortens the text in the middle of the canary.
"""

import base64
import re
import socket
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from harness.attempts import probe
from harness.facts import facts_of, path_of
from harness.http_servers import Request, ScriptedHTTP, respond
from harness.process import CLI, SOURCE, Finished, Gate, run
from harness.recording import Recording, all_recordings, at, replay, shown
from harness.sockets import Behaviour, Connection, Server, answer, hang, say
from harness.tls import TLS, Authority
from service_precheck import check
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.core.secrets import Secrets
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.net.connect import connect
from service_precheck.net.tls_settings import TlsSettings
from service_precheck.reading import parse
from service_precheck.targets import schemes
from service_precheck.targets.option import AnyOption
from service_precheck.targets.options.security import PASSWORD_OPTIONS
from service_precheck.targets.target import Form, Scheme
from service_precheck.targets.values import VARIABLE
from tests.protocols.grpc.scripted import Scripted, status

# The tests also search for each part, because half a secret is already a leak.
PARTS = ("Zq7Canary", "Secret9xKw")
CANARY = "-".join(PARTS)
BASIC = base64.b64encode(f"user:{CANARY}".encode()).decode()
BEARER = "Authorization: Bearer " + CANARY


def found(text: str) -> list[str]:
    """Return the parts of the canary that a text contains, even in another encoding."""
    forms = [*PARTS, PARTS[0][:6], PARTS[1][-6:], BASIC[4:20], BASIC[-12:], CANARY[::-1]]
    forms += [CANARY.encode().hex(), base64.b64encode(CANARY.encode()).decode()[:16]]
    lowered = text.lower()
    return [form for form in forms if form.lower() in lowered]


def repeat_in_reason(request: Request) -> bytes:
    text = " ".join(request.raw.decode("latin-1").split())
    return f"HTTP/1.1 401 {text}\r\nContent-Length: 0\r\n\r\n".encode("latin-1")


def repeat_in_headers(request: Request) -> bytes:
    text = " ".join(request.raw.decode("latin-1").split())
    return (
        f"HTTP/1.1 401 No\r\nWWW-Authenticate: {text}\r\nServer: {text}\r\nContent-Length: 0\r\n"
        "\r\n"
    ).encode("latin-1")


def repeat_in_page(status: int, before: int = 0) -> Callable[[Request], bytes]:
    def reply(request: Request) -> bytes:
        text = "x" * before + " ".join(request.raw.decode("latin-1").split())
        head = f"HTTP/1.1 {status} Repeated\r\nContent-Length: {len(text)}\r\n\r\n"
        return (head + text).encode("latin-1")

    return reply


def repeat_cut(status: int) -> Callable[[Request], bytes]:
    """Return a page with the canary around its 200th character.

    If the gate cuts the text there, half the canary remains.
    """

    def reply(_: Request) -> bytes:
        text = "x" * (200 - len(CANARY) // 2) + CANARY + " and more"
        head = f"HTTP/1.1 {status} Repeated\r\nContent-Length: {len(text)}\r\n\r\n"
        return (head + text).encode()

    return reply


def repeat_in_location(request: Request) -> bytes:
    # The new address is on another host, and contains the path, the query and the login.
    login = (request.header("Authorization") or "").replace(" ", "+")
    to = f"http://elsewhere.invalid{request.target}&as={login}&c={CANARY}"
    return f"HTTP/1.1 302 Found\r\nLocation: {to}\r\nContent-Length: 0\r\n\r\n".encode()


def repeat_garbage(request: Request) -> bytes:
    return b"SSH-2.0 " + request.raw.replace(b"\r\n", b" ") + b"\r\n"


REPLIES: dict[str, Callable[[Request], bytes]] = {
    "reason": repeat_in_reason,
    "headers": repeat_in_headers,
    "page": repeat_in_page(500),
    "forbidden": repeat_in_page(403),
    "busy": repeat_in_page(503, 150),
    "cut": repeat_cut(500),
    "location": repeat_in_location,
    "garbage": repeat_garbage,
    "ready": repeat_in_page(200),
}


def greet(before: int = 0) -> Behaviour:
    """Return the behaviour of a server that sends the client's secret back, and everything after
    the secret. `before` is the number of additional characters in front of the secret."""

    def behave(connection: Connection) -> None:
        received = connection.read()
        start = max(received.find(secret.encode()) for secret in (CANARY, BASIC))
        connection.write(b"220 " + b"x" * before + received[max(0, start) :])
        with suppress(OSError):
            connection.socket.shutdown(socket.SHUT_WR)
        hang(connection)

    return behave


@dataclass
class Bench:
    """Targets that contain the canary, and the environment variables that they need."""

    targets: list[str] = field(default_factory=list)
    env: dict[str, str] = field(default_factory=dict)


@pytest.fixture
def bench(authority: Authority, tmp_path: Path) -> Iterator[Bench]:
    """Start the servers.

    Return targets that combine each place for a secret with each way to repeat it.
    """
    made = Bench(env={"THE_PASSWORD": CANARY})
    secret = tmp_path / "secret"
    secret.write_text(f"{CANARY}\n")
    with ExitStack() as stack:
        web = stack.enter_context(ScriptedHTTP())
        secure = stack.enter_context(ScriptedHTTP(tls=TLS(authority.issue())))
        for name, reply in REPLIES.items():
            for server in (web, secure):
                server.on(f"/{name}", reply)
            plain, tls = f"{web.host}:{web.port}", f"localhost:{secure.port}"
            path = f"/{name}?token={CANARY}&b={CANARY}"
            made.targets += [
                f"http://user:{CANARY}@{plain}/{name}?x=1",
                f"http://{plain}{path}",
                f"http://{plain}{path}#contains=no#redirects=any",
                f"http://{plain}{path}#json=status:UP",
                f"http://{plain}/{name}?y=1#header={BEARER}",
                f"http://{plain}/{name}?y=2#header=X-Key: {CANARY}#header=Cookie: s={CANARY}",
                f"http://{plain}/{name}?y=3#header-file=X-Key={secret}",
                f"http://{plain}/{name}?y=4#token-file={secret}",
                f"http://{plain}/{name}?y=5#user=user#password-file={secret}",
                f"http://{plain}/{name}?y=6#user=user#password-env=THE_PASSWORD",
                f"http://nowhere.invalid/{name}#proxy=http://user:{CANARY}@{plain}",
                f"https://user:{CANARY}@{tls}{path}#ca={authority.file}",
                # The gate does not know the authority here, so the handshake fails.
                f"https://user:{CANARY}@{tls}{path}",
            ]
        greeting = stack.enter_context(Server(greet()))
        # If the gate cuts this text after 60 characters, half the canary remains.
        cut = stack.enter_context(Server(greet(56 - len(CANARY) // 2)))
        silent = stack.enter_context(Server(hang))
        refusing = stack.enter_context(Server(hang, opened=False))
        waiting = stack.enter_context(Server(answer(b"\n", b"unknown")))
        for port in (greeting.port, cut.port, silent.port, refusing.port, waiting.port):
            made.targets += [
                f"tcp://127.0.0.1:{port}#send=AUTH {CANARY}\\r\\n#expect=never",
                f"tcp://127.0.0.1:{port}#send=AUTH {CANARY}\\r\\n",
                f"http://user:{CANARY}@127.0.0.1:{port}/?q={CANARY}",
                f"https://user:{CANARY}@127.0.0.1:{port}/?q={CANARY}",
            ]
        ports = (greeting.port, cut.port, silent.port, refusing.port, waiting.port)
        made.targets += list(of_schemes(ports, secret))
        for recording in all_recordings():
            for text in with_canary(recording, secret):
                behaviour = replay(recording, plant, tls=shown(authority))
                planted = stack.enter_context(Server(behaviour))
                made.targets.append(at(text, planted.address, authority, CANARY))
        made.targets += [
            f"http://user:{CANARY}@name.invalid/?token={CANARY}",
            f"http://127.0.0.1:1/?y=7#user=user#password-file={tmp_path}/missing",
        ]
        yield made


# The value that puts the canary into an option, for each form of value.
SECRET = {
    "PATH": "{secret}",
    "NAME=PATH": "x-key={secret}",
    "NAME": "THE_PASSWORD",
    "NAME: VALUE": f"x-key: {CANARY}",
    "TEXT": f"AUTH {CANARY}\\r\\n",
    "https://HOST/PATH": f"http://{{place}}/?key={CANARY}",
    "env|http://HOST:PORT": f"http://user:{CANARY}@{{place}}",
}
# The options that an option needs, by the first word of its name.
NEEDED = {"send": "#expect=never", "body": "#method=POST", "sentinel": "#sentinel=main"}
_CLIENT = "#user=user#password-env=THE_PASSWORD#mechanism=OAUTHBEARER"
NEEDED_BY_KAFKA = {
    "token-file": "#mechanism=OAUTHBEARER",
    "token-url": _CLIENT,
    "proxy": f"{_CLIENT}#token-url=http://login.invalid/",
}


def secrets(scheme: Scheme, secret: Path, place: str) -> Iterator[str]:
    """Generate each option that can lead to a secret, with the canary as the secret."""
    user = "#user=user" if scheme.option("user") else ""
    for option in scheme.options:
        if is_secret(option):
            login = user if option.name.startswith(("password-", "session-")) else ""
            login += "#password-env=THE_PASSWORD" if option.name.startswith("session-") else ""
            value = SECRET[option.kind.shape].format(secret=secret, place=place)
            value = CANARY if option.name.endswith("password") else value
            needed = NEEDED.get(option.name.partition("-")[0], "")
            needed += NEEDED_BY_KAFKA.get(option.name, "") if scheme.name == "kafka" else ""
            yield f"{login}#{option.name}={value}{needed}"


def is_secret(option: AnyOption) -> bool:
    """Return True if the option's value is a secret, or names the file or variable that contains
    it."""
    return option.secret or option.kind is VARIABLE or option.name.endswith("-file")


def scheme_of(name: str) -> Scheme:
    scheme = schemes.load(name)
    assert scheme is not None
    return scheme


def login_with_canary(scheme: Scheme) -> str:
    """Return the login for a URL, with the canary as its password. Some services have no users."""
    return f"user:{CANARY}" if scheme.option("user") else f":{CANARY}"


def of_schemes(ports: Sequence[int], secret: Path) -> Iterator[str]:
    """Generate targets of all schemes, with the canary as their secret.

    The servers on these ports use another protocol.
    """
    for name in schemes.BUILT_IN:
        scheme, path = scheme_of(name), path_of(name)
        for port in ports if scheme.form != "object" else ():
            if scheme.option("password-file") is not None:
                yield f"{name}://{login_with_canary(scheme)}@127.0.0.1:{port}{path}"
            for option in secrets(scheme, secret, f"127.0.0.1:{port}"):
                yield f"{name}://127.0.0.1:{port}{path}{option}"


def plant(data: bytes) -> bytes:
    """Replace the beginning of every text in the server's data with the canary."""
    return re.sub(
        rb"[ -~]{%d,}" % len(CANARY),
        lambda text: CANARY.encode() + text[0][len(CANARY) :],
        data,
    )


def with_canary(recording: Recording, secret: Path) -> Iterator[str]:
    """Generate variants of a recording's target. Each has the canary in another place."""
    scheme = recording.scheme
    rest, *options = recording.target.partition("{place}")[2].split("#")
    for given in options:
        option = scheme.option(given.partition("=")[0])
        assert option is not None
        if not is_secret(option):
            rest += f"#{given}"
    if scheme.option("password-file") is not None:
        yield f"{scheme.name}://{login_with_canary(scheme)}@{{place}}{rest}"
    start = recording.target if scheme.form == "object" else f"{scheme.name}://{{place}}{rest}"
    for given in secrets(scheme, secret, "{place}"):
        if "OAUTHBEARER" in given:
            # The recording has another login. kafka/test_tokens.py lets servers repeat tokens.
            continue
        if not ("#cluster" in start and "#sentinel" in given):
            yield start + given
    if "{kubeconfig}" in rest:
        # The target stays the same, because the token in its kubeconfig file is the canary.
        yield recording.target


OUTPUTS = {
    "plain": ["--output=plain", "-v"],
    "changes": ["--output=plain"],
    "json": ["--output=json", "-v"],
    "live": ["--output=live"],
    "quiet": ["-q"],
}


def groups(targets: list[str]) -> list[str]:
    """Return two groups that have these targets as members."""
    members = [
        target.replace("%", "%25").replace(",", "%2C").replace(")", "%29") for target in targets
    ]
    return [f"quorum({', '.join(members)})", f"not(any({members[0]}, {members[1]}))"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("output", "end"), [*((output, "timeout") for output in OUTPUTS), ("plain", "signal")]
)
def test_the_gates_output(output: str, end: str, bench: Bench, tmp_path: Path) -> None:
    """However the gate ends, neither its output nor the termination log contains a secret."""
    log = tmp_path / "log"
    log.touch()
    targets = bench.targets
    words = [*OUTPUTS[output], f"--termination-log={log}", *targets, *groups(targets[:12])]
    options: dict[str, object] = {"env": bench.env}
    if output == "live":
        options["tty"] = (200, 300)
    limit = "6s" if end == "timeout" else "50s"
    with Gate(*words, f"--timeout={limit}", **options) as gate:  # type: ignore[arg-type]
        if end == "signal":
            while not log.read_text() and gate.running():
                time.sleep(0.02)
            gate.wait_output("", 5)
            gate.signal(15)
        done = gate.wait()
    assert done.status == (124 if end == "timeout" else 143), done.stderr[-3000:]
    shown = {"stdout": done.stdout, "stderr": done.stderr, "termination log": log.read_text()}
    assert {name: found(text) for name, text in shown.items()} == {name: [] for name in shown}
    if output in ("plain", "json") and end == "timeout":
        # The servers did repeat the secrets, and the gate masked them.
        assert (done.stdout + done.stderr).count("***") > 50


@pytest.mark.slow
@pytest.mark.parametrize("source", ["file", "variable"])
def test_targets_from_a_file_or_variable(source: str, bench: Bench, tmp_path: Path) -> None:
    """The gate also masks the secrets of targets from a file or a variable."""
    text = "\n".join(bench.targets[:60])
    listed = tmp_path / "listed"
    listed.write_text(text)
    env = bench.env | ({"PRECHECK_TARGETS": text} if source == "variable" else {})
    words = ["--from", str(listed)] if source == "file" else []
    done = run(*words, "-v", "--timeout=2s", env=env)
    assert done.status == 124
    assert (found(done.stdout), found(done.stderr)) == ([], [])


@pytest.mark.slow
@pytest.mark.parametrize("subcommand", [("check",), ("check", "--output=json"), ("explain",)])
def test_the_cli(subcommand: tuple[str, ...], bench: Bench) -> None:
    """`precheck check` and `precheck explain` mask secrets."""
    done = run(*subcommand, *bench.targets, command=CLI, env=bench.env)
    assert done.status in (0, 1), done.stderr
    assert len(done.stdout) > 1000
    assert (found(done.stdout), found(done.stderr)) == ([], [])


WITH_USER = {
    recording.name: recording
    for recording in all_recordings()
    if recording.scheme.option("user") and recording.scheme.token_as_user
}


@pytest.mark.slow
@pytest.mark.parametrize("name", WITH_USER)
def test_a_token_as_the_user(name: str, authority: Authority) -> None:
    """A user without a password may be a token, so no message contains it."""
    recording = WITH_USER[name]
    rest = recording.target.partition("{place}")[2]
    text = f"{recording.scheme.name}://{CANARY}@{{place}}{rest}"
    with ExitStack() as stack:
        targets = []
        for change in (bytes, plant):
            server = stack.enter_context(Server(replay(recording, change, tls=shown(authority))))
            targets.append(at(text, server.address, authority))
        done = run("check", *targets, command=CLI)
    # Some schemes reject a user without a password.
    expected = (0, 1) if facts_of(recording.scheme.name).user_alone else (2,)
    assert done.status in expected, done.stderr
    assert (found(done.stdout), found(done.stderr)) == ([], []), done.stdout


# Options whose secret the gate sends unchanged, so that the server can repeat it. Passwords are not
# among them, because some protocols encrypt passwords. For `kube`, the secret is in a kubeconfig
# file.
SENT = [
    (name, given + ("#kubeconfig={kubeconfig}" if name == "kube" else ""))
    for name in schemes.BUILT_IN
    for given in secrets(scheme_of(name), Path("{secret}"), "{place}")
    # Kafka gets a token only after a handshake, which these servers do not answer.
    if "#password-" not in given and not (name == "kafka" and "#token-file" in given)
] + [("kube", "#kubeconfig={kubeconfig}")]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "given"), SENT)
def test_each_secret_alone(name: str, given: str, authority: Authority, tmp_path: Path) -> None:
    """A secret is masked even if only one target contains it."""
    secret = tmp_path / "secret"
    secret.write_text(f"{CANARY}\n")
    form = scheme_of(name).form
    text = f"{name}://{'cm/a' if form == 'object' else '{place}'}{given}#attempt-timeout={{limit}}"
    text = text.replace("{secret}", str(secret))
    with ExitStack() as stack:
        targets = []
        servers: list[Server] = []
        for behaviour in (greet(), Scripted(status(16, CANARY))):
            plain = stack.enter_context(Server(behaviour))
            secure = stack.enter_context(Server(behaviour, tls=shown(authority)))
            servers += (plain, secure)
            targets.append(at(text, plain.address, authority, CANARY))
            trust = "" if scheme_of(name).option("ca") is None else "#ca={ca}"
            targets.append(at(text + trust, secure.address, authority, CANARY))

        def check(limit: str) -> Finished:
            words = [target.replace("{limit}", limit) for target in targets]
            done = run("check", *words, command=CLI, env={"THE_PASSWORD": CANARY})
            assert done.status == 1, done.stderr
            assert (found(done.stdout), found(done.stderr)) == ([], [])
            return done

        done = check("500ms")
        if "***" not in done.stdout:
            # On a busy machine, half a second may be too short for a server to repeat the secret.
            done = check("5s")
    # If a server got the secret, it has repeated it, and the gate has masked it. Some clients send
    # nothing to these servers. The tests with their recordings cover them.
    has_sent = any(connection.received for server in servers for connection in server.connections)
    assert "***" in done.stdout or not has_sent, done.stdout


MALFORMED = [
    *(
        "http://user:{c}@[::1",
        "htp://user:{c}@web",
        "http://user:{c}@web:99999/",
        "user:{c}@web:80",
    ),
    *(
        "http://user:{c}@web/ x",
        "http://user:{c}@/",
        "http://user:{c}@b\u00fccher/",
        "//user:{c}@web",
    ),
    *("dns://user:{c}@web", "tcp://user:{c}@web:80", "tls://user:{c}@web", "http//user:{c}@web"),
    *("http://web/?token={c}#nosuch=1", "http://web/?token={c}#status=abc", "http://web/%zz?t={c}"),
    *("http://web/?a=1&token={c} x", "http:/web/?token={c}", "web:80/?token={c}", "web?token={c}"),
    *("http://web/#heder=Authorization: {c}", "http://web/#header={c}", "http://web/#header=: {c}"),
    *("http://web/#header=Bad Name: {c}", "http://web/#header=X: a\x07{c}", "web#header=X: {c}"),
    *("http://web/#password={c}", "http://web/#user=user:{c}", "http://web/#token={c}"),
    *("http://web/#proxy=user:{c}@proxy:1", "http://web/#proxy=https://user:{c}@proxy:1"),
    "http://web/#proxy=http://user:{c}@proxy:99999",
    *("tcp://web:1#sned={c}", "tcp://web:1#send=\\x{c}", "tcp://web:1#send={c}#send={c}"),
    *("any(http://user:{c}@web", "any(http://user:{c}@web, htp://x)", "any(http://user:{c}@web) x"),
    *("atleast(9, http://user:{c}@web)", "not(http://user:{c}@a, http://b)", "all(http://a, )"),
    *("http://user:{c}\x00@web", "http://user:{c}\x1b[31m@web", "http://user:{c}\u202e@web"),
    *("http://user:pa#{c}@web/", "http://user:pa/{c}@web/", "http://user:pa?{c}@web/"),
    *("http://user:pa@{c}@web:x/", "http://user:%{c}@web/", "http://user:$({c})@web/"),
    *("any(a:80, http://user:{c})", "any(http://u:p@a, http://user:{c})", "mysql://h#{c}"),
    *("any(etcd://a#alarms, http://user:{c})", "any(etcd://a#alarm, http://user:{c})"),
    *("mysql://app:pa#{c}#role=primary", "mysql://u:{c}@h#galeria", "etcd://u:{c}@h#alarm={c}"),
    *("jdbc:mysql://u:{c}@h/db", "jdbc:mysql://h/db?user=u&password={c}", "jdbc:{c}://h/db"),
    *("jdbc:mysql://h:{c}/db", "u:jdbc:mysql://{c}@h", "postgresql://u:{c}@a,b/x?y={c}#role=x"),
    *("http://{c}:{c}@web:99999/", "http://u:{c}@{c}:99999/{c}", "mysql://u:{c}@h/{c}/x"),
    *("redis://u:{c}@h#tls", "redis://h#ca={c}@x", "postgresql://u@h/x?sslmode={c}"),
    *("mysql://u@h/x/y?tls={c}", "u:{c},b:1", "u:{c}@a,b:1"),
    *(
        "https://{c}@a,https://other@b",
        "https://{c}@a:1,https://{c}@b:1",
        "nats://{c}@a:1,nats://t@b",
    ),
    *("https://{c}@a:1/ postgresql://u:p@b/x", "redis://{c}@a:1,redis://{c}@b:1"),
    "http://user:{c}@" + "w" * 70_000,
    "http://web/?token={c}&x=" + "w" * 70_000,
    "any(" * 40 + "http://user:{c}@web",
]


def rejection(text: str) -> str:
    """Return the error about a target, or "" if the target is valid."""
    try:
        parse(text)
    except UsageError as error:
        return str(error)
    return ""


def test_each_invalid_target() -> None:
    """The message about an invalid target does not contain its secret."""
    targets = [text.replace("{c}", CANARY) for text in MALFORMED]
    for target in targets:
        assert found(rejection(target) or str(parse(target))) == [], target[:100]
    # A few of these targets are strange, but valid.
    assert sum(bool(rejection(target)) for target in targets) > 0.8 * len(targets)


@pytest.mark.slow
@pytest.mark.parametrize("program", ["gate", "check", "explain"])
def test_invalid_targets(program: str, tmp_path: Path) -> None:
    """Messages about wrong targets do not contain the targets' secrets."""
    log = tmp_path / "log"
    env = {"PRECHECK_TERMINATION_LOG": str(log)}
    start = {} if program == "gate" else {"command": CLI}
    subcommand = ["--timeout=300ms"] if program == "gate" else [program]
    log.touch()
    targets = [text.replace("{c}", CANARY) for text in MALFORMED if "\0" not in text]
    # The parser stops at an unclosed group, so those come last.
    targets.sort(key=lambda text: text.count("(") > text.count(")"))
    done = run(*subcommand, *targets, env=env, **start)  # type: ignore[arg-type]
    assert (done.status, found(done.stdout + done.stderr + log.read_text())) == (2, [])
    assert done.stderr.count("argument") > 0.8 * len(targets)


@pytest.mark.slow
def test_unknown_options() -> None:
    """If you pass a secret to an option that does not exist, the message does not repeat the
    secret."""
    for words in (
        [f"--password={CANARY}"],
        [f"--timeout={CANARY}", "localhost"],
        ["--header", f"X: {CANARY}"],
        [f"-p{CANARY}"],
    ):
        done = run(*words)
        assert done.status == 2
        if words[0] != f"--timeout={CANARY}":
            assert found(done.stderr) == [], done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--timeout", "--from", "--output"])
def test_a_target_in_place_of_a_value(option: str) -> None:
    """In `--timeout $LIMIT "$URL"`, the URL becomes the option's value if the variable is empty."""
    done = run(option, f"redis://:{CANARY}@cache", "localhost")
    assert (done.status, found(done.stderr)) == (2, [])


@pytest.mark.slow
@pytest.mark.parametrize(
    "words",
    [
        ("check", "mongodb://app:12/{c}@db/shop"),
        ("check", "amqp://app:a@{c}?b@broker"),
        ("check", "mysql+pymysql://app:a@{c}?b@db/shop"),
        ("localhost", "--", "./app --db mysql://app:{c}@db/shop"),
        ("lint", "mysql://app:{c}@db/shop"),
        ("help", "app:{c}@db/shop"),
        ("check", "--mysql://app:{c}@db/shop"),
        ("why", "-n", "mysql://app:{c}@db/shop"),
    ],
)
def test_a_url_in_a_wrong_place(words: tuple[str, ...]) -> None:
    """A password stays masked if its special characters end the login, or if its URL is not a
    target."""
    done = run(*(word.format(c=CANARY.lower()) for word in words), command=CLI)
    assert done.status in (2, 127)
    assert not any(part.lower() in done.stdout + done.stderr for part in PARTS)


@pytest.mark.parametrize(
    "text",
    [
        f"http://a#header-file=X-Key: {CANARY}",
        f"http://a#header-file=X-Key:{CANARY}==",
        f"http://a#header-file=Authorization=Bearer {CANARY}",
        f"any(a:1, grpc://a:1#metadata-file=x-key: {CANARY})",
        f"grpc://a:1#metadata-file=x-key={''.join(PARTS)}0",
        f"grpc://a:1#token-file=Bearer%20{CANARY}",
        f"http://a#token-file={BASIC}",
        f"elasticsearch://a#api-key-file={CANARY}=",
        f"redis://a#password-file={CANARY},!",
    ],
)
def test_a_secret_instead_of_its_path(text: str) -> None:
    """A value that is clearly not a path is an error, and the message does not show it."""
    assert found(rejection(text)) == []
    assert "a path" in rejection(text)


@pytest.mark.parametrize("path", ["db_password.txt", "secrets/a b", "./a b", f"/{BASIC}"])
def test_the_path_of_a_secret(path: str) -> None:
    """The path of a secret may be relative.

    Only its first part must look like the name of a file.
    """
    assert str(parse(f"redis://a#password-file={path}")).endswith(path)


@pytest.mark.slow
def test_a_user_without_a_password() -> None:
    """Many people write Redis's password in the place of the user."""
    with Server(say(b"-WRONGPASS invalid username-password pair\r\n" * 2)) as server:
        done = run(f"redis://{CANARY}@{server.address}#on-auth-refused=fail")
    assert "refused the password" in done.stderr
    assert (done.status, found(done.stderr)) == (1, [])


@pytest.mark.slow
def test_a_traceback() -> None:
    """The traceback of a defect contains no secrets, and no commands for a terminal or a CI
    system."""
    script = (
        "import sys; sys.path.insert(0, {!r}); from service_precheck.cli import start; "
        "from service_precheck.protocols.http import probe as http\n"
        "def broken(*arguments): raise RuntimeError('while probing with ' + sys.argv[1] + TEXT)\n"
        "TEXT = '\\x1b[2J\\n::error::no'\n"
        "http._connect = broken; start.main()"
    )
    command = [sys.executable, "-I", "-c", script.format(str(SOURCE))]
    target = f"http://user:{CANARY}@127.0.0.1:1/?token={CANARY}"
    done = run(target, "--timeout=500ms", command=command, defect=True)
    assert done.status == 124
    assert "a defect in service-precheck: RuntimeError in <string>, line 2 [local]" in done.stderr
    assert "RuntimeError: while probing with http://user:***@" in done.stderr
    assert "\\x1b[2J\n\\x3a:error::no\n" in done.stderr
    assert found(done.stderr) == []


def test_the_targets_of_a_scheme_without_users() -> None:
    """If a scheme has no option `user`, its targets in these tests contain only the password."""
    scheme = Scheme(
        *("search", Form.URL, scheme_of("tcp").probe),
        proves="it is there",
        not_proves="more",
        example="search://a",
        options=PASSWORD_OPTIONS,
    )
    assert login_with_canary(scheme) == f":{CANARY}"
    assert list(secrets(scheme, Path("/secret"), "a:1")) == [
        "#password-file=/secret",
        "#password-env=THE_PASSWORD",
    ]


def test_the_search_finds_the_canary() -> None:
    """`found` finds the canary, parts of it, and its encoded forms."""
    assert found(f"a {CANARY} b")
    assert found(f"a {CANARY[:8]}")
    assert found(BASIC)
    assert not found(re.sub(".", "*", CANARY))


@pytest.mark.parametrize(
    "location",
    [
        f"http://{CANARY}.invalid/",
        f"http://{CANARY.swapcase()}.invalid/",
        f"http://[fe80::1%{PARTS[0]}]/",
    ],
)
def test_secret_in_a_host_from_a_server(location: str) -> None:
    """The messages about a host mask a secret in its name, although DNS changes the name to lower
    case."""
    with ScriptedHTTP() as web:
        reply = f"HTTP/1.1 302 Found\r\nLocation: {location}\r\nContent-Length: 0\r\n\r\n"
        web.on("/", lambda _: reply.encode())
        verdict = probe(f"http://user:{CANARY}@{web.host}:{web.port}/#redirects=any", Shared())
    assert "***" in verdict.seen
    assert found(verdict.seen + verdict.hint) == []


@pytest.mark.slow
def test_secret_in_a_name_for_tls(authority: Authority) -> None:
    """The message about a certificate masks a secret in the name that the gate expected."""
    with ScriptedHTTP(tls=TLS(authority.issue())) as secure, Secrets((CANARY,)):
        attempt = Attempt(time.monotonic() + 10, Shared())
        with (
            connect(secure.host, secure.port, attempt) as connection,
            pytest.raises(NotReady) as caught,
        ):
            connection.upgrade(TlsSettings(ca=str(authority.file)), f"{CANARY}.invalid")
    assert "is not for ***.invalid, but" in caught.value.verdict.seen


def test_masking_searches_only_for_the_secrets_of_one_target(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """With the secrets of all targets, the work would grow with the square of their number."""
    redact = Secrets.redact
    searched: list[int] = []

    def counting(secrets: Secrets, text: str) -> str:
        searched.append(len(secrets.values))
        return redact(secrets, text)

    monkeypatch.setattr(Secrets, "redact", counting)
    totals = []
    with ScriptedHTTP() as web:
        web.on("*", respond(200))
        for count in (1, 20):
            searched.clear()
            targets = (f"http://me:pass-{n}-word@{web.address}/{n}" for n in range(count))
            assert check(*targets).ready
            totals.append(sum(searched))
    assert totals[1] == 20 * totals[0] > 0
