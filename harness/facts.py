"""Facts about each protocol. The tests that run for every protocol use them.

Each folder `harness/protocols/NAME` with a recording needs a `facts.py` that defines `FACTS`.
"""

import functools
import importlib
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from service_precheck.catalogue.tested import TESTED_SERVERS
from service_precheck.reading import parse
from service_precheck.targets import schemes
from service_precheck.targets.target import Target

FOLDER = Path(__file__).parent / "protocols"


@dataclass(frozen=True)
class MutatedReply:
    """A change to a server's recorded reply, after which the server no longer meets the target's
    requirements.

    The gate must then report `cause`, and must not open. It must also stay closed if other parts of
    the replies change at random (tests/fuzz/test_inputs.py).
    """

    original: bytes
    changed: bytes
    cause: str
    # The start of an earlier reply that rightly skips this step, such as "no login needed".
    unless: bytes = b""


@dataclass(frozen=True)
class Facts:
    """The facts about one protocol.

    The keys of `mutated_replies` are the names of recordings. Each recording needs an entry. Only a
    recording named `NAME-tls` may have none: it then uses the entries of the recording without TLS.
    """

    # "http" or "grpc", if a service with a source folder of its own speaks that protocol.
    speaks: str = ""
    mutated_replies: Mapping[str, tuple[MutatedReply, ...]] = field(default_factory=dict)
    # The parts of a target, like "#queue=x", that the gate can check only after it has logged in.
    needs_login: tuple[str, ...] = ()
    # True if the probe uses the URL's path. Otherwise, a path must be an error.
    uses_path: bool = False
    # True if a user name without a password is valid in a target.
    user_alone: bool = False


@functools.cache
def all_facts() -> dict[str, Facts]:
    """Return the facts of every protocol that has a folder, by the folder's name."""
    facts = {}
    for file in sorted(FOLDER.glob("*/facts.py")):
        name = file.parent.name
        facts[name] = importlib.import_module(f"harness.protocols.{name}.facts").FACTS
    return facts


def folder_of(scheme: str) -> str:
    """Return the name of a scheme's folder in `harness/protocols`."""
    # The module `grpc.probe` belongs to the folder `grpc`, and `grpc.temporal` to `temporal`.
    return schemes.BUILT_IN[scheme].removesuffix(".probe").rpartition(".")[2]


def facts_of(scheme: str) -> Facts:
    """Return the facts about a scheme's protocol or service.

    Return empty facts if it has no folder there.
    """
    return all_facts().get(folder_of(scheme), Facts())


def path_of(name: str) -> str:
    """Return the path in a scheme's own example, or "" if it has none. A login may need a path."""
    scheme = schemes.load(name)
    assert scheme is not None
    example = parse(scheme.example)
    assert isinstance(example, Target)
    return example.path.removesuffix("/")


def protocol_of(scheme: str) -> str:
    """Return the protocol that a scheme speaks, such as `http` for `https`, `influxdb` and `s3`."""
    return facts_of(scheme).speaks or schemes.BUILT_IN[scheme].partition(".")[0]


def check_version(scheme: str, server: str) -> None:
    """Fail unless `precheck help SCHEME` lists this server as tested.

    `server` is its name and version, like "MariaDB 10.11.19".
    """
    found = schemes.load(scheme)
    assert found is not None
    listed = TESTED_SERVERS.get(found.plain or found.name, ())
    assert any(
        server == name or server.startswith((f"{name}.", f"{name}-", f"{name}+")) for name in listed
    ), f"{server} is not among {listed} in TESTED_SERVERS for {scheme}"
