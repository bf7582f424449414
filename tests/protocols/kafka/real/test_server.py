"""Tests of the Kafka probe with a cluster of two brokers, and with a broker that starts while a
gate waits.

A topic must be ready exactly when the driver kafka-python can write to it.
"""

import re
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.facts import check_version
from harness.opening import opened
from harness.process import Gate
from harness.protocols.kafka.driver import Driver
from harness.protocols.kafka.server import Kafka, accepts, keystore
from harness.sockets import Server, close
from harness.tls import Authority
from service_precheck.core.verdict import Verdict

pytestmark = pytest.mark.xdist_group("kafka")

LISTENERS = {
    "PLAIN": "PLAINTEXT",
    "LOGIN": "SASL_PLAINTEXT",
    "BARE": "SASL_PLAINTEXT",
    "TOKEN": "SASL_PLAINTEXT",
    "SECURE": "SSL",
    "MUTUAL": "SSL",
    "GUARDED": "SASL_SSL",
    "CLOSED": "PLAINTEXT",
    "NAMELESS": "PLAINTEXT",
    "SWAPPED": "PLAINTEXT",
}
PASSWORD = "of-the-app"
WRONG = "of-nobody"
JAAS = "org.apache.kafka.common.security"
LOGINS = {
    "plain": (
        f'{JAAS}.plain.PlainLoginModule required user_app="{PASSWORD}" user_stranger="{PASSWORD}";'
    ),
    "scram-sha-256": f"{JAAS}.scram.ScramLoginModule required;",
    "scram-sha-512": f"{JAAS}.scram.ScramLoginModule required;",
    "oauthbearer": f"{JAAS}.oauthbearer.OAuthBearerLoginModule required;",
}
MECHANISMS = {
    "login": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
    "bare": "PLAIN",
    "token": "OAUTHBEARER",
    "guarded": "PLAIN",
}


def settings(authority: Authority) -> dict[str, object]:
    """Return the brokers' settings for TLS, logins and permissions."""
    result: dict[str, object] = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
    }
    pem = keystore(authority.issue(), authority.folder)
    for name in ("secure", "mutual", "guarded"):
        result[f"listener.name.{name}.ssl.keystore.type"] = "PEM"
        result[f"listener.name.{name}.ssl.keystore.location"] = pem
    result["listener.name.mutual.ssl.truststore.type"] = "PEM"
    result["listener.name.mutual.ssl.truststore.location"] = authority.file
    result["listener.name.mutual.ssl.client.auth"] = "required"
    for name, mechanisms in MECHANISMS.items():
        result[f"listener.name.{name}.sasl.enabled.mechanisms"] = mechanisms
        for mechanism in mechanisms.lower().split(","):
            result[f"listener.name.{name}.{mechanism}.sasl.jaas.config"] = LOGINS[mechanism]
    return result


@pytest.fixture(scope="module")
def cluster(authority: Authority) -> Iterator[Kafka]:
    """Start two brokers, and create the topics and users of the tests."""
    kafka = Kafka(2, LISTENERS, settings(authority))
    for node in (1, 2):
        kafka.advertised["CLOSED", node] = "localhost:1"
        kafka.advertised["NAMELESS", node] = f"kafka-{node}.nowhere.invalid:9092"
        kafka.advertised["SWAPPED", node] = kafka.where("SWAPPED", 3 - node)
        for name in ("SECURE", "MUTUAL", "GUARDED"):
            kafka.advertised[name, node] = kafka.where(name, node).replace("127.0.0.1", "localhost")
    with kafka:
        kafka.create("orders", 4, 2)
        kafka.create("hidden")
        kafka.create("safe", 1, 2, {"min.insync.replicas": "2"})
        kafka.create_on("lonely", 2)
        kafka.create_on("other", 1)
        kafka.account("app", PASSWORD, "SCRAM-SHA-256", "SCRAM-SHA-512")
        kafka.account("half", PASSWORD, "SCRAM-SHA-256")
        # The probe needs the permission DESCRIBE, and an application that writes needs WRITE.
        kafka.allow("app", "DESCRIBE", "orders")
        kafka.allow("app", "WRITE", "other")
        yield kafka


