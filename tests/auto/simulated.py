"""Run a gate for some settings in simulated time."""

from unittest.mock import patch

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine import session
from service_precheck.targets.groups import Group, GroupKind
from tests.discovery.examples import SHOP, nodes
from tests.engine.simulated import UP, Simulation

# The tests open each gate by hand after this many seconds.
END = 900.0
DB = f"DATABASE_URL={SHOP}"
NO_NAME = Verdict(Cause.NAME_NOT_FOUND, "no such name")
SILENT = Verdict(Cause.NO_REPLY, "is silent")
READ_ONLY = Verdict(Cause.READ_ONLY, "is a standby")
FULL = Verdict(Cause.ALARM, "is full", client_may_fix=True)
MISSING = Verdict(Cause.NO_SUCH_DATABASE, "lacks the database")
CREATABLE = MISSING.replace(client_may_fix=True)


def outcome(settings, verdicts, *targets, sim=None, has_command=False, **options):
    """Run a gate in simulated time. `verdicts` has a verdict or a function by host or by port."""
    members = nodes(settings, *(targets or ["auto"]), has_command=has_command)

    def probe(target, _):
        verdict = verdicts.get(target.port) or verdicts.get(target.host, UP)
        return verdict(made.now - made.begun) if callable(verdict) else verdict

    with sim or Simulation() as made, patch.object(session, "probe", probe):
        made.reason_to_open = lambda: "the end" if made.now - made.begun >= END else ""
        return made.run_tree(Group(GroupKind.ALL, len(members), members), **options)
