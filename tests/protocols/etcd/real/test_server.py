"""Tests of `etcd:` with real members and clusters of two versions.

The verdicts must agree with etcdctl.
"""

import re
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import grpc
import pytest

from harness.attempts import Ask
from harness.facts import check_version
from harness.fixtures import Enter
from harness.opening import opened
from harness.process import Gate
from harness.protocols.etcd.server import NEW, OLD, Etcd, EtcdCluster
from harness.protocols.grpc.server import GrpcServer, call
from harness.tls import Authority
from service_precheck.net import protobuf

pytestmark = pytest.mark.xdist_group("etcd")

StartGate = Callable[..., Gate]
VERSIONS = pytest.mark.parametrize("which", [OLD, NEW], ids=["old", "new"])


@pytest.fixture(scope="module", params=[OLD, NEW], ids=["old", "new"])
def standalone(request: pytest.FixtureRequest) -> Iterator[Etcd]:
    """Return a single member that has the key /config/app."""
    with Etcd(request.param) as etcd:
        etcd.wait_serving()
        etcd.ctl("put", "/config/app", "1")
        yield etcd


@pytest.fixture(scope="module", params=[OLD, NEW], ids=["old", "new"])
def guarded(request: pytest.FixtureRequest) -> Iterator[Etcd]:
    """Return a member that requires a login.

    The user `precheck` has the permissions that the documentation lists.
    """
    with Etcd(request.param) as etcd:
        etcd.wait_serving()
        etcd.ctl("put", "/config/app", "1")
        for words in (
            "user add root:root-secret",
            "user grant-role root root",
            "role add precheck",
            "role grant-permission precheck read /config/app",
            "user add precheck:precheck-secret",
            "user grant-role precheck precheck",
            "user add nobody:nobody-secret",
            "auth enable",
        ):
            done = etcd.ctl(*words.split())
            assert done.returncode == 0, done.stderr
        yield etcd


def status(etcd: Etcd, *words: str) -> list[str]:
    """Return the status of a member as a list of fields.

    These are: address, id, version, size, is leader, is learner, term, log index, applied index,
    errors.
    """
    return etcd.ctl("endpoint", "status", "-w", "simple", *words).stdout.strip().split(", ")


def served(etcd: Etcd, timeout: float = 1.0) -> bool:
    """Return True if etcd's own client can do a linearizable read on this member."""
    return etcd.ctl("get", "health", timeout=timeout).returncode == 0


# -- one member


def test_versions(standalone: Etcd) -> None:
    """The documentation lists the versions that these tests use."""
    check_version("etcd", f"etcd {status(standalone)[2]}")


@pytest.mark.smoke
def test_ready(standalone: Etcd, ask: Ask) -> None:
    """A member that serves linearizable reads is ready, and the verdict shows its version."""
    verdict = ask(f"etcd://{standalone.place}")
    assert served(standalone)
    assert verdict.ready
    assert (
        verdict.seen
        == f"{standalone.place} serves linearizable reads (etcd {status(standalone)[2]})"
    )


def test_key(standalone: Etcd, ask: Ask) -> None:
    """`key` waits for a key with exactly this name.

    A longer key that begins with the name is not enough.
    """
    verdict = ask(f"etcd://{standalone.place}#key=/config/app")
    assert verdict.ready
    assert verdict.seen.startswith(f"{standalone.place} has the key /config/app (etcd 3.")
    missing = ask(f"etcd://{standalone.place}#key=/config/ap")
    assert missing.cause == "missing-object"
    assert missing.seen == f"{standalone.place} has no key /config/ap"


def test_member_of_one(standalone: Etcd, ask: Ask) -> None:
    """`member` also works with a single host, and the verdict confirms that it is a voting
    member."""
    verdict = ask(f"etcd://{standalone.place}#member")
    assert verdict.ready
    assert verdict.seen.endswith(", is a voting member")


def test_two_addresses_of_one_member(standalone: Etcd, ask: Ask) -> None:
    """With `member`, a member does not count twice if two hosts lead to it."""
    both = f"etcd://{standalone.place},localhost:{standalone.place.rpartition(':')[2]}"
    assert ask(both).ready
    verdict = ask(f"{both}#member")
    assert verdict.cause == "not-ready"
    assert "are the same member" in verdict.seen