def login(mechanism: str, password: str = PASSWORD) -> dict[str, str]:
    """Return the driver's options for a login as `app`."""
    return {
        "security_protocol": "SASL_PLAINTEXT",
        "sasl_mechanism": mechanism,
        "sasl_plain_username": "app",
        "sasl_plain_password": password,
    }


@pytest.fixture(scope="module")
def driver() -> Iterator[Driver]:
    """Start the process of the driver."""
    with Driver() as started:
        yield started


def check_blocked(verdict: Verdict, cause: str, *words: str) -> None:
    """Assert that the verdict has this cause.

    Each of `words` must be in its text or in its hint.
    """
    assert verdict.cause == cause, verdict
    for word in words:
        assert word in f"{verdict.seen} | {verdict.hint}"


def test_version(cluster: Kafka) -> None:
    """The documentation lists the broker version that these tests use."""
    found = re.search(r"Kafka version: (\S+)", cluster.log())
    assert found
    check_version("kafka", f"Kafka {found[1]}")


@pytest.mark.smoke
def test_ready(cluster: Kafka, ask: Ask, driver: Driver) -> None:
    """A ready verdict lists what the probe has checked: brokers, leaders of topics and in-sync
    replicas."""
    place = cluster.place
    limit = " (controllers not checked)"
    one_broker = f"{place} lists 2 brokers; broker 1 answers at its advertised address"
    both = f"{place} lists 2 brokers; brokers 1, 2 answer at their advertised addresses"
    assert ask(f"kafka://{place}").seen == one_broker + limit
    assert ask(f"kafka://{place}#brokers=2").seen == both + limit
    orders = f"{both}; topic orders has 4 partitions, each with a leader that answers"
    assert ask(f"kafka://{place}#topic=orders").seen == orders + limit
    synced = f"{orders} and at least 2 in-sync replicas that answer"
    assert ask(f"kafka://{place}#topic=orders#partitions=4#min-isr=2").seen == synced + limit
    other = f"{one_broker}; topic other has 1 partition, each with a leader that answers"
    assert ask(f"kafka://{place}#topic=other").seen == other + limit
    two = ask(f"kafka://{place}#topic=other#topic=lonely")
    assert two.ready
    assert "other has" in two.seen
    assert "lonely has" in two.seen
    assert driver.works(place)


def test_requirements(cluster: Kafka, ask: Ask) -> None:
    """A target is not ready if the topic is missing, or if there are fewer partitions, replicas or
    brokers than it requires."""
    at = f"kafka://{cluster.place}"
    check_blocked(ask(f"{at}#topic=orders#partitions=5"), "too-few", "4 partitions; 5 are")
    check_blocked(ask(f"{at}#topic=orders#min-isr=3"), "too-few", "2 in-sync replicas; 3 are")
    check_blocked(ask(f"{at}#brokers=3"), "too-few", "2 brokers; 3 are")
    check_blocked(ask(f"{at}#topic=orders#topic=absent"), "missing-object", "absent")


def test_probe_creates_no_topic(cluster: Kafka, ask: Ask) -> None:
    """The probe never creates a missing topic.

    These brokers would create it if another client requested it.
    """
    with cluster.admin() as admin:
        before = set(admin.list_topics())
        for _ in range(5):
            check_blocked(ask(f"kafka://{cluster.place}#topic=never-made"), "missing-object")
        assert set(admin.list_topics()) == before


