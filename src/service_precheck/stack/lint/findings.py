"""The rules of `precheck lint`, and the errors that they find."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from enum import StrEnum

from service_precheck.auto.advice import ignoring
from service_precheck.auto.probes.procedure import plan_of
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.needs.evidence import Origin
from service_precheck.stack.model.needs.waits import ContainerWait
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import Group, GroupKind, Node, leaves
from service_precheck.targets.target import Target


class Level(StrEnum):
    """How serious a finding is. A warning makes `precheck lint` fail only with `--strict`."""

    ERROR = "error"
    WARNING = "warning"

    @classmethod
    def of(cls, *, is_sure: bool) -> Level:
        """Return ERROR for certain evidence, and WARNING for any other."""
        return cls.ERROR if is_sure else cls.WARNING


class Rule(StrEnum):
    """A kind of error."""

    ADDRESSES = "addresses"
    ANNOTATION = "annotation"
    COMMAND_LINE = "command-line"
    CYCLE = "cycle"
    EMPTY = "empty"
    FOLDER = "folder"
    JOB = "job"
    MANIFEST = "manifest"
    MISSING = "missing"
    NAME_ONLY = "name-only"
    OFF = "off"
    POD = "pod"
    PORT = "port"
    PROGRAM = "program"
    QUORUM = "quorum"
    ROLE = "role"
    ROLLOUT = "rollout"
    SELECTOR = "selector"
    SHELL = "shell"
    SKIPPED = "skipped"
    TARGET = "target"
    TIMEOUT = "timeout"


DESCRIPTIONS = {
    Rule.ADDRESSES: "A gate waits for more IP addresses than a Service can have.",
    Rule.ANNOTATION: "An annotation for the gate is invalid, or does not have its effect.",
    Rule.COMMAND_LINE: "Kubernetes or Flux puts a password into a gate's command line.",
    Rule.CYCLE: "Workloads or releases wait for each other.",
    Rule.EMPTY: "A gate finds no server, so it exits with status 2, or waits for nothing.",
    Rule.FOLDER: "A gate needs a folder, such as that of the migrations, that no mount supplies.",
    Rule.JOB: "A long-running workload waits for a Job, which may be deleted or outdated.",
    Rule.MANIFEST: "A manifest is unreadable or invalid.",
    Rule.MISSING: "A dependency is not in the manifests.",
    Rule.NAME_ONLY: "A wait checks only a DNS name that resolves even if no pod is running.",
    Rule.OFF: "A dependency is scaled to 0, suspended or paused.",
    Rule.POD: "A wait names a pod that will not exist.",
    Rule.PORT: "A Service lacks the port, its targetPort matches no container, or it is blocked.",
    Rule.PROGRAM: "The gate's image lacks a program or an optional Python package that it needs.",
    Rule.QUORUM: "A long-running workload waits for every member of a quorum.",
    Rule.ROLE: "A gate lacks the RBAC permission to read the object that it waits for.",
    Rule.ROLLOUT: "A long-running workload waits for a complete rollout.",
    Rule.SELECTOR: "A Service's selector matches no pod.",
    Rule.SHELL: "A container runs a shell in the gate's image, which has none.",
    Rule.SKIPPED: "A pod in the cluster started without a server, because its gate gave up on it.",
    Rule.TARGET: "A gate has an invalid target or option, or `auto` finds a broken address.",
    Rule.TIMEOUT: "An init container's timeout can fail a Job, or is less than two minutes.",
}


@dataclass(frozen=True)
class Finding:
    """An error in a stack: what is wrong with an object, and what to write instead.

    `cause` is the same for findings that differ only in the wait that they name.
    """

    level: Level
    rule: Rule
    subject: Object
    problem: str
    remedy: str
    cause: str = ""

    @property
    def location(self) -> Object:
        """The object to edit. Most rules are about a pod template, which may be in another one."""
        if isinstance(self.subject, Workload) and self.rule is not Rule.MANIFEST:
            return self.subject.template_owner
        return self.subject


def missing(client: Object, action: str, what: str, near: list[str], *, is_sure: bool) -> Finding:
    """Return the finding that there is no such object. `near` contains the similar names, if any.

    `is_sure` is False if the object may appear anyway, or if the client may not need it.
    """
    remedy = "create it, unless it comes from elsewhere"
    if near:
        remedy = f"did you mean {either(near)}?"
    if near and is_sure:
        problem = f"it {action}, but there is no {what}"
        return Finding(Level.ERROR, Rule.MISSING, client, problem, remedy, what)
    problem = f"it {action}, but the input has no {what}"
    return Finding(Level.WARNING, Rule.MISSING, client, problem, remedy, what)


def about_guess(finding: Finding, wait: ContainerWait) -> Finding:
    """Return a finding about a target of `auto`, with the option that may drop it.

    It is only a warning if the target is optional.
    """
    target, remedy = next(leaves(wait.node)), finding.remedy
    if plan_of(target).may_be_ignored:
        separator = " If" if remedy.endswith("?") else "; if"
        remedy += f"{separator} it does not need this server, {ignoring(target)}"
    level = Level.WARNING if wait.node[OPTIONAL] else finding.level
    return replace(finding, level=level, remedy=remedy)


def either(choices: Iterable[str | int]) -> str:
    """Return a phrase such as `80 or 443`, with each choice once."""
    return " or ".join(map(str, dict.fromkeys(choices)))


def action_of(edge: Edge) -> str:
    """Return the words after the client in a message, such as `waits for db:5432`."""
    if edge.target and edge.names_object:
        return f"waits for {edge.target.address()}"
    address = edge.address
    # A password of digits may look like a port.
    if edge.port and edge.evidence.origin is not Origin.SECRET:
        address += f":{edge.port}"
    if edge.wait is None:
        return f"uses {address} ({edge.evidence})"
    if edge.is_sure:
        return f"waits for {address}"
    return f"uses {address} (container {edge.wait.container})"


def short_form(node: Node) -> str:
    """Return the host and port of a target that has them, and else the whole target or group."""
    if isinstance(node, Group) and node.kind is GroupKind.ANY and len(node.members) == 1:
        return short_form(node.members[0])
    if isinstance(node, Target) and node.where():
        return node.where()
    return str(node)
