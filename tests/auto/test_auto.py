"""The target `auto` in the gate, the subcommands, the library and the monitor."""

import json
import os
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

import pytest

from harness.attempts import ask_auto, ask_with
from harness.fixtures import Enter
from harness.http_servers import ScriptedHTTP, respond
from harness.ports import free_port
from harness.process import call, run
from harness.sockets import Behaviour, Connection, Server, answer, close, hang, reset, say
from harness.tls import TLS, Authority
from service_precheck import Monitor, check, wait
from service_precheck.core.runtime import Caller
from service_precheck.library import look, parsed
from tests.monitor.running import until
from tests.protocols.mysql.scripted import error

# The probe asks for the progress, too.
LOADING = b"-LOADING Redis is loading the dataset in memory\r\n" * 2
PROTECTED = b"-DENIED Redis is running in protected mode\r\n"


@pytest.fixture
def dead() -> Iterator[dict[str, str]]:
    """Make the address of a closed port the only one in the environment."""
    variables = {"REDIS_URL": f"redis://:hunter2@127.0.0.1:{free_port()}"}
    with patch.dict(os.environ, variables | {"PATH": os.environ["PATH"]}, clear=True):
        yield variables


@pytest.mark.parametrize(
    ("behaviour", "cause"),
    [
        (say(b"-NOAUTH Authentication required.\r\n"), None),
        (say(b"HTTP/1.1 400 Bad Request\r\n\r\n"), None),
        (say(b"\x15\x03\x03\x00\x02\x02\x46", close), None),
        (say(LOADING), "starting"),
        (say(PROTECTED), "forbidden"),
        (say(b"HTTP/1.1 503 Service Unavailable\r\n\r\n"), "protocol"),
        pytest.param(answer(b"PING\r\n", b"", close), None, marks=pytest.mark.slow),
        pytest.param(close, "closed-early", marks=pytest.mark.slow),
        pytest.param(reset(after=1), "closed-early", marks=pytest.mark.slow),
        pytest.param(hang, "no-reply", marks=pytest.mark.slow),
    ],
)
def test_only_evidence_keeps_the_gate_closed(behaviour: Behaviour, cause: str | None) -> None:
    """A server that rejects the request is ready. A proxy without a server is not."""
    with Server(behaviour) as server:
        verdict = ask_auto(REDIS_URL=f"redis://app:hunter2@{server.address}")
    assert verdict.cause == cause
    assert verdict.ready or "add the target auto#ignore=REDIS_URL" in verdict.hint
    assert not any(b"hunter2" in connection.received for connection in server.connections)


@pytest.mark.parametrize("form", ["auto", "auto#login=false"])
def test_the_remedy_comes_before_the_way_out(form: str, dead: dict[str, str]) -> None:
    """For a dead server, the first advice is not to ignore it."""
    first, second = ask_with(form, **dead).hint.split("; ")
    assert first.startswith("check that the server is running")
    assert second.endswith("add the target auto#ignore=REDIS_URL")


def test_a_url_with_a_line_break(dead: dict[str, str]) -> None:
    """The gate checks the server, but the application's driver may reject the URL."""
    done = call("check", "auto", env={"REDIS_URL": f"{dead['REDIS_URL']}\n"})
    assert "[refused]" in done.stdout
    assert "REDIS_URL ends with a line break" in done.stderr


@pytest.mark.parametrize("name", ["MEILI_HOST", "INFLUXDB_URL", "ES_URL", "CLICKHOUSE_URL"])
@pytest.mark.parametrize("status", [401, 404, 502, 503, 504])
def test_a_proxy_for_http(name: str, status: int, web: ScriptedHTTP) -> None:
    """These three statuses mean that the server behind it is missing or not ready."""
    web.on("*", respond(status))
    assert ask_auto(**{name: web.url}).ready == (status < 500)


@pytest.mark.parametrize(
    ("greeting", "words"),
    [(error(0, 1129, b"Host 'web' is blocked"), ": Host 'web' is blocked"), (PROTECTED, "DENIED")],
)
def test_an_error_in_place_of_a_greeting(greeting: bytes, words: str, enter: Enter) -> None:
    """The application has the same address, so it would get the same error."""
    verdict = ask_auto(DB_HOST=enter(Server(say(greeting))).address)
    assert not verdict.ready
    assert words in verdict.seen