@pytest.mark.parametrize("listener", ["CLOSED", "NAMELESS", "SWAPPED"])
@pytest.mark.parametrize("topic", ["", "#topic=orders"])
def test_wrong_advertised_address(
    cluster: Kafka, listener: str, topic: str, ask: Ask, driver: Driver
) -> None:
    """A broker is not ready if it advertises a wrong address, or the address of another broker."""
    cause, words = {
        "CLOSED": ("refused", ("at localhost:1, but 127.0.0.1:1 refused",)),
        "NAMELESS": ("name-not-found", (".nowhere.invalid:9092, but no such name", "listeners")),
        "SWAPPED": ("not-ready", ("but another broker answers there",)),
    }[listener]
    place = cluster.where(listener)
    check_blocked(ask(f"kafka://{place}{topic}"), cause, f"{place} advertises broker ", *words)
    assert not driver.works(place, "orders", 1)


def test_controller_port(cluster: Kafka, ask: Ask, driver: Driver) -> None:
    """If a target names the port of a controller instead of a broker, it is not ready.

    The probe causes no error in the controller's log.
    """
    before = len(cluster.log())
    check_blocked(
        ask(f"kafka://{cluster.controller}"), "protocol", "does not support Metadata", "controller"
    )
    assert not driver.works(cluster.controller, "orders", 1)
    errors = [line for line in cluster.log()[before:].splitlines() if "ERROR" in line]
    # The driver has caused some of these errors, but the probe must have caused none.
    assert not [line for line in errors if "service-precheck" in line]


def test_several_hosts(cluster: Kafka, ask: Ask) -> None:
    """If a target has several hosts, one that replies is enough.

    If none replies, the verdict names all of them.
    """
    two = cluster.where("PLAIN", 2)
    verdict = ask(f"kafka://127.0.0.1:1,{two},{cluster.place}#topic=orders")
    assert verdict.ready
    assert verdict.seen.startswith(f"{two} lists 2 brokers")
    with Server(close) as server:
        verdict = ask(f"kafka://127.0.0.1:1,{server.address}")
        check_blocked(verdict, "closed-early", "127.0.0.1:1 refused", server.address)


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])
def test_logins(cluster: Kafka, mechanism: str, ask: Ask, tmp_path: Path, driver: Driver) -> None:
    """With each login mechanism, the broker accepts the right password and refuses a wrong one.

    The driver gets the same results.
    """
    place = cluster.where("LOGIN")
    secret = tmp_path / "password"
    secret.write_text(f"{PASSWORD}\n")
    options = f"#mechanism={mechanism}#topic=orders#user=app#password-file={secret}"
    verdict = ask(f"kafka://{place}{options}")
    assert verdict.ready, verdict
    assert "brokers 1, 2 answer" in verdict.seen
    assert driver.works(place, "other", 3, login(mechanism))
    secret.write_text(WRONG)
    check_blocked(
        ask(f"kafka://{place}{options}"), "auth-refused", "error 58", "uthentication failed"
    )
    assert not driver.works(place, "other", 1, login(mechanism, WRONG))


def test_strongest_mechanism(cluster: Kafka, ask: Ask) -> None:
    """The probe uses the strongest login mechanism that the broker offers.

    If the broker refuses the login, the hint lists the other mechanisms.
    """
    place = cluster.where("LOGIN")
    assert ask(f"kafka://app:{PASSWORD}@{place}#topic=orders").ready
    # This account works only with SCRAM-SHA-256, but the broker also offers a stronger mechanism.
    half = ask(f"kafka://half:{PASSWORD}@{place}")
    check_blocked(
        half,
        "auth-refused",
        "for another mechanism, add #mechanism=PLAIN or #mechanism=SCRAM-SHA-256",
    )
    assert ask(f"kafka://half:{PASSWORD}@{place}#mechanism=SCRAM-SHA-256").ready


def test_plain_without_tls(cluster: Kafka, ask: Ask) -> None:
    """Without TLS, the probe sends the password in clear text only if the target has
    #mechanism=PLAIN."""
    place = cluster.where("BARE")
    url = f"kafka://app:{PASSWORD}@{place}"
    verdict = ask(url)
    assert (verdict.ready, verdict.login_unchecked) == (True, True)
    check_blocked(ask(f"{url}#brokers=1"), "unsupported", "PLAIN only", "unencrypted")
    assert ask(f"{url}#mechanism=PLAIN#brokers=1").ready