def test_no_alarm(standalone: Etcd, ask: Ask) -> None:
    """With `alarms`, the verdict reports that there is no alarm."""
    verdict = ask(f"etcd://{standalone.place}#alarms")
    assert verdict.ready
    assert verdict.seen.endswith(", reports no alarm")


def test_login_where_none_is_needed(standalone: Etcd, ask: Ask) -> None:
    """If the server has disabled authentication, a target with a login is ready, and etcdctl works
    too."""
    verdict = ask(f"etcd://app:any-secret@{standalone.place}")
    assert standalone.ctl("get", "x", "--user=app:any-secret").returncode == 0
    assert verdict.ready
    assert verdict.seen.endswith(", has authentication disabled")


def test_no_harm(standalone: Etcd, ask: Ask) -> None:
    """Many attempts add no entry to the cluster's Raft log, and no warning to the server's log."""

    def ask_all() -> None:
        for options in ("", "#key=/config/app", "#alarms", "#member", "#key=/none"):
            for _ in range(30):
                ask(f"etcd://{standalone.place}{options}")

    index = status(standalone)[7]
    ask_all()
    assert status(standalone)[7] == index
    # etcdctl aborts its connections, which etcd logs some time later. After this restart, only the
    # probe connects.
    standalone.stop()
    before = len(standalone.log)
    standalone.start()
    standalone.wait_until(lambda: "serving client traffic" in standalone.log[before:])
    standalone.wait_until(lambda: ask(f"etcd://{standalone.place}").ready)
    lines = len(standalone.complaints)
    ask_all()
    assert standalone.complaints[lines:] == []


def test_hangs(standalone: Etcd, ask: Ask) -> None:
    """A server that hangs accepts connections but never replies. The cause is `no-reply`."""
    standalone.pause()
    try:
        verdict = ask(f"etcd://{standalone.place}", 0.5)
    finally:
        standalone.resume()
    assert verdict.cause == "no-reply"
    assert "until a majority of its cluster runs" in verdict.hint
    assert ask(f"etcd://{standalone.place}").ready


def test_another_grpc_server(ask: Ask) -> None:
    """If the target is a gRPC server other than etcd, the cause is `protocol`."""
    with GrpcServer() as server:
        verdict = ask(f"etcd://{server.address}")
    assert verdict.cause == "protocol"
    assert verdict.seen.endswith("it speaks gRPC, but it is not etcd")


# -- logins


@pytest.mark.parametrize(
    ("user", "password", "key", "cause"),
    [
        ("root", "root-secret", "/config/app", None),
        ("root", "root-secret", "/none", "missing-object"),
        ("precheck", "precheck-secret", "/config/app", None),
        ("precheck", "precheck-secret", "/other", "forbidden"),
        ("precheck", "another", "/config/app", "auth-refused"),
        ("stranger", "another", "/config/app", "auth-refused"),
        ("nobody", "nobody-secret", "/config/app", "forbidden"),
        ("", "", "/config/app", "auth-required"),
    ],
)
def test_login(
    guarded: Etcd, user: str, password: str, key: str, cause: str | None, ask: Ask, tmp_path: Path
) -> None:
    """The probe can log in exactly when etcd's own client can."""
    secret = tmp_path / "secret"
    secret.write_text(f"{password}\n")
    login = f"#user={user}#password-file={secret}" if user else ""
    verdict = ask(f"etcd://{guarded.place}#key={key}{login}")
    oracle = guarded.ctl("get", key, *([f"--user={user}:{password}"] if user else []))
    assert verdict.cause == cause, verdict.seen
    assert (oracle.returncode == 0 and bool(oracle.stdout)) is verdict.ready
    if oracle.returncode:
        message = re.search(r"etcdserver: ([a-z ,]+)", oracle.stderr)
        assert message is not None, oracle.stderr
        assert message[1].strip() in verdict.seen
    assert password == "" or password not in f"{verdict.seen}{verdict.hint}"


@pytest.mark.parametrize(
    ("login", "seen"),
    [
        ("", "has a majority for reads, requires authentication (no credentials given)"),
        ("precheck:precheck-secret@", "has a majority for reads"),
        ("root:root-secret@", "serves linearizable reads"),
    ],
)
def test_no_permission_is_needed(guarded: Etcd, login: str, seen: str, ask: Ask) -> None:
    """Without `key`, the user needs no permissions.

    If etcd refuses a read, a majority of the members has agreed on the refusal, so the cluster
    works. etcd's own health check relies on this fact, too.
    """
    verdict = ask(f"etcd://{login}{guarded.place}#member#alarms")
    assert verdict.ready, verdict
    assert verdict.seen.startswith(f"{guarded.place} {seen}")
    assert "reports no alarm" in verdict.seen
    assert ("accepts the login of" in verdict.seen) is bool(login)


