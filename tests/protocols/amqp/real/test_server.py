"""Tests of the AMQP probe with real RabbitMQ brokers.

A target must be ready exactly when the driver pika works. The tests also count the connections,
messages and log lines that the probe causes.
"""

import contextlib
import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import kombu.connection
import pika
import pika.exceptions
import pytest

from harness.attempts import Ask, ask_with, single, verdict_on
from harness.facts import check_version
from harness.opening import opened
from harness.process import Gate, run
from harness.protocols.amqp.server import RabbitMQ
from harness.tls import Authority
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.system import clock

pytestmark = pytest.mark.xdist_group("amqp")

NOTHING = ("^$", "^$", "^$")
logging.getLogger("pika").setLevel(logging.CRITICAL)


@pytest.fixture(scope="module")
def rabbit(authority: Authority) -> Iterator[RabbitMQ]:
    """Start a broker with a user `app`, who may use the vhost `orders/eu` but not the vhost
    `closed`."""
    with RabbitMQ(authority=authority) as broker:
        broker.vhost("orders/eu")
        broker.vhost("closed")
        broker.user("app", "s3cret")
        broker.user("app", "s3cret", "orders/eu")
        broker.user("client@example.org", "other")
        with broker.connect() as connection:
            channel = connection.channel()
            channel.queue_declare("new", durable=True)
            channel.exchange_declare("events", "topic", durable=True)
            channel.basic_publish("", "new", b"one", pika.BasicProperties(delivery_mode=2))
        yield broker


def target(rabbit: RabbitMQ, rest: str = "", login: str = "app:s3cret@") -> str:
    return f"amqp://{login}{rabbit.place}{rest}"


def test_the_version_is_listed(rabbit: RabbitMQ) -> None:
    """The documentation lists the broker version that these tests use."""
    check_version("amqp", rabbit.version)


def test_without_login(rabbit: RabbitMQ, ask: Ask) -> None:
    """If a target has no login, it is ready when the broker replies.

    The verdict adds "no credentials given".
    """
    verdict = ask(target(rabbit, login=""))
    assert verdict.ready
    answers = (
        f"{rabbit.place} ({rabbit.version}) answers and requires authentication "
        "(no credentials given)"
    )
    assert verdict.seen == answers


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("rest", "words"),
    [
        ("", "opens vhost / for app"),
        ("/", "opens vhost / for app"),
        ("/%2F", "opens vhost / for app"),
        ("/%2f?heartbeat=10#alarms", "opens vhost / for app, no alarm"),
        ("/orders%2Feu", "opens vhost orders/eu for app"),
        ("#queue=new", "queue new exists (messages: 1, consumers: 0)"),
        (
            "#exchange=events#exchange=amq.topic",
            "exchange events exists, exchange amq.topic exists",
        ),
        (
            "#queue=new#exchange=events#alarms",
            "(messages: 1, consumers: 0), exchange events exists, no alarm",
        ),
    ],
)
def test_ready(rabbit: RabbitMQ, rest: str, words: str, ask: Ask) -> None:
    """A ready verdict names the broker, and lists what the probe has checked."""
    verdict = ask(target(rabbit, rest))
    assert verdict.ready, verdict.seen
    assert verdict.seen.startswith(f"{rabbit.place} ({rabbit.version}) opens vhost")
    assert words in verdict.seen


@pytest.mark.parametrize("text", ["auto", "env(AMQP_URL)#exchange=amq.topic", "{}"])
@pytest.mark.parametrize("path", ["/%2f/messages", "/orders%2Feu/", "/closed/", "/absent/messages"])
def test_the_first_part_of_the_path(rabbit: RabbitMQ, text: str, path: str) -> None:
    """The gate opens the same vhost as pika, which ignores the rest of the path."""
    url = target(rabbit, path)
    verdict = ask_with(text.format(url), AMQP_URL=url)
    vhost = pika.URLParameters(url).virtual_host
    assert verdict.ready == (try_driver("app", "s3cret", vhost, "", "", rabbit.port) == 0)
    assert f" {vhost} " in verdict.seen.replace("'", "")


def test_the_whole_path(rabbit: RabbitMQ, ask: Ask) -> None:
    """For kombu, a slash is a part of the vhost's name."""
    url = target(rabbit, "/orders/eu")
    with kombu.connection.Connection(url) as connection:  # type: ignore[no-untyped-call]
        assert connection.connect().virtual_host == "orders/eu"
    assert "opens vhost orders/eu for app" in ask(url).seen