def test_unsupported_mechanisms(cluster: Kafka, ask: Ask) -> None:
    """The verdict names the login mechanisms that the broker accepts."""
    at = f"kafka://app:{PASSWORD}@{cluster.where('TOKEN')}#on-auth-refused=fail"
    check_blocked(
        ask(at), "unsupported", "by OAUTHBEARER only", "SCRAM-SHA-512, SCRAM-SHA-256, PLAIN"
    )
    check_blocked(ask(f"{at}#mechanism=PLAIN"), "unsupported", "by OAUTHBEARER, not by PLAIN")


def test_without_a_login(cluster: Kafka, ask: Ask, driver: Driver) -> None:
    """A target without a login is ready if the broker replies.

    It is not ready if one of its options needs a login.
    """
    place = cluster.where("LOGIN")
    verdict = ask(f"kafka://{place}")
    assert verdict.ready
    mechanisms = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512"
    requires = f"{place} answers and requires authentication ({mechanisms}"
    assert verdict.seen == f"{requires}; no credentials given)"
    for option in ("#topic=orders", "#brokers=1"):
        check_blocked(ask(f"kafka://{place}{option}"), "auth-required", requires, "#user=")
    assert not driver.works(place, "other", 1)


def test_listener_without_logins(cluster: Kafka, ask: Ask, driver: Driver) -> None:
    """If a listener does not support logins (SASL), a target with a login is not ready.

    The driver cannot log in either.
    """
    check_blocked(
        ask(f"kafka://app:{PASSWORD}@{cluster.place}"), "unsupported", "does not accept logins"
    )
    assert not driver.works(cluster.place, "other", 1, login("PLAIN"))


def test_permissions(cluster: Kafka, ask: Ask, driver: Driver) -> None:
    """For a topic, the probe needs only the permission Describe."""
    at = f"kafka://app:{PASSWORD}@{cluster.where('LOGIN')}"
    verdict = ask(f"{at}#topic=hidden")
    check_blocked(verdict, "forbidden", "error 29 (TOPIC_AUTHORIZATION_FAILED)", "Describe")
    check_blocked(ask(f"{at}#topic=absent"), "forbidden")
    assert not driver.works(cluster.where("LOGIN"), "hidden", 1, login("PLAIN"))
    assert ask(f"{at}#topic=orders").ready
    # To write to the topic, the driver also needs the permission Write.
    assert not driver.works(cluster.where("LOGIN"), "orders", 1, login("PLAIN"))


def test_tls(cluster: Kafka, authority: Authority, ask: Ask, driver: Driver) -> None:
    """Each broker's certificate must contain the host name that the broker advertises."""
    port = cluster.where("SECURE").rpartition(":")[2]
    ca = f"#ca={authority.file}"
    assert ask(f"kafka://localhost:{port}{ca}#topic=orders").ready
    oracle = {"security_protocol": "SSL", "ssl_cafile": str(authority.file)}
    assert driver.works(f"localhost:{port}", options=oracle)
    check_blocked(ask(f"kafka://localhost:{port}#tls"), "tls-untrusted")
    check_blocked(
        ask(f"kafka://127.0.0.1:{port}{ca}#server-name=else.example"), "tls-name", "else.example"
    )
    # #server-name= applies only to the first connection. Later connections go to the addresses that
    # brokers advertise.
    assert ask(f"kafka://127.0.0.1:{port}{ca}#server-name=::1#topic=orders").ready


def test_tls_mismatch(cluster: Kafka, authority: Authority, ask: Ask, driver: Driver) -> None:
    """If only one side uses TLS, the target or the port, the hint shows how to fix the target."""
    port = cluster.where("SECURE").rpartition(":")[2]
    check_blocked(
        ask(f"kafka://localhost:{port}"),
        "protocol",
        "replied in TLS to a plain-text request",
        "#tls",
    )
    assert not driver.works(f"localhost:{port}", "orders", 1)
    check_blocked(ask(f"kafka://{cluster.place}#tls"), "closed-early", "remove #tls")