def test_refused_login_in_the_log(guarded: Etcd, ask: Ask, gate: StartGate) -> None:
    """After a refused login, the gate retries with growing delays.

    With `on-auth-refused=fail`, the gate ends instead.
    """
    target = f"etcd://precheck:wrong-secret@{guarded.place}"
    lines = len(guarded.complaints)
    running = gate(target, "--timeout", "2.5s")
    assert running.wait().status == 124
    # The first attempt is immediate, and the second follows after one second. A third would follow
    # after three seconds.
    assert len(guarded.complaints) - lines == 2
    done = gate(f"{target}#on-auth-refused=fail").wait()
    assert done.status == 1
    assert "wrong-secret" not in done.stderr + done.stdout


# -- alarms


def alarm(etcd: Etcd, kind: int, *words: str) -> None:
    """Raise an alarm on a member.

    Normally, a member raises an alarm itself when it detects a problem.
    """
    member = int(status(etcd, *words)[1], 16)
    fields = ((1, 1), (2, member), (3, kind))
    request = b"".join(protobuf.number(*field) for field in fields)
    call(etcd.place, "/etcdserverpb.Maintenance/Alarm", request)


@VERSIONS
def test_no_space(which: str, enter: Enter, ask: Ask) -> None:
    """A member whose database is full still serves reads, so it is ready.

    The verdict reports the alarm NOSPACE. With `alarms`, the member is not ready until the alarm
    ends.
    """
    etcd = enter(Etcd(which, options=["--quota-backend-bytes", "200000"])).wait_serving()
    puts = (etcd.ctl("put", f"k{number}", "x" * 50_000) for number in range(20))
    assert any("database space exceeded" in put.stderr for put in puts)
    assert served(etcd)
    verdict = ask(f"etcd://{etcd.place}")
    assert verdict.ready
    assert verdict.seen.endswith(", reports the alarm NOSPACE")
    verdict = ask(f"etcd://{etcd.place}#alarms")
    assert verdict.cause == "alarm"
    assert verdict.seen == f"{etcd.place} reports the alarm NOSPACE"
    etcd.ctl("alarm", "disarm")
    assert ask(f"etcd://{etcd.place}#alarms").ready


@VERSIONS
def test_corrupt(which: str, enter: Enter, ask: Ask) -> None:
    """With `alarms`, a member with the alarm CORRUPT is not ready.

    Without `alarms`, it is ready if it serves reads.
    """
    etcd = enter(Etcd(which)).wait_serving()
    alarm(etcd, 2)
    assert "CORRUPT" in etcd.ctl("alarm", "list").stdout
    verdict = ask(f"etcd://{etcd.place}")
    assert verdict.ready is served(etcd)
    assert verdict.ready or verdict.cause == "alarm"
    assert "corrupt" in verdict.seen.lower()
    assert ask(f"etcd://{etcd.place}#alarms").cause == "alarm"


def test_alarms_without_rights(guarded: Etcd, ask: Ask) -> None:
    """If authentication is enabled, `alarms` also works for a user without permissions."""
    root = "--user=root:root-secret"
    alarm(guarded, 1, root)
    try:
        verdict = ask(f"etcd://nobody:nobody-secret@{guarded.place}#alarms")
    finally:
        guarded.ctl("alarm", "disarm", root)
    assert verdict.cause == "alarm"
    assert "NOSPACE" in verdict.seen


# -- TLS


