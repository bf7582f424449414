"""Print a MutatingAdmissionPolicy for each workload that no patch can reach.

It changes only new pods. Argo CD and Helm compare workloads, so they see no drift.
See https://kubernetes.io/docs/reference/access-authn-authz/mutating-admission-policy/.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from textwrap import indent

import msgspec
import yaml

from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.containers.policy_gates import GATE_ANNOTATION, policy_name
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.suggest.delivery import Delivery, Promise, delivery_of
from service_precheck.stack.suggest.position import gate_position
from service_precheck.stack.suggest.reasons import Reason
from service_precheck.stack.suggest.suggestion import Plans, Suggestion, gates_in

from . import cel
from .container import explanation, gate_container, gate_variables
from .policy_conditions import INIT_CONTAINERS, match_conditions
from .text import list_item, omissions

_HEADER = """\
# Apply these policies before the workloads. They add gates only to new pods.
# They need Kubernetes 1.36. For 1.34 and 1.35, change v1 to v1beta1 in each
# apiVersion, and start the API server with these options:
#   --feature-gates=MutatingAdmissionPolicy=true
#   --runtime-config=admissionregistration.k8s.io/v1beta1=true
"""
# With `Ignore`, an error in an expression costs only the gate, and not the pod.
_POLICY = """\
---
{comments}\
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: {name}
  annotations:
    # precheck lint compares this with the chart.
    {annotation}: |
      {summary}
spec:
  failurePolicy: Ignore
  reinvocationPolicy: Never
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: "{namespace}"
    objectSelector: {{}}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        resources: [pods]
        operations: [CREATE]
        scope: Namespaced
  matchConditions:
{conditions}\
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: |
          (has(object.spec.initContainers) ? [] : [
            JSONPatch{{op: "add", path: "/spec/initContainers", value: []}}
          ]) + [JSONPatch{{
            op: "add",
{operands}
          }}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: {name}
spec:
  policyName: {name}
"""
_VALID_NAME = re.compile(r"[a-z0-9.-]{1,253}")


def policies(plans: Plans, image: str) -> str:
    """Return the policies and their bindings. They fit each stack."""
    promise = promise_of_policies(plans, image)
    texts = {}
    for (stack, workload), gate in promise.gates.items():
        texts[workload] = _policy(gate, image, stack)
    if not texts:
        return "# No workload gets a policy.\n" + omissions(promise)
    return _HEADER + "".join(texts.values()) + omissions(promise)


def promise_of_policies(plans: Plans, image: str) -> Promise:
    """Return the gates that the policies add, and those that they lack."""
    variants = _variants(plans, image)
    refusals = {}
    for stack, suggestions in plans.items():
        for workload in gates_in(suggestions):
            if delivery_of(workload, stack) is not Delivery.POLICY:
                refusals[stack, workload] = Reason.NEEDS_PATCH
            elif not _VALID_NAME.fullmatch(policy_name(workload)):
                refusals[stack, workload] = Reason.UNKNOWN_NAME
            elif len(variants[workload]) > 1:
                refusals[stack, workload] = Reason.POLICY_DIFFERS
    return Promise(plans, refusals)


def _variants(plans: Plans, image: str) -> dict[Workload, set[str]]:
    """Return the policies that each workload needs in the stacks, with "" for none."""
    variants = defaultdict(set)
    for stack, suggestions in plans.items():
        gates = gates_in(suggestions)
        for workload in stack.template_users:
            if workload in gates and delivery_of(workload, stack) is Delivery.POLICY:
                variants[workload].add(_policy(gates[workload], image, stack))
            else:
                variants[workload].add("")
    return variants


def _policy(gate: list[Suggestion], image: str, stack: Stack) -> str:
    workload = gate[0].workload.template_owner
    fields = yaml.safe_load(gate_container(gate, image, gate_variables(gate)))
    container = msgspec.convert(fields, Container)
    summary = Container(container.name, env=container.env, volume_mounts=container.volume_mounts)
    after = _predecessor(gate)

    conditions = ""
    for name, test in match_conditions(stack.template_users[workload], container, after).items():
        conditions += list_item(f"name: {name}\nexpression: |\n{indent(test, '  ')}\n")
    value = cel.literal(fields, "Object.spec.initContainers")
    return _POLICY.format(
        comments="".join(map(explanation, gate)),
        name=policy_name(workload),
        namespace=workload.namespace,
        annotation=GATE_ANNOTATION,
        summary=json.dumps(msgspec.to_builtins(summary)),
        conditions=indent(conditions, " " * 4),
        operands=indent(f"path: {_path(after)},\nvalue: {value}", " " * 12),
    )


def _predecessor(gate: list[Suggestion]) -> str:
    """Return the name of the init container before a gate, or "". An upgrade may move it."""
    earlier = gate[0].workload.pod.init_containers[: gate_position(gate)]
    return earlier[-1].name if earlier else ""


def _path(after: str) -> str:
    if not after:
        return '"/spec/initContainers/0"'
    index = f"{INIT_CONTAINERS}\n    .map(c, c.name == {cel.string(after)}).indexOf(true)"
    return f'"/spec/initContainers/" + string(\n  {index} + 1)'