def test_a_missing_vhost_is_tried_once(rabbit: RabbitMQ) -> None:
    """Otherwise, a monitor would fill the broker's log with errors."""
    leaf = single(target(rabbit, "/%2f/once"), {})
    first, second = (Attempt(clock.monotonic() + 30, Shared()) for _ in range(2))
    second.states = first.states
    assert verdict_on(leaf, first).ready
    assert verdict_on(leaf, second).ready
    assert [len(first.accepted), len(second.accepted)] == [2, 1]


def try_driver(user: str, password: str, vhost: str, queue: str, exchange: str, port: int) -> int:
    """Log in with pika, and check that `queue` and `exchange` exist.

    Return 0 if everything works. Otherwise, return the broker's reply code.
    """
    parameters = pika.ConnectionParameters("127.0.0.1", port, vhost)
    parameters.credentials = pika.PlainCredentials(user, password)
    try:
        with pika.BlockingConnection(parameters) as connection:
            channel = connection.channel()
            if queue:
                channel.queue_declare(queue, passive=True)
            if exchange:
                channel.exchange_declare(exchange, passive=True)
    except pika.exceptions.ProbableAuthenticationError:
        return 403
    except pika.exceptions.ProbableAccessDeniedError:
        return 530
    except (pika.exceptions.ChannelClosedByBroker, pika.exceptions.ConnectionClosedByBroker) as e:
        return int(e.reply_code)
    return 0


@pytest.mark.parametrize(
    ("user", "password", "vhost", "queue", "exchange", "cause"),
    [
        ("app", "s3cret", "/", "new", "events", None),
        ("app", "wrong-one", "/", "", "", "auth-refused"),
        ("nobody", "s3cret", "/", "", "", "auth-refused"),
        ("app", "s3cret", "nowhere", "", "", "missing-object"),
        ("app", "s3cret", "closed", "", "", "forbidden"),
        ("app", "s3cret", "/", "gone", "", "missing-object"),
        ("app", "s3cret", "/", "", "gone", "missing-object"),
        ("app", "s3cret", "/", "new", "gone", "missing-object"),
    ],
)
def test_same_as_driver(
    rabbit: RabbitMQ,
    user: str,
    password: str,
    vhost: str,
    queue: str,
    exchange: str,
    cause: str | None,
    ask: Ask,
) -> None:
    """A target is ready exactly when pika works.

    If pika fails, the verdict contains the broker's reply code.
    """
    options = "".join(f"#{k}={v}" for k, v in (("queue", queue), ("exchange", exchange)) if v)
    path = "/" if vhost == "/" else f"/{vhost}"
    verdict = ask(target(rabbit, path + options, f"{user}:{password}@"))
    assert verdict.cause == cause, verdict.seen
    code = try_driver(user, password, vhost, queue, exchange, rabbit.port)
    assert (code == 0) == verdict.ready
    assert not code or f" returned {code} " in verdict.seen
    assert password not in verdict.seen


def test_permissions(rabbit: RabbitMQ, ask: Ask) -> None:
    """Before RabbitMQ 4.2.6, the probe needs no permission to configure, write or read."""
    rabbit.user("watcher", "other-one", rights=NOTHING)
    rest = "#queue=new#exchange=events#alarms"
    verdict = ask(target(rabbit, rest, "watcher:other-one@"))
    assert verdict.ready, verdict.seen


def test_exclusive_queue(rabbit: RabbitMQ, ask: Ask) -> None:
    """A queue that is exclusive to another connection counts as existing.

    The probe goes on to check the exchange.
    """
    with rabbit.connect() as connection:
        connection.channel().queue_declare("mine", exclusive=True)
        verdict = ask(target(rabbit, "#queue=mine#exchange=events#alarms"))
    assert verdict.ready
    exists = "queue mine exists but is exclusive to another connection, exchange events exists"
    assert exists in verdict.seen
    assert ask(target(rabbit, "#queue=mine")).cause == "missing-object"


def test_the_url_in_celerys_tutorial(rabbit: RabbitMQ, ask: Ask) -> None:
    """Like Celery, the gate logs in with the password `guest` if the URL contains none."""
    assert "opens vhost / for guest" in ask(f"pyamqp://guest@{rabbit.place}//").seen
    assert ask(f"pyamqp://app@{rabbit.place}//").cause == "auth-refused"


def test_refused_guest(rabbit: RabbitMQ, ask: Ask) -> None:
    """On loopback, the broker allows the user `guest`, so the hint suspects the password first."""
    verdict = ask(target(rabbit, login="guest:wrong-one@"))
    assert verdict.cause == "auth-refused"
    assert verdict.hint.startswith("check the password")


