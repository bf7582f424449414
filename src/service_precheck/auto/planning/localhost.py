"""Decide what a closed port at `localhost` means. The gate checks an open one like any server.

Such a setting may name a sidecar, a server that has not started yet, or only a framework's default.

| the gate runs | with a password | without one |
|---|---|---|
| on a machine | wait | a leftover, for `one_minute` |
| in a container | wait | skip it |
| in a pod, with a command | wait for a minute | skip it |
| in a pod, without a command | skip it | skip it |

An init container must not wait, because the pod starts its ordinary containers only after it. The
monitor and `check` must report an outage, so they skip a server only in a pod.
"""

import socket
from collections.abc import Callable
from typing import NamedTuple

from service_precheck.core.runtime import Caller, Runtime
from service_precheck.discovery.servers.addresses import Address, OutOfReach, Skip
from service_precheck.discovery.servers.search import Guess
from service_precheck.net.addresses import is_address
from service_precheck.targets.auto import REQUIRED
from service_precheck.targets.target import Target

# The kernel answers at once, unless the server's queue is full.
CONNECT_SECONDS = 1.0


class Surroundings(NamedTuple):
    """Where the gate runs.

    is_closed: returns True if nothing listens at an address of `localhost`.
    """

    runtime: Runtime
    is_closed: Callable[[Address], bool]
    caller: Caller = Caller.GATE


def reason_to_skip(
    guess: Guess, where: Surroundings, auto: Target, *, has_password: bool
) -> Skip | None:
    """Return why the gate leaves out a server at `localhost`, or None."""
    match where.runtime:
        case Runtime.POD:
            can_wait = where.caller in (Caller.GATE_WITH_COMMAND, Caller.MONITOR)
            may_skip = not (has_password and can_wait)
        case Runtime.CONTAINER:
            is_gate = where.caller in (Caller.GATE, Caller.GATE_WITH_COMMAND)
            may_skip = is_gate and not (has_password or auto[REQUIRED])
        case _:
            may_skip = False
    if not (may_skip and all(map(where.is_closed, guess.addresses))):
        return None
    reason = f"it names this {where.runtime}, in which nothing listens at its port"
    if where.runtime is Runtime.CONTAINER:
        reason += "; to wait for it, write auto#required"
    return OutOfReach(reason)


def is_closed(address: Address) -> bool:
    """Return True if no connection to an address of `localhost` succeeds."""
    for host in (address.host,) if is_address(address.host) else ("127.0.0.1", "::1"):
        try:
            socket.create_connection((host, address.port or 0), CONNECT_SECONDS).close()
        except TimeoutError:
            return False
        except OSError:
            continue
        return False
    return True
