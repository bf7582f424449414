"""Judge whether an operator or a chart may create an object that the manifests lack.

Both name their objects and labels after themselves: the database cluster `db` gets the Service
`db-rw`, and a Prometheus gets `prometheus-operated`.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import combinations

from service_precheck.kubernetes.objects import Json, part, text

from .objects import Object, Stack, once_per_stack
from .spelling import is_typo

_Creators = defaultdict[tuple[str, str], list[Object]]

_BUILT_IN_GROUP = re.compile(r"\w*|.*\.k8s\.io")
# Kinds with these endings only configure something. At most, they create Secrets and ConfigMaps.
_SETTINGS = re.compile(
    r".*(Alert|Backup|Binding|Certificate|Config|Dashboard|Issuer|Middleware|Monitor|Policy|Probe"
    r"|Repository|Route|Rule|ScaledObject|Scrape|Secret|Topic|User|VirtualService)"
)
_NAME_FIELDS = ("chart", "fullnameOverride", "nameOverride", "releaseName", "secretName")
MAX_WORDS = 20


def has_creator(kind: str, namespace: str, names: Iterable[object], stack: Stack) -> bool:
    """Return True if a custom object or a chart suggests one of some names or values of labels."""
    runners, settings = _stems(stack)
    tables = (runners, settings) if kind in ("configmap", "secret") else (runners,)
    phrases = {phrase for name in names for phrase in _phrases(str(name))}
    return any((namespace, phrase) in table for table in tables for phrase in phrases)


def creators_of(service: str, namespace: str, stack: Stack) -> list[Object]:
    """Return the custom objects and charts that match the longest part of a Service's name."""
    runners, _ = _stems(stack)
    phrases = sorted(_phrases(service), key=len, reverse=True)
    return next(filter(None, (runners.get((namespace, phrase)) for phrase in phrases)), [])


def may_appear(kind: str, namespace: str, names: Iterable[object], stack: Stack) -> bool:
    """Return True if an object has a creator, or may be in a part of the stack that is unknown."""
    return stack.has_unseen_parts or has_creator(kind, namespace, names, stack)


def may_be_unseen(name: str, near: Iterable[str], stack: Stack) -> bool:
    """Return True if an unknown part may have a name. It hardly has a typo of a known one."""
    return stack.has_unseen_parts and not any(is_typo(name, other) for other in near)


@once_per_stack
def _stems(stack: Stack) -> tuple[_Creators, _Creators]:
    """Return creators by namespace and name: those that may run pods, and the others."""
    runners, settings = _Creators(list), _Creators(list)
    for resource in stack.objects:
        is_custom = not _BUILT_IN_GROUP.fullmatch(resource.reference.group)
        # The objects of a Kustomization are in the stack, unless it has unseen parts.
        if (is_custom and resource.kind != "Kustomization") or resource.kind == "Gateway":
            spec = part(resource.manifest, "spec")
            target = text(spec, "targetNamespace") or text(spec, "destination", "namespace")
            table = settings if _SETTINGS.fullmatch(resource.kind) else runners
            for name in filter(None, _names(resource, spec)):
                table[target or resource.namespace, name].append(resource)
    return runners, settings


def _names(resource: Object, spec: Json) -> Iterator[str]:
    yield resource.name
    if resource.kind != "Service":
        yield resource.kind.lower()
    yield text(spec, "target", "name")
    yield from map(str, part(spec, "template", "metadata", "labels").values())
    yield from _overrides(spec)


def _overrides(fields: Json) -> Iterator[str]:
    for key, value in fields.items():
        if isinstance(value, dict):
            yield from _overrides(value)
        elif key in _NAME_FIELDS:
            yield str(value)


def _phrases(name: str) -> Iterator[str]:
    """Yield each run of words in a name: `a`, `a-b` and `b` for `a-b`."""
    words = name.split("-", MAX_WORDS)
    for start, end in combinations(range(len(words) + 1), 2):
        yield "-".join(words[start:end])