INTERNAL = "rabbit_auth_backend_internal"
USER_LIMIT = f'{INTERNAL}:set_user_limits(<<"app">>, #{{<<"max-%s">> => 0}}, <<"bed">>)'
NO_USER_LIMIT = f'{INTERNAL}:clear_user_limits(<<"app">>, <<"all">>, <<"bed">>)'


@pytest.mark.parametrize(
    ("set_limit", "remove_limit"),
    [
        (
            'rabbit_vhost_limit:set(<<"/">>, [{<<"max-connections">>, 0}], <<"bed">>)',
            'rabbit_vhost_limit:clear(<<"/">>, <<"bed">>)',
        ),
        (USER_LIMIT % "connections", NO_USER_LIMIT),
        (USER_LIMIT % "channels", NO_USER_LIMIT),
    ],
    ids=["of the vhost", "of the user", "of the user's channels"],
)
def test_limits(rabbit: RabbitMQ, set_limit: str, remove_limit: str, ask: Ask) -> None:
    """A broker that has reached a limit is `overloaded`, until the limit is removed."""
    rabbit.eval(set_limit)
    try:
        verdict = ask(target(rabbit))
        assert try_driver("app", "s3cret", "/", "new", "", rabbit.port)
    finally:
        rabbit.eval(remove_limit)
    assert verdict.cause == "overloaded", verdict.seen
    assert "limit" in verdict.seen
    assert ask(target(rabbit)).ready


def test_stopped_vhost(rabbit: RabbitMQ, ask: Ask) -> None:
    """A stopped vhost is `not-ready`, and the hint shows how to restart it."""
    rabbit.vhost("broken")
    rabbit.user("app", "s3cret", "broken")
    assert ask(target(rabbit, "/broken")).ready
    rabbit.eval('rabbit_vhost_sup_sup:stop_and_delete_vhost(<<"broken">>)')
    verdict = ask(target(rabbit, "/broken"))
    assert verdict.cause == "not-ready"
    assert "is down" in verdict.seen
    assert "restart_vhost" in verdict.hint
    assert try_driver("app", "s3cret", "broken", "", "", rabbit.port)


@contextmanager
def alarm(rabbit: RabbitMQ, *resources: str) -> Iterator[None]:
    """Make the broker's own monitors raise alarms until the `with` block ends."""
    start = {
        "memory": "vm_memory_monitor:set_vm_memory_high_watermark(0.000001)",
        "disk": "rabbit_disk_monitor:set_disk_free_limit(900000000000000)",
    }
    end = {
        "memory": "vm_memory_monitor:set_vm_memory_high_watermark(0.9)",
        "disk": 'rabbit_disk_monitor:set_disk_free_limit("1MB")',
    }
    rabbit.eval(*(start[resource] for resource in resources))
    wait_for_alarms(rabbit, len(resources))
    try:
        yield
    finally:
        rabbit.eval(*(end[resource] for resource in resources))
        wait_for_alarms(rabbit, 0)


def wait_for_alarms(rabbit: RabbitMQ, count: int) -> None:
    """Wait until the broker has `count` alarms."""
    rabbit.daemon.wait_until(lambda: rabbit.eval("length(rabbit_alarm:get_alarms())") == str(count))


def connections(rabbit: RabbitMQ) -> int:
    return int(rabbit.eval("length(rabbit_networking:local_connections())"))


def driver_publishes(rabbit: RabbitMQ) -> bool:
    """Return True if pika can publish, or False if the broker blocks its connection."""
    try:
        with rabbit.connect("app", "s3cret") as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            channel.basic_publish("", "new", b"more")
            channel.queue_purge("new")
    except pika.exceptions.ConnectionBlockedTimeout:
        return False
    return True


@pytest.mark.parametrize("resources", [("memory",), ("disk",), ("memory", "disk")])
def test_alarms(rabbit: RabbitMQ, resources: tuple[str, ...], ask: Ask) -> None:
    """During an alarm, a target with #alarms is not ready, and pika cannot publish.

    Without #alarms, the target is ready, and the verdict mentions the alarm. `auto` waits for a
    minute.
    """
    assert driver_publishes(rabbit)
    with alarm(rabbit, *resources):
        mentioned = ask(target(rabbit, "#queue=new"))
        blocked = ask(target(rabbit, "#queue=new#alarms"))
        assert ask_with("auto", AMQP_URL=target(rabbit)).client_may_fix
        assert not driver_publishes(rabbit)
    assert mentioned.ready
    assert mentioned.read_only
    assert "), publishers are blocked: low on " in mentioned.seen
    assert all(resource in mentioned.seen for resource in resources)
    assert blocked.cause == "alarm"
    assert all(resource in blocked.seen for resource in resources)
    assert ask(target(rabbit, "#alarms")).ready