def test_a_server_that_starts_behind_tls(enter: Enter, authority: Authority) -> None:
    """An untrusted certificate does not hide the server's reply."""
    server = enter(Server(say(LOADING), tls=TLS(authority.issue())))
    assert ask_auto(REDIS_URL=f"rediss://{server.address}").cause == "starting"


def test_tls_that_the_settings_do_not_show(enter: Enter, authority: Authority) -> None:
    """After an alert, the probe starts again over TLS."""
    tls, alert = TLS(authority.issue()), b"\x15\x03\x03\x00\x02\x02\x46"

    def behave(connection: Connection) -> None:
        if connection is server.connections[0]:
            say(alert, close)(connection)
        elif tls.accept(connection):
            say(LOADING)(connection)

    server = enter(Server(behave))
    assert ask_auto(REDIS_HOST=server.address).cause == "starting"


@pytest.mark.parametrize("url", ["rediss://{}", "tls://{}"])
def test_a_proxy_that_ends_tls(url: str, enter: Enter, authority: Authority) -> None:
    """The handshake alone does not show that it has a server."""
    server = enter(Server(close, tls=TLS(authority.issue())))
    assert ask_auto(BROKER_URL=url.format(server.address)).cause == "closed-early"


@pytest.mark.slow
def test_its_own_timeout_starts_the_command(dead: dict[str, str]) -> None:
    """The command runs after the timeout of `auto`. Only `--timeout` ends with 124."""
    done = run("auto#timeout=1s", "--", "/bin/echo", "started", env=dead)
    assert (done.status, done.stdout) == (0, "started\n")
    for words in (" in REDIS_URL\n", "#ignore=REDIS_URL", "started without redis://"):
        assert words in done.stderr
    assert "hunter2" not in done.stderr
    assert run("--timeout=30s", "auto#timeout=200ms", env=dead).status == 0
    assert run("--timeout=200ms", "auto", env=dead).status == 124


@pytest.mark.slow
@pytest.mark.parametrize("output", ["plain", "json", "live"])
def test_nothing_found(output: str) -> None:
    """With SQLite, the gate says so, and opens."""
    done = run(f"--output={output}", env={"DATABASE_URL": "sqlite:///shop.db"})
    assert done.status == 0
    assert "found no database" in done.stderr + done.stdout


@pytest.mark.parametrize(
    "targets", [["auto", "env(REDIS_URL)"], ["auto#ignore=REDIS_URL", "127.0.0.1:1"]], ids=" ".join
)
def test_no_note_about_the_users_own_choice(targets: list[str], dead: dict[str, str]) -> None:
    """The README's second step must not look like a mistake. Neither must a switch that is off."""
    done = call("check", *targets, env=dead | {"MONGO_HOST": "docs", "MONGO_ENABLED": "false"})
    assert "[refused]" in done.stdout
    assert done.stderr == ""


def test_explain(tmp_path: Path) -> None:
    """The list includes the file's servers, unless a variable replaces their setting."""
    file = tmp_path / "app.yaml"
    file.write_text("redis: {host: old}\nmongo: {host: docs}")
    variables = {"REDIS_HOST": "kv", "PGHOST": "shop-0", "KUBERNETES_SERVICE_HOST": "10.96.0.1"}
    variables["HOSTNAME"] = "shop-0"
    lines = call("explain", f"auto#file={file}", env=variables).stdout.splitlines()
    findings = [line for line in lines if line.split()[0] in ("found", "in", "skipped")]
    assert [" ".join(line.split()) for line in findings] == [
        *("found redis://kv:6379/", "in REDIS_HOST"),
        *("found mongodb://docs:27017/", "in mongo.host"),
        *("skipped PGHOST: it names this pod", "skipped 1 variable of service links"),
    ]


def test_explain_prints_the_plan() -> None:
    """It has the steps in their order, what the server must do, and when the gate goes on."""
    lines = call("explain", env={"REDIS_HOST": "kv", "REDIS_PASSWORD": "tulip7"}).stdout
    assert [" ".join(line.split()) for line in lines.splitlines()[3:9]] == [
        "attempt ask without credentials, to confirm the protocol",
        "log in",
        "if the certificate is unverified, ask without credentials",
        "server must take writes",
        "answer before it gets the password",
        "goes on after 1 min: a worker may have to empty it",
    ]