def test_client_certificates(cluster: Kafka, authority: Authority, ask: Ask) -> None:
    """If a listener requires client certificates, the name in the certificate is the user.

    This user needs permissions for the topic.
    """
    place = cluster.where("MUTUAL").replace("127.0.0.1", "localhost")
    ca = f"kafka://{place}#ca={authority.file}"
    check_blocked(ask(ca), "tls-client-cert", "#cert=")
    ours = authority.client()
    ca += f"#cert={ours.chain}#key={ours.key}"
    assert ask(ca).ready
    check_blocked(ask(f"{ca}#topic=orders"), "forbidden")


def test_plain_over_tls(cluster: Kafka, authority: Authority, ask: Ask) -> None:
    """Over TLS, the probe can use the login mechanism PLAIN without #mechanism=PLAIN in the
    target."""
    place = cluster.where("GUARDED").replace("127.0.0.1", "localhost")
    assert ask(f"kafka://app:{PASSWORD}@{place}#ca={authority.file}#topic=orders").ready
    assert (
        "requires authentication (PLAIN; no credentials given)"
        in ask(f"kafka://{place}#ca={authority.file}").seen
    )


def test_no_harm(cluster: Kafka, ask: Ask) -> None:
    """After many attempts, with and without a login, the brokers' logs have no new line."""
    targets = (
        f"kafka://{cluster.place}#topic=orders",
        f"kafka://app:{PASSWORD}@{cluster.where('LOGIN')}#topic=orders",
        f"kafka://{cluster.where('LOGIN')}",
    )
    assert all(ask(target).ready for target in targets)
    before = [len(cluster.log(node)) for node in cluster.nodes]
    for _ in range(60):
        assert all(ask(target).ready for target in targets)
    added = [cluster.log(node)[size:] for node, size in zip(cluster.nodes, before, strict=True)]
    # Look only for warnings and for lines of the class Selector, which logs connection errors. The
    # brokers log other lines even without the probe.
    ours = [line for line in "".join(added).splitlines() if "Selector" in line or "WARN" in line]
    assert ours == []


def test_frozen_broker(cluster: Kafka, ask: Ask, driver: Driver) -> None:
    """If a broker is frozen, only the targets that need this broker are not ready.

    Their verdicts name the broker.
    """
    cluster.pause(2)
    try:
        place = cluster.where("PLAIN", 2)
        check_blocked(ask(f"kafka://{place}", 0.5), "no-reply", place)
        lonely = ask(f"kafka://{cluster.place}#topic=lonely", 0.5)
        check_blocked(lonely, "no-reply", f"advertises broker 2 at {place}, but", "sent nothing")
        assert not driver.works(cluster.place, "lonely", 1)
        assert ask(f"kafka://{place},{cluster.place}#topic=other", 1).ready
    finally:
        cluster.resume(2)
    cluster.wait_complete()


