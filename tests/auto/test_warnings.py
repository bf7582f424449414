"""The gate says so if it opens without a login that the server requires."""

import json
import logging
import os
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

import pytest

from harness.attempts import ask_with
from harness.fixtures import Enter
from harness.process import call, run
from harness.sockets import Server, answer, close, hang, say
from service_precheck import Monitor, wait
from service_precheck.auto.probes.procedure import plan_of
from service_precheck.stack.model.containers import gate_log
from service_precheck.targets.groups import leaves
from tests.discovery.examples import PG, SHOP, doubt_in, nodes
from tests.monitor.running import until
from tests.report.reading import VALIDATOR

REASON = "there is no password for REDIS_URL"


@pytest.fixture
def locked(enter: Enter) -> dict[str, str]:
    """Return the variables for a Redis that requires a password, which they lack."""
    server = enter(Server(say(b"-NOAUTH Authentication required.\r\n")))
    return {"REDIS_URL": f"redis://{server.address}"}


@pytest.mark.slow
@pytest.mark.parametrize("output", ["plain", "live"])
def test_the_gate_opens_and_warns_once(output: str, locked: dict[str, str], tmp_path: Path) -> None:
    """The termination message keeps the reason. `why` takes neither text for a skipped server."""
    log = tmp_path / "log"
    log.touch()
    words = (f"--output={output}", f"--termination-log={log}", "--interval=50ms", "auto")
    done = run(*words, env=locked | {"COLUMNS": "400"})
    assert done.status == 0
    assert done.stderr.count("warning: ") == 1
    assert "env(REDIS_URL)#password-env=VARIABLE" in done.stderr
    assert log.read_text().endswith(f"login not checked: {REASON}")
    assert not any(line.is_skipped or line.cause for line in gate_log.read(done.stderr))
    assert not gate_log.read_termination_log(log.read_text())


@pytest.mark.slow
def test_json(locked: dict[str, str]) -> None:
    """Both the change and the last event have the reason."""
    done = run("--output=json", "auto", env=locked)
    *_, change, end = events = [json.loads(line) for line in done.stdout.splitlines()]
    for event in events:
        VALIDATOR.validate(event)
    assert (change["login_unchecked"], change["login_reason"]) == (True, REASON)
    assert REASON in change["warning"]
    assert [item["login_reason"] for item in end["unchecked_logins"]] == [REASON]


def test_check(locked: dict[str, str]) -> None:
    """The table has the warning."""
    done = call("check", "auto", env=locked)
    assert done.status == 0
    assert f"warning: the gate does not log in, because {REASON}" in done.stdout