def test_check(dead: dict[str, str], enter: Enter) -> None:
    """Each discovered target is a dependency of its own."""
    variables = dead | {"DB_HOST": enter(Server(say(b"hello"))).address}
    done = call("check", "--output=json", "auto", env=variables)
    assert done.status == 1
    assert [item["cause"] for item in json.loads(done.stdout)["dependencies"]] == [None, "refused"]


@pytest.mark.parametrize(
    ("variables", "line"),
    [
        ({}, "auto: skipped [local]"),
        ({"DB_HOST": "$(PG_HOST)"}, "DB_HOST: skipped [local] {found-in=DB_HOST}"),
    ],
)
@pytest.mark.slow
def test_a_timeout_records_what_would_be_an_error(variables, line, tmp_path):
    """So `lint --cluster` reports it, before the user removes the timeout."""
    result = tmp_path / "result"
    result.touch()
    assert run(f"--termination-log={result}", "auto#timeout=1m", env=variables).status == 0
    assert result.read_text().splitlines()[1:] == [line]
    assert call("check", "auto#timeout=1m", env=variables).status == 1


def test_a_check_of_nothing_fails() -> None:
    """A script must not take a typing error for a healthy server."""
    target = "auto#optional#file=/dev/null"
    done = call("check", target)
    assert (done.status, done.stdout) == (1, "not ready: there is nothing to check\n")
    assert json.loads(call("check", "--output=json", target).stdout)["ready"] is False
    with patch.dict(os.environ, clear=True):
        assert not check(target).ready
        # The monitor uses this, and an application without servers must still start.
        assert look(parsed((target,), Caller.CHECK)).ready


@pytest.mark.parametrize("value", ["redis://:tulip7@cache", "Host=db;Password=tulip7"])
def test_a_value_in_place_of_a_name(value: str) -> None:
    """People paste a URL into `#ignore=`."""
    done = call("explain", f"auto#ignore=*.example.com#ignore={value}")
    assert "tulip7" not in done.stdout + done.stderr
    assert done.status == 0


@pytest.mark.parametrize(
    ("target", "words"),
    [
        ("any(auto, db)", "dns://auto"),
        ("auto#on-timeout=fail", "#required"),
        ("auto#timeout=1m#on-timeout=fail", "#required"),
        ("auto#timeout=0", "remove #timeout"),
        ("auto#timeout=never", "remove #timeout"),
        ("auto#required#optional", "contradict"),
        ("auto#ignore=A,B", "repeat the option"),
        ("auto#file=redis://:hunter2@cache", "cannot read a URL"),
        ("auto#ignore=env(DB_PASSWORD)", "DB_PASSWORD"),
    ],
)
def test_invalid_input(target: str, words: str) -> None:
    """The user's own text can be wrong, unlike a guess."""
    done = call("explain", target, env={"DB_PASSWORD": "hunter2"})
    assert done.status == 2
    assert words in done.stderr
    assert "hunter2" not in done.stderr
    assert done.stderr.count("precheck explain: ") == 1


@pytest.mark.parametrize("target", ["dns://auto", "auto:80", "env(NAME)"])
def test_a_host_named_auto(target: str) -> None:
    """Only the word itself starts the discovery."""
    assert "name auto" in call("explain", target, env={"NAME": "auto"}).stdout


@pytest.mark.slow
@pytest.mark.usefixtures("dead")
def test_the_library() -> None:
    """`wait` returns without the server, and `check` reports it."""
    assert len(wait("auto#timeout=10ms").started_without) == 1
    assert [state.cause for state in check("auto").states] == ["refused"]


@pytest.mark.slow
@pytest.mark.usefixtures("dead")
@pytest.mark.parametrize("target", ["auto", "auto#ignore=*"])
def test_the_monitor(target: str) -> None:
    """Neither a discovered target nor the lack of one makes the replica unready."""
    with closing(Monitor(target, every=0.1)) as monitor:
        monitor.start()
        until(lambda: all(monitor[name] is False for name in monitor))
        until(lambda: monitor.status() == "warn")