def test_killed_broker(cluster: Kafka, ask: Ask, gate: Callable[..., Gate], driver: Driver) -> None:
    """After a broker is killed, the partitions that it led have no leader.

    The gate opens when the broker is back.
    """
    place = cluster.place
    assert ask(f"kafka://{place}#topic=lonely#brokers=2").ready
    cluster.stop(2, signal.SIGKILL)
    # For a while, the cluster still lists the killed broker. The probe notices the failure, because
    # it tries to connect.
    waiting = gate("--output", "json", "-v", f"kafka://{place}#topic=lonely#topic=orders#min-isr=1")
    where = cluster.where("PLAIN", 2)
    check_blocked(
        ask(f"kafka://{place}#topic=lonely"), "refused", f"advertises broker 2 at {where}, but"
    )
    check_blocked(ask(f"kafka://{place}#brokers=2"), "refused", where)
    assert not driver.works(place, "lonely", 0.5)
    waiting.wait_output('"no-leader"')
    check_blocked(
        ask(f"kafka://{place}#topic=lonely"), "no-leader", "0 of lonely has no leader: error 5"
    )
    check_blocked(ask(f"kafka://{place}#brokers=2"), "too-few", "lists 1 broker; 2 are required")
    check_blocked(
        ask(f"kafka://{place}#topic=orders#min-isr=2"), "too-few", "1 in-sync replica; 2 are"
    )
    assert not driver.works(place, "lonely", 0.5)
    # This topic needs two replicas for a write with acks=all.
    check_blocked(
        ask(f"kafka://{place}#topic=safe#min-isr=2"), "too-few", "1 in-sync replica; 2 are"
    )
    assert not driver.works(place, "safe", 0.5, {"acks": "all"})
    assert ask(f"kafka://{place}#topic=orders#min-isr=1").ready
    assert driver.works(place, "orders")
    cluster.begin(2)
    causes = opened(waiting, lambda: driver.works(place, "lonely", 0.5))
    assert {"refused", "no-leader"} <= causes <= {"refused", "no-leader", "missing-object"}
    cluster.wait_complete()
    assert ask(f"kafka://{place}#topic=orders#topic=safe#min-isr=2#brokers=2").ready
    assert driver.works(place, "safe", 3, {"acks": "all"})


def test_without_the_controller(
    cluster: Kafka, ask: Ask, gate: Callable[..., Gate], driver: Driver
) -> None:
    """If the controller is down, the other broker still serves the partitions that it leads.

    Its metadata no longer change, so `min-isr` must not rely on them alone.
    """
    # Earlier tests may have moved the partition's leader, so this test creates its own topic.
    cluster.create_on("copied", 2, 1)
    copied = f"kafka://{cluster.where('PLAIN', 2)}#topic=copied#min-isr=2"
    assert gate(copied).wait().status == 0
    cluster.stop(1, signal.SIGKILL)
    try:
        place = cluster.where("PLAIN", 2)
        assert ask(f"kafka://{place}#topic=lonely").ready
        assert driver.works(place, "lonely")
        check_blocked(ask(f"kafka://{place}#topic=other"), "refused", "advertises broker 1")
        assert not driver.works(place, "other", 0.5)
        # Nobody removes broker 1 from the in-sync replicas, so the leader waits for it.
        verdict = ask(copied)
        check_blocked(verdict, "too-few", "1 in-sync replica that answers; 2 are", "broker 1 at")
        assert not driver.works(place, "copied", 0.5, {"acks": "all"})
        check_blocked(ask(f"kafka://{cluster.controller}"), "refused")
    finally:
        cluster.start(1)
    cluster.wait_complete()


def test_gate_during_start(ask: Ask, gate: Callable[..., Gate], driver: Driver) -> None:
    """The controller's port opens seconds before the broker is ready, but no gate opens early."""
    with Kafka(started=False) as kafka:
        first = gate("--output", "json", "-v", f"kafka://{kafka.place}")
        first.wait_output('"refused"')
        kafka.begin()
        assert opened(first, lambda: driver.answers(kafka.place)) == {"refused"}
        kafka.wait()
        kafka.create("orders", 3)

        kafka.stop(1, signal.SIGKILL)
        again = gate("--output", "json", "-v", f"kafka://{kafka.place}#topic=orders#partitions=3")
        rejected = gate("--output", "json", "-v", f"kafka://{kafka.controller}")
        again.wait_output('"refused"')
        kafka.begin()
        # The controller is already running. The broker must wait until its session from before the
        # restart has expired.
        rejected.wait_output('"protocol"')
        assert not accepts(kafka.place)
        assert again.running()
        causes = opened(again, lambda: driver.works(kafka.place, "orders", 0.5))
        assert "refused" in causes
        assert causes <= {"refused", "no-leader", "too-few", "missing-object"}
        assert rejected.running()
