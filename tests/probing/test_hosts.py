"""Tests for targets with several hosts: how an attempt divides its time between the hosts, and how
their verdicts become one."""

import pytest

from harness.attempts import Ask
from harness.ports import free_port
from service_precheck import reading
from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.verdict import Verdict, ready
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.probing import hosts
from service_precheck.system import clock
from service_precheck.targets import schemes
from service_precheck.targets.target import Target

SEVERAL = [
    scheme.name
    for scheme in map(schemes.load, schemes.BUILT_IN)
    if scheme and scheme.form == "hosts"
]


def three() -> tuple[Target, Attempt]:
    """Return a target with three hosts, and an attempt that has 900 s left."""
    leaf = reading.parse("etcd://a:1,b:2,c:3")
    assert isinstance(leaf, Target)
    return leaf, Attempt(clock.monotonic() + 900, Shared())


def test_each_host_has_a_part_of_the_time() -> None:
    """The first of three hosts may use a third of the time.

    The second may use half of the rest, and the last everything that remains.
    """
    leaf, attempt = three()

    def probe(host: str, port: int, share: Attempt) -> tuple[str, int, int]:
        left = share.deadline - clock.monotonic()
        if host == "a":
            # Pretend that the first host has used up its part.
            attempt.deadline -= left
        return host, port, round(left)

    assert list(hosts.each(leaf, attempt, probe)) == [("a", 1, 300), ("b", 2, 300), ("c", 3, 600)]


def first(causes: dict[str, str], final: tuple[str, ...] = ()) -> tuple[Verdict, str]:
    """Probe the three hosts.

    Those in `causes` are not ready. Return the verdict, and the names of the hosts that were
    probed.
    """
    probed = ""

    def probe(host: str, _: int, __: Attempt) -> Verdict:
        nonlocal probed
        probed += host
        if host in causes:
            raise blocked(Cause(causes[host]), f"{host} is {causes[host]}")
        return ready(f"{host} serves")

    try:
        return next(hosts.each(*three(), probe, final=final)), probed
    except NotReady as error:
        return error.verdict, probed


def test_the_first_ready_host_is_enough() -> None:
    """The probe stops at the first ready host. If no host is ready, the verdict names them all."""
    assert first({}) == (ready("a serves"), "a")
    assert first({"a": "refused", "b": "no-reply"}) == (ready("c serves"), "abc")
    verdict, probed = first({"a": "refused", "b": "no-reply", "c": "protocol"})
    assert probed == "abc"
    assert verdict == Verdict(Cause.NO_REPLY, "b is no-reply; a is refused; c is protocol")


def test_a_final_cause_ends_the_search() -> None:
    """Some causes, like a refused login, are the same for every host.

    So the probe stops at the first host with such a cause, and the verdict names only this host.
    """
    verdict, probed = first({"a": "refused", "b": "auth-refused"}, ("alarm", "auth-refused"))
    assert probed == "ab"
    assert verdict == Verdict(Cause.AUTH_REFUSED, "b is auth-refused")


@pytest.mark.parametrize(
    ("causes", "telling", "cause"),
    [
        # One host may still be there, so the target is not gone.
        (("refused", "closed-early"), (), "closed-early"),
        (("name-not-found", "refused", "connect-timeout"), (), "connect-timeout"),
        (("name-not-found", "refused"), (), "name-not-found"),
        (("connect-timeout", "no-reply"), (), "connect-timeout"),
        (("refused", "no-reply"), ("no-reply",), "no-reply"),
        (("refused", "starting", "no-leader"), ("no-leader", "starting"), "no-leader"),
    ],
)
def test_the_most_important_cause(
    causes: tuple[str, ...], telling: tuple[str, ...], cause: str
) -> None:
    """If the hosts have different causes, the verdict has the cause that is most important for the
    protocol. By default, a host that may still be there is more important than one that is gone,
    and the first host is more important than the others."""
    obstacles = [Verdict(Cause(name), f"{name} it is", hint=f"fix {name}") for name in causes]
    verdict = hosts.combine(obstacles, telling).verdict
    assert (verdict.cause, verdict.hint) == (cause, f"fix {cause}")
    others = [name for name in causes if name != cause]
    assert verdict.seen == "; ".join(f"{name} it is" for name in (cause, *others))


def test_each_sentence_once() -> None:
    """If several hosts have the same reason, the verdict contains it once.

    The verdicts in `beside` add their reasons, but do not change the cause.
    """
    same = Verdict(Cause.REFUSED, "it is gone")
    beside = [Verdict(Cause.NO_LEADER, "there is no leader"), same]
    verdict = hosts.combine([same, same], ("no-leader",), beside).verdict
    assert verdict == Verdict(Cause.REFUSED, "it is gone; there is no leader")


@pytest.mark.parametrize("name", SEVERAL)
def test_verdicts_about_several_hosts(name: str, ask: Ask) -> None:
    """If a target has several hosts, the verdict shows each host's name before its address."""
    port, other = free_port(), free_port()
    seen = ask(f"{name}://localhost:{port},127.0.0.1:{other}").seen
    assert f"localhost (127.0.0.1:{port}) refused the connection" in seen
    assert f"127.0.0.1:{other} refused the connection" in seen.split("; ")


@pytest.mark.parametrize("name", SEVERAL)
def test_a_verdict_about_one_host(name: str, ask: Ask) -> None:
    """If a target has one host, the verdict shows only its address, because the target's name comes
    before it."""
    port = free_port()
    seen = ask(f"{name}://localhost:{port}").seen
    assert f"127.0.0.1:{port} refused the connection" in seen.split("; ")
    assert "localhost" not in seen