@VERSIONS
def test_client_certificates(which: str, enter: Enter, ask: Ask, authority: Authority) -> None:
    """If the server requires a client certificate, it accepts only one from the right authority."""
    etcd = enter(Etcd(which, certificate=authority.issue(), demand=authority))
    ours, theirs = authority.client(), enter(Authority()).client()
    target = f"etcd://{etcd.place}#ca={authority.file}"
    good = f"{target}#cert={ours.chain}#cert-key={ours.key}"
    etcd.wait_until(lambda: ask(good).ready)
    words = [f"--cacert={authority.file}", f"--cert={ours.chain}", f"--key={ours.key}"]
    assert etcd.ctl("get", "x", *words).returncode == 0
    verdict = ask(f"etcd://{etcd.place}", 2)
    assert verdict.cause == "closed-early"
    assert "#tls" in verdict.hint
    for bad, cause in (
        (target, "tls-client-cert"),
        (f"{target}#cert={theirs.chain}#cert-key={theirs.key}", "tls-client-cert"),
        (f"etcd://{etcd.place}#tls#cert={ours.chain}#cert-key={ours.key}", "tls-untrusted"),
        (f"{good}#server-name=other.example", "tls-name"),
    ):
        verdict = ask(bad, 2)
        assert verdict.cause == cause, verdict
        assert "majority" not in verdict.hint


def test_tls_to_a_plain_port(standalone: Etcd, ask: Ask) -> None:
    """If the target uses TLS and the port does not, the cause is `tls-plaintext` or
    `closed-early`."""
    verdict = ask(f"etcd://{standalone.place}#tls", 2)
    assert verdict.cause in ("tls-plaintext", "closed-early"), verdict


@VERSIONS
def test_login_by_certificate(which: str, enter: Enter, ask: Ask, authority: Authority) -> None:
    """If authentication is enabled, the name in the client certificate is the user."""
    etcd = enter(Etcd(which, certificate=authority.issue(), demand=authority))
    words = [f"--cacert={authority.file}"]
    for name in ("root", "stranger"):
        shown = authority.client(name)
        options = f"#ca={authority.file}#cert={shown.chain}#cert-key={shown.key}"
        words = [f"--cacert={authority.file}", f"--cert={shown.chain}", f"--key={shown.key}"]
        target = f"etcd://{etcd.place}#key=/config/app{options}"
        if name == "root":
            etcd.wait_until(lambda options=options: ask(f"etcd://{etcd.place}{options}").ready)  # type: ignore[misc]
            etcd.ctl("put", "/config/app", "1", *words)
            etcd.ctl("user", "add", "root:root-secret", *words)
            etcd.ctl("user", "grant-role", "root", "root", *words)
            assert etcd.ctl("auth", "enable", *words).returncode == 0
        verdict = ask(target)
        assert verdict.ready is (etcd.ctl("get", "/config/app", *words).returncode == 0)
        assert verdict.cause == (None if name == "root" else "forbidden"), verdict


# -- clusters


def test_learner(enter: Enter, ask: Ask) -> None:
    """A learner, which is a member without a vote, is not ready until it is promoted."""
    first = enter(Etcd(OLD)).wait_serving()
    second = Etcd(OLD, name="two")
    url = second.peer.partition("=")[2]
    assert first.ctl("member", "add", "two", "--learner", f"--peer-urls={url}").returncode == 0
    second.join(f"{first.peer},{second.peer}", "existing")
    enter(second)
    second.wait_until(lambda: ask(f"etcd://{second.place}").cause == "not-ready")
    verdict = ask(f"etcd://{second.place}")
    assert "not supported for learner" in verdict.seen
    assert not served(second)
    assert ask(f"etcd://{first.place}#member").ready
    assert ask(f"etcd://{second.place},{first.place}").ready
    assert ask(f"etcd://{first.place},{second.place}#member").cause == "not-ready"
    number = next(
        line.partition(",")[0]
        for line in first.ctl("member", "list").stdout.splitlines()
        if url in line
    )
    second.wait_until(lambda: first.ctl("member", "promote", number).returncode == 0)
    second.wait_until(lambda: ask(f"etcd://{first.place},{second.place}#member").ready)
    assert served(second)


