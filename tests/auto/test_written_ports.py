"""`HOST:PORT` at the port of a backing service gets the check of `auto#login=false`."""

import pytest

from harness.attempts import verdict_on
from harness.sockets import Server, say
from service_precheck.catalogue.lookup import BACKING_SERVICES
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.system import clock
from service_precheck.targets.groups import leaves
from tests.discovery.examples import nodes


def target_for(text):
    return next(leaves(nodes("HOST=db", text)[0]))


@pytest.mark.parametrize("service", BACKING_SERVICES, ids=lambda service: service.name)
def test_it_has_the_check_of_auto(service):
    """It keeps its name. MySQL would count a failed login, and `auto` does not check S3."""
    address = f"db:{service.default_port}"
    written = target_for(address)
    assert written.name == str(written) == address
    assert not written.expects_writes
    if service.name in ("mysql", "s3"):
        assert written.scheme.name == "tcp"
    else:
        (found,) = nodes(f"{service.name}_HOST={address}", "auto#login=false")
        assert written.scheme is found.scheme


@pytest.mark.parametrize(
    ("text", "scheme"),
    [
        ("db:5432#timeout=1m#successes=2", "postgresql"),
        ("env(HOST):5432", "postgresql"),
        ("any(db:5432, other:5432)", "postgresql"),
        ("db:5433", "tcp"),
        ("tcp://db:5432", "tcp"),
        ("db:5432#settle=1s", "tcp"),
        ("db:5432#each", "tcp"),
        ("not(db:5432)", "tcp"),
        ("not(any(db:5432, other:5432))", "tcp"),
    ],
)
def test_some_forms_check_only_the_port(text, scheme):
    """Their meaning depends on the connection alone."""
    assert target_for(text).scheme.name == scheme


@pytest.mark.parametrize(
    ("reply", "cause"),
    [
        (b"-LOADING Redis is loading the dataset in memory\r\n" * 2, "starting"),
        (b"-NOAUTH Authentication required.\r\n", None),
        (b"SSH-2.0-OpenSSH_9.2\r\n", None),
    ],
)
def test_only_evidence_keeps_it_closed(reply, cause):
    """Another server may use the port. The hint shows how to check only that."""
    with Server(say(reply)) as server:
        target = target_for("127.0.0.1:6379").replace(port=server.port)
        verdict = verdict_on(target, Attempt(clock.monotonic() + 5, Shared()))
    assert verdict.cause == cause
    assert not verdict.warning
    assert verdict.ready or f"write tcp://{server.address}" in verdict.hint
