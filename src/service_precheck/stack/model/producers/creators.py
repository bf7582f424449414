"""Judge whether an operator or a chart may create an object that the manifests lack.

Both name their objects and labels after themselves: the database cluster `db` gets the Service
`db-rw`, and a Prometheus gets `prometheus-operated`.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import combinations

from service_precheck.core.errors import is_typo
from service_precheck.stack.model.objects.operators.applications import Application
from service_precheck.stack.model.objects.operators.custom import CustomResource
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack, once_per_stack

from .producer import unread_gitops_objects

# Namespaces, each with a word for which objects may appear there.
_Creators = set[tuple[str, str]]

# Kinds with these endings only configure something. At most, they create Secrets and ConfigMaps.
_SETTINGS = re.compile(
    r".*(Alert|Backup|Binding|Certificate|Config|Dashboard|Issuer|Middleware|Monitor|Policy|Probe"
    r"|Repository|Route|Rule|ScaledObject|Scrape|Secret|Topic|User|VirtualService)"
)
MAX_WORDS = 20


def has_creator(kind: str, namespace: str, names: Iterable[str], stack: Stack) -> bool:
    """Return True if a custom object or a chart suggests one of some names or values of labels."""
    runners, settings = _name_prefixes(stack)
    for name in names:
        for phrase in _phrases(name):
            if (namespace, phrase) in runners:
                return True
            if (namespace, phrase) in settings and kind in ("configmap", "secret"):
                return True
    return False


def may_appear(kind: str, namespace: str, names: Iterable[str], stack: Stack) -> bool:
    """Return True if an object has a creator, or may be in a part of the stack that is unknown."""
    return stack.has_unseen_parts or has_creator(kind, namespace, names, stack)


def may_be_unseen(name: str, near: Iterable[str], stack: Stack) -> bool:
    """Return True if an unknown part may have a name. It hardly has a typo of a known one."""
    return stack.has_unseen_parts and not any(is_typo(name, other) for other in near)


@once_per_stack
def _name_prefixes(stack: Stack) -> tuple[_Creators, _Creators]:
    """Return creators by namespace and name: those that may run pods, and the others."""
    runners, settings = _Creators(), _Creators()
    rendered = {*stack.all(Release), *stack.all(Application)} - set(unread_gitops_objects(stack))
    for resource in stack.all(CustomResource):
        # The objects of a Kustomization are in the stack, unless it has unseen parts.
        if resource.kind == "Kustomization":
            continue
        # The pods of a rendered chart may still create Secrets.
        is_known = resource in rendered or _SETTINGS.fullmatch(resource.kind)
        table = settings if is_known else runners
        for prefix in resource.name_prefixes:
            table.add((resource.target_namespace, prefix))
    return runners, settings


def _phrases(name: str) -> Iterator[str]:
    """Yield each run of words in a name: `a`, `a-b` and `b` for `a-b`."""
    words = name.split("-", MAX_WORDS)
    for start, end in combinations(range(len(words) + 1), 2):
        yield "-".join(words[start:end])