def test_blocked_connections_end(rabbit: RabbitMQ, ask: Ask) -> None:
    """Probes leave no connection open, even while an alarm blocks publishers."""
    with alarm(rabbit, "disk"):
        for _ in range(20):
            assert ask(target(rabbit, "#alarms"), timeout=2).cause == "alarm"
        rabbit.daemon.wait_until(lambda: connections(rabbit) == 0)
        assert rabbit.eval("length(rabbit_alarm:get_alarms())") == "1"


def test_gates_during_alarm(rabbit: RabbitMQ) -> None:
    """During an alarm, each gate waits on a single connection.

    The gate opens as soon as the alarm ends.
    """
    with contextlib.ExitStack() as stack:
        with alarm(rabbit, "disk"):
            text = target(rabbit, "#alarms#attempt-timeout=1s")
            options = "--output", "json", "-v"
            gates = [stack.enter_context(Gate(*options, text)) for _ in range(5)]
            for gate in gates:
                gate.wait_output('"attempts":4')
            assert connections(rabbit) == len(gates)
        for gate in gates:
            done = gate.wait()
            assert (done.status, "no alarm" in done.stdout) == (0, True), done.stdout
    rabbit.daemon.wait_until(lambda: connections(rabbit) == 0)


def test_gate_opens_after_alarm(rabbit: RabbitMQ) -> None:
    """The gate waits during an alarm, and opens when the alarm ends."""
    with Gate(target(rabbit, "#alarms")) as gate:
        with alarm(rabbit, "memory"):
            pass
        assert gate.wait().status == 0
    with alarm(rabbit, "memory"):
        gate = Gate(target(rabbit, "#alarms")).__enter__()
        gate.wait_output("[alarm]")
        assert gate.running()
    done = gate.wait()
    gate.__exit__(None, None, None)
    assert done.status == 0, done.stderr


def test_no_harm(rabbit: RabbitMQ, ask: Ask) -> None:
    """500 attempts publish no message, leave no connection open, and cause no warning in the
    log."""
    counters = "maps:get([{protocol, amqp091}], rabbit_global_counters:overview())"
    published = f"maps:get(messages_received_total, {counters})"
    before, log = rabbit.eval(published), len(rabbit.log)
    full = target(rabbit, "#queue=new#exchange=events#alarms")
    for _ in range(500):
        verdict = ask(full)
        assert verdict.ready, verdict.seen
    assert rabbit.eval(published) == before
    assert connections(rabbit) == 0
    added = rabbit.log[log:]
    assert "[warning]" not in added
    assert "[error]" not in added
    assert added.count("authenticated and granted access") == 500


def test_log_without_login(rabbit: RabbitMQ, ask: Ask) -> None:
    """If the target has no login, the probe has to close the connection early.

    The broker logs that as a warning, not as an error.
    """
    log = len(rabbit.log)
    assert ask(target(rabbit, login="")).ready
    rabbit.daemon.wait_until(lambda: "unexpectedly closed" in rabbit.log[log:])
    assert "[error]" not in rabbit.log[log:]


def test_tls(rabbit: RabbitMQ, authority: Authority, ask: Ask) -> None:
    """An `amqps:` target is ready only if its certificate is trusted.

    If the port does not use TLS, the hint suggests `amqp://`.
    """
    secure = f"amqps://app:s3cret@{rabbit.tls_place}#queue=new"
    verdict = ask(f"{secure}#ca={authority.file}")
    assert verdict.ready, verdict.seen
    assert ask(secure).cause == "tls-untrusted"
    plain = ask(f"amqps://{rabbit.place}")
    assert plain.cause == "tls-plaintext"
    assert "amqp://" in plain.hint
    reverse = ask(f"amqp://{rabbit.tls_place}")
    assert reverse.cause in ("protocol", "closed-early")


def test_external_login(rabbit: RabbitMQ, authority: Authority, ask: Ask) -> None:
    """With the login mechanism EXTERNAL, the common name of the client certificate is the user.

    The broker must know this user.
    """
    known, unknown = authority.client(), authority.client("stranger@example.org")
    secure = f"amqps://{rabbit.tls_place}#ca={authority.file}#mechanism=external#cert="
    verdict = ask(f"{secure}{known.chain}#key={known.key}#queue=new")
    assert verdict.ready, verdict.seen
    assert "opens vhost / for the certificate's user" in verdict.seen
    assert ask(f"{secure}{unknown.chain}#key={unknown.key}").cause == "auth-refused"
    in_query = f"amqps://{rabbit.tls_place}/?auth_mechanism=external#ca={authority.file}"
    assert ask(f"{in_query}#cert={known.chain}#key={known.key}#alarms").ready


