"""Attach a plan to a target. The engine sees only a `Procedure`."""

from typing import NamedTuple

from service_precheck.auto.plan import AS_WRITTEN, SECOND_TRY_SECONDS, Plan
from service_precheck.core.verdict import Verdict
from service_precheck.net.attempt import Attempt
from service_precheck.targets.target import Target


class _Planned(NamedTuple):
    plan: Plan

    @property
    def spare_seconds(self) -> float:
        may_be_other_protocol = self.plan.may_be_other_product or not self.plan.logs_in
        return SECOND_TRY_SECONDS if may_be_other_protocol else 0.0

    def probe(self, target: Target, attempt: Attempt) -> Verdict:
        from . import steps  # noqa: PLC0415 only a command that connects needs them

        return steps.probe(target, self.plan, attempt)


def with_plan(target: Target, plan: Plan) -> Target:
    """Return a target whose attempts follow a plan."""
    return target.replace(procedure=_Planned(plan))


def plan_of(target: Target) -> Plan:
    """Return the plan that the attempts on a target follow."""
    return target.procedure.plan if isinstance(target.procedure, _Planned) else AS_WRITTEN
