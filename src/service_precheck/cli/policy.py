"""`precheck policy`: print the admission policy that adds a gate to annotated pods.

`policy.yaml` contains its rules, and `stack.model.api.injection` predicts their result.
See https://kubernetes.io/docs/reference/access-authn-authz/mutating-admission-policy/.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from importlib.resources import files

from service_precheck.core.errors import invalid
from service_precheck.core.project import DEFAULT_IMAGE, IS_PUBLISHED
from service_precheck.targets.target import Option
from service_precheck.targets.values import FLAG, ValueKind

from .syntax import Syntax


def _image(text: str) -> str:
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9_.:/@-]*", text):
        raise invalid("this is not the name of an image", "write REGISTRY/service-precheck:TAG")
    return text


def _namespace(text: str) -> str:
    if not re.fullmatch(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?", text):
        raise invalid("this is not the name of a namespace", "repeat the option for each namespace")
    return text


def _secret(text: str) -> str:
    if not re.fullmatch(r"[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?", text):
        raise invalid("this is not the name of a Secret", "write one name, without its namespace")
    return text


OPTIONS = (
    Option(
        "image",
        ValueKind[str | None]("IMAGE", _image),
        "the image of the gate",
        DEFAULT_IMAGE if IS_PUBLISHED else None,
    ),
    Option(
        "pull-secret",
        ValueKind("NAME", _secret),
        "add this Secret to the imagePullSecrets of each pod with a gate",
    ),
    Option(
        "namespace",
        ValueKind("NAME", _namespace),
        "change only the pods in this namespace",
        many=True,
    ),
    Option("beta", FLAG, "use the beta API of Kubernetes 1.34 and 1.35", False),
)
DESCRIPTION = """\
Print one MutatingAdmissionPolicy for the whole cluster. It adds a gate to each
new pod that lists targets in the annotation service-precheck/wait-for, and
leaves all other pods alone. It needs Kubernetes 1.36, or --beta.

  precheck policy --image IMAGE | kubectl apply -f -
"""
SYNTAX = Syntax("precheck policy", "[OPTIONS]", DESCRIPTION, OPTIONS)


def run(arguments: list[str], _environment: Mapping[str, str]) -> int:
    """Print the policy and its binding, and return the exit status."""
    parsed = SYNTAX.read(arguments)
    if parsed.operands:
        advice = "write the targets into the pod's annotation service-precheck/wait-for"
        raise invalid("this subcommand takes only options", advice)
    if not parsed.options["image"]:
        problem = "the gate needs an image, and none is published yet"
        advice = "build one, and add --image REGISTRY/service-precheck:TAG"
        raise invalid(problem, advice)

    text = render(
        api_version="v1beta1" if parsed.options["beta"] else "v1",
        selector=json.dumps(_selector(parsed.options["namespace"])),
        image=parsed.options["image"],
        pull_secret=parsed.options["pull-secret"] or "",
    )
    print(text, end="")
    return 0


def render(*, api_version: str, selector: str, image: str, pull_secret: str) -> str:
    """Return the YAML of the policy and its binding. The files in `deploy` come from here, too."""
    text = files(__package__).joinpath("policy.yaml").read_text("utf-8")
    text = text.replace("{{API_VERSION}}", api_version).replace("{{NAMESPACES}}", selector)
    return text.replace("{{IMAGE}}", image).replace("{{PULL_SECRET}}", pull_secret)


def _selector(namespaces: tuple[str, ...]) -> dict[str, object]:
    """Return the label selector for some namespaces. Without any, it selects all."""
    if not namespaces:
        return {}
    by_name = {"key": "kubernetes.io/metadata.name", "operator": "In", "values": namespaces}
    return {"matchExpressions": [by_name]}