def test_urls_without_complete_credentials(rabbit: RabbitMQ, ask: Ask) -> None:
    """Without a user, the gate checks only the broker. An empty password never works."""
    assert ask(f"amqp://{rabbit.place}/shop").ready
    assert ask(f"amqp://app:@{rabbit.place}").cause == "auth-refused"


def test_unsupported_mechanisms(rabbit: RabbitMQ, authority: Authority, ask: Ask) -> None:
    """The verdict names the login mechanisms that the broker accepts."""
    known = authority.client()
    secure = f"amqps://{rabbit.tls_place}#ca={authority.file}#mechanism=external"
    rabbit.eval("application:set_env(rabbit, auth_mechanisms, ['AMQPLAIN'])")
    try:
        external = ask(f"{secure}#cert={known.chain}#key={known.key}")
        plain = ask(target(rabbit))
    finally:
        rabbit.eval("application:set_env(rabbit, auth_mechanisms, ['PLAIN', 'EXTERNAL'])")
    assert external.cause == "unsupported"
    assert (plain.ready, plain.login_unchecked) == (True, True)
    assert plain.seen.endswith("accepts logins by AMQPLAIN, not by PLAIN")


def test_final_refusal(rabbit: RabbitMQ) -> None:
    """With #on-auth-refused=fail, a refused login ends the gate.

    No output or log contains the password.
    """
    done = run(target(rabbit, "#on-auth-refused=fail", "app:wrong-one@"))
    assert done.status == 1
    assert "[auth-refused]" in done.stderr
    assert "wrong-one" not in done.stderr + rabbit.log


def test_frozen_broker(rabbit: RabbitMQ, ask: Ask) -> None:
    """A frozen broker accepts connections but sends nothing.

    It is not ready until it continues.
    """
    rabbit.daemon.pause()
    try:
        assert ask(target(rabbit), timeout=0.3).cause == "no-reply"
    finally:
        rabbit.daemon.resume()
    assert ask(target(rabbit)).ready


def test_cluster(rabbit: RabbitMQ, ask: Ask) -> None:
    """In a cluster, an alarm on any node makes a target with #alarms not ready.

    A queue on a stopped node is `not-ready`. If a quorum queue has lost its majority, the probe and
    pika get the same result.
    """
    with RabbitMQ(beside=rabbit) as other:
        other.join(rabbit)
        with other.connect("app", "s3cret") as connection:
            channel = connection.channel()
            channel.queue_declare("elsewhere", durable=True)
            channel.queue_declare("both", durable=True, arguments={"x-queue-type": "quorum"})
        assert ask(target(rabbit, "#queue=elsewhere#queue=both#alarms")).ready
        with alarm(other, "memory"):
            assert ask(target(rabbit, "#alarms")).cause == "alarm"
        other.stop()
        verdict = ask(target(rabbit, "#queue=elsewhere"))
        assert verdict.cause == "not-ready"
        assert "is down or inaccessible" in verdict.seen
        assert try_driver("app", "s3cret", "/", "elsewhere", "", rabbit.port) == 404
        both = "app", "s3cret", "/", "both", "", rabbit.port
        assert ask(target(rabbit, "#queue=both")).ready == (try_driver(*both) == 0)
    rabbit.eval(f"rabbit_mnesia:forget_cluster_node('{other.node}', false)")
    rabbit.daemon.wait_until(lambda: rabbit.eval("length(rabbit_alarm:get_alarms())") == "0")


def driver_works(rabbit: RabbitMQ) -> bool:
    """Return True if pika can log in and finds the queue `new`."""
    try:
        return not try_driver("app", "s3cret", "/", "new", "", rabbit.port)
    except pika.exceptions.AMQPError:
        return False


@pytest.mark.parametrize("end", [RabbitMQ.stop, RabbitMQ.kill], ids=["restarted", "killed"])
def test_gate_during_start(rabbit: RabbitMQ, end: Callable[[RabbitMQ], None]) -> None:
    """If a gate waits while the broker starts, it opens when pika works, and never earlier."""
    end(rabbit)
    with Gate("--output", "json", target(rabbit, "#queue=new#alarms")) as gate:
        gate.wait_output('"change"')
        rabbit.launch()
        try:
            causes = opened(gate, lambda: driver_works(rabbit))
        finally:
            rabbit.wait()
    assert causes <= {"refused", "closed-early", "missing-object", "not-ready"}
    assert "refused" in causes