@VERSIONS
def test_losing_members(which: str, enter: Enter, ask: Ask, gate: StartGate) -> None:
    """A cluster of three members works with two of them.

    With only one, it has no leader.
    """
    cluster = enter(EtcdCluster(3, which))
    whole = f"etcd://{cluster.places}"
    verdict = ask(whole)
    assert verdict.ready
    for member in cluster.members:
        member.wait_serving()
    every = ask(f"{whole}#member")
    assert every.seen.endswith("all serve, as 3 voting members of one cluster"), every
    last = cluster.leader()
    first, second = (member for member in cluster.members if member is not last)

    first.stop()
    assert cluster.ctl("get", "x").returncode == 0
    assert ask(whole).ready
    verdict = ask(f"{whole}#member")
    assert verdict.cause == "refused"
    assert first.place in verdict.seen

    second.stop(signal.SIGKILL)
    # For a moment, the last member that runs still believes that it is the leader.
    verdict = ask(f"etcd://{last.place}", 3)
    assert verdict.cause in ("no-leader", "no-quorum"), verdict
    last.wait_until(lambda: "no leader" in ask(f"etcd://{last.place}").seen)
    verdict = ask(whole)
    assert verdict.cause == "no-leader"
    assert all(member.place in verdict.seen for member in cluster.members)
    assert not served(last)
    running = gate(whole)
    running.wait_output("no-leader")
    assert running.running()
    second.start()
    assert running.wait().status == 0
    assert served(second, 5)


@VERSIONS
def test_leader_hangs(which: str, enter: Enter, ask: Ask) -> None:
    """If the leader hangs, a follower is not ready until the cluster has a new leader.

    If the first host in a target does not reply, the probe still checks the next one.
    """
    cluster = enter(EtcdCluster(3, which))
    leader = cluster.leader()
    follower, voter = (member for member in cluster.members if member is not leader)
    follower.wait_serving()
    # Without this member's vote, the election cannot end before the probe.
    voter.pause()
    leader.pause()
    verdict = ask(f"etcd://{follower.place}", 2)
    assert verdict.cause in ("no-quorum", "no-leader"), verdict
    voter.resume()
    follower.wait_until(lambda: ask(f"etcd://{follower.place}").ready)
    assert served(follower, 5)
    assert ask(f"etcd://{leader.place},{follower.place}", 2).ready
    verdict = ask(f"etcd://{leader.place},{follower.place}#member", 1)
    assert verdict.cause == "no-reply"
    leader.resume()
    leader.wait_until(lambda: ask(f"etcd://{leader.place},{follower.place}#member").ready)


def test_two_clusters(standalone: Etcd, enter: Enter, ask: Ask) -> None:
    """With `member`, the hosts in a target must belong to one cluster.

    Without it, one working host is enough.
    """
    other = enter(Etcd(NEW, options=["--initial-cluster-token", "other"])).wait_serving()
    verdict = ask(f"etcd://{standalone.place},{other.place}#member")
    assert verdict.cause == "not-ready"
    assert f"but {other.place} to " in verdict.seen
    assert ask(f"etcd://{other.place},{standalone.place}").ready


def test_member_needs_permission_with_several_hosts(
    guarded: Etcd, standalone: Etcd, ask: Ask
) -> None:
    """If a target has several hosts, `member` needs a user who may read.

    If etcd refuses the read, the reply does not contain the cluster's id.
    """
    verdict = ask(f"etcd://{guarded.place},{standalone.place}#member")
    assert verdict.cause == "auth-required"


# -- start


def reads(etcd: Etcd, timeout: float = 5) -> bool:
    """Return True if the first read with grpcio's client succeeds. The read is linearizable."""
    try:
        call(etcd.place, "/etcdserverpb.KV/Range", protobuf.text(1, "x"), timeout=timeout)
    except grpc.RpcError:
        return False
    return True


@VERSIONS
def test_starts_under_the_gate(which: str, enter: Enter, gate: StartGate) -> None:
    """A gate opens when etcd serves clients, and not before.

    This is true for a first start and for a restart after a crash.
    """
    etcd = Etcd(which)
    for how in ("first start", "restart after kill -9"):
        running = gate(f"etcd://{etcd.place}")
        running.wait_output("refused")
        if how == "first start":
            enter(etcd)
        else:
            etcd.start()
        opened(running, lambda: reads(etcd))
        etcd.stop(signal.SIGKILL)


@VERSIONS
def test_one_of_three_under_the_gate(which: str, enter: Enter, gate: StartGate) -> None:
    """If only the first of three members runs, it accepts connections but cannot reply.

    The gate opens when the second member has started.
    """
    cluster = enter(EtcdCluster(3, which, start=False))
    first, second, _ = cluster.members
    first.start()
    running = gate(f"etcd://{cluster.places}", "-v")
    running.wait_output(f"{first.place} accepted the connection, then sent nothing")
    assert not reads(first, 0.5)
    assert running.running()
    second.start()
    opened(running, lambda: reads(first))
    assert cluster.ctl("get", "x").returncode == 0