@pytest.mark.slow
def test_the_library_and_the_monitor(
    locked: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    """Each logs the warning once, however often it probes."""
    with patch.dict(os.environ, locked, clear=True), caplog.at_level(logging.WARNING):
        wait("auto")
        assert caplog.text.count(REASON) == 1
        with closing(Monitor("auto#login", every=0.05)) as monitor:
            monitor.start()
            until(lambda: any(state.attempts > 3 for state in monitor.states()))
            until(lambda: caplog.text.count(REASON) > 1)
    assert caplog.text.count(REASON) == 2


def test_login_false_records_it_without_a_warning(locked: dict[str, str]) -> None:
    """The user has not asked for a login."""
    verdict = ask_with("auto#login=false", **locked)
    assert (verdict.login_reason, verdict.warning) == ("auto has #login=false", "")


@pytest.mark.parametrize("form", ["auto#login=false", "auto", "env(REDIS_HOST)"])
def test_a_server_without_a_password(form: str, enter: Enter) -> None:
    """It gets no remark, even if the application has a password for something else."""
    server = enter(Server(answer(b"PING\r\n", b"+PONG\r\n", close)))
    verdict = ask_with(form, REDIS_HOST=server.address, SMTP_PASSWORD="tulip7")
    assert verdict.seen == f"{server.address} answers PING"
    assert not verdict.login_unchecked
    assert not verdict.warning


@pytest.mark.parametrize("form", ["auto", "env(REDIS_HOST)"])
def test_an_empty_password(form: str, locked: dict[str, str]) -> None:
    """The application cannot log in either. The hint names the variable."""
    address = locked["REDIS_URL"].removeprefix("redis://")
    verdict = ask_with(form, REDIS_HOST=address, REDIS_PASSWORD="")
    assert verdict.cause == "auth-required"
    assert "REDIS_PASSWORD is empty" in verdict.hint


@pytest.mark.parametrize(
    ("settings", "words"),
    [
        (
            "DB_HOST=db | DB_PORT=25060 | POSTGRES_PASSWORD=pw",
            "env(DB_HOST)#user=env(",
        ),
        ("DB_HOST=db | DB_PORT=1433 | DB_USER=sa | DB_PASSWORD=pw", "precheck help mssql"),
        ("CLICKHOUSE_URL=clickhouse://app:pw@logs:9000", "precheck help clickhouse"),
        ("CACHE_HOST=kv:1234 | CACHE_PASSWORD=pw", "SCHEME://kv:1234#user="),
        ("CLICKHOUSE_HOST=logs:9000 | PWD=/srv | SMTP_PASSWORD=pw", ""),
    ],
)
def test_a_check_of_the_port(settings: str, words: str) -> None:
    """It cannot show whether the server requires a login, so the settings decide."""
    (node,) = nodes(settings, "auto")
    warning = doubt_in(next(leaves(node)))
    assert words in warning
    assert bool(warning) == bool(words)


@pytest.mark.slow
def test_the_hosts_in_a_list_share_one_warning(enter: Enter) -> None:
    """Each of them would show the same target."""
    hosts = ",".join(enter(Server(hang)).address for _ in range(3))
    done = run("auto", "127.0.0.1:1#timeout=2s", env={"DB_HOST": hosts, "PGPASSWORD": "pw"})
    assert done.stderr.count("ready: 127.0.0.1:") == 3
    assert done.stderr.count("warning: ") == 1


def test_a_string_that_fits_three_databases() -> None:
    """No variable has only the password, so the target in the warning names the driver."""
    settings = "STORE=Server=db;User=app;Password=pw;Database=shop"
    plan = plan_of(next(leaves(nodes(settings, "auto")[0])))
    assert "write dotnet:mysql:env(STORE)," in plan.no_login.warning
    assert next(leaves(nodes(settings, "dotnet:mysql:env(STORE)")[0])).has_password()


@pytest.mark.parametrize(
    ("targets", "logs_in"),
    [
        (["auto", "db:5432"], True),
        (["auto#required", "postgresql://db"], True),
        (["auto", "tcp://db:5432"], True),
        (["auto", "env(DB_HOST):5432"], True),
        (["auto", "any(db:5432, other:5432)"], True),
        (["auto", "db:5432#optional"], False),
        (["auto", "db:5432#timeout=1m#on-timeout=start"], False),
        (["auto", "postgresql://admin@db#password-env=DB_PASSWORD"], False),
    ],
)
def test_a_port_never_replaces_a_login(targets: list[str], logs_in: bool) -> None:
    """Only other credentials do, or a target that lets the application start without the server."""
    assert (SHOP in [node.spelled() for node in nodes(PG, *targets)]) == logs_in


@pytest.mark.parametrize(
    ("url", "written", "logs_in"),
    [
        ("redis://:pw@db", "rediss://db", False),
        ("redis://:pw@db", "tls://db:6379", False),
        (SHOP, "postgres://db#tls=require", False),
        (SHOP, "postgres://app@db/shop?sslmode=verify-full", False),
        (SHOP, "postgres://app@db/shop?channel_binding=require", False),
        (f"{SHOP}?sslmode=require", "postgres://db?sslmode=verify-full", False),
        (f"{SHOP}?sslmode=require", "postgres://db?sslmode=require", True),
        (f"{SHOP}?sslmode=verify-ca&sslrootcert=/ca.pem", "postgres://db#ca=/ca.pem", False),
        (f"{SHOP}?sslmode=verify-full&sslrootcert=/ca.pem", "postgres://db#ca=/ca.pem", True),
        (f"{SHOP}?sslmode=verify-full", "postgres://db#server-name=other", False),
        (SHOP, "postgres://db#min-tls=1.3", False),
        (f"{SHOP}?require_auth=md5", "postgres://app@db#require-auth=md5", True),
        ("rediss://:pw@db", "rediss://db#ca=/ca.pem", False),
        ("rediss://:pw@db", "rediss://db", True),
        (SHOP, "postgres://other#tls=require", True),
    ],
)
def test_a_written_demand_for_tls_is_a_doubt(url: str, written: str, logs_in: bool) -> None:
    """The user may know that the application's code demands it."""
    *_, found = nodes(f"SERVER_URL={url}", "auto", written)
    assert found.has_credentials() == logs_in
    assert logs_in or "demands more security" in plan_of(found).no_login.warning


@pytest.mark.parametrize(
    "targets", [["auto#login=false", "auto#login"], ["auto", "auto#login=false"]]
)
def test_no_target_undoes_login_false(targets: list[str]) -> None:
    """PRECHECK_TARGETS may contain the other one."""
    (found,) = nodes(PG, *targets)
    assert not found.has_credentials()


def test_an_empty_account_may_be_the_default_one() -> None:
    """With such a URL, kombu logs in as guest."""
    (found,) = nodes("BROKER_URL=amqp://:@mq//", "auto")
    assert not plan_of(found).empty_password
