"""`precheck explain`: show what a target means, without sending anything."""

import os
from collections.abc import Mapping

from service_precheck.arguments import ENV_FILE, FROM
from service_precheck.auto.planning.expand import discover_here
from service_precheck.auto.planning.localhost import Surroundings
from service_precheck.auto.planning.ports import with_protocols
from service_precheck.core.errors import invalid
from service_precheck.net.dns.config import Files
from service_precheck.system.environment import detect_runtime
from service_precheck.targets.auto import merged
from service_precheck.targets.masking import mask
from service_precheck.targets.option import Option
from service_precheck.targets.values import PATH

from .explanation import explained, explained_auto
from .printing import print_result
from .syntax import Syntax

OPTIONS = (
    Option("resolv-conf", PATH, "look up names as a pod with this resolv.conf would"),
    FROM,
    ENV_FILE,
)
DESCRIPTION = """\
Show what each TARGET means and when it is probed, without sending anything.
Without a TARGET, show what auto finds.
"""
SYNTAX = Syntax("explain", "[OPTIONS] [TARGET...]", DESCRIPTION, OPTIONS)


def run(arguments: list[str], environment: Mapping[str, str]) -> int:
    """Print what each target means."""
    request = SYNTAX.read_targets(arguments, environment, explained=True)
    path = request.options["resolv-conf"]
    files = Files()
    if path:
        if not os.access(path, os.R_OK) or os.path.isdir(path):
            raise invalid(f"cannot read {mask(path)}")
        # The /etc/hosts of this machine does not matter for the pod.
        files = Files(path, os.devnull)
    root = request.root.replace(members=tuple(map(with_protocols, request.root.members)))
    written, of_auto = root.members, []
    if root.has_auto:
        auto = merged(root.members)
        # This subcommand connects to nothing, so it shows every server at `localhost`.
        where = Surroundings(detect_runtime(request.environment), is_closed=lambda _: False)
        found, errors, _, advice = discover_here(root, request.environment, where)
        written, of_auto = found.written, [explained_auto(auto, found, errors, advice)]
    blocks = [*(explained(node, files) for node in written), *of_auto]
    return print_result("\n\n".join(map("\n".join, blocks)) + "\n", 0)
