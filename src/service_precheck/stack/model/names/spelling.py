"""Find the objects with a similar name, in a time that does not depend on the stack's size."""

from collections import defaultdict
from functools import lru_cache
from heapq import nlargest
from itertools import chain, islice

from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload

# This kind stands for all kinds of workloads.
WORKLOAD = "workload"
MAX_CANDIDATES = 100
MAX_RESULTS = 6


def lookalikes(kind: str, namespace: str, name: str, stack: Stack) -> list[Object]:
    """Return the few objects whose names share the most letters with a name, the closest first."""
    index, wanted = _by_trigram(stack), _trigrams(name)
    rarest_first = sorted(
        (index.get((kind, namespace, key), []) for key in sorted(wanted)), key=len
    )
    candidates = dict.fromkeys(islice(chain(*rarest_first), MAX_CANDIDATES))

    def likeness(resource: Object) -> float:
        own = _trigrams(resource.name)
        return len(own & wanted) / (len(own) + len(wanted))

    return nlargest(MAX_RESULTS, candidates, key=likeness)


def namesakes(kind: str, name: str, stack: Stack) -> list[Object]:
    """Return a few objects that have a name, in any namespace."""
    return _by_name(stack).get((kind, name), [])[:MAX_RESULTS]


@once_per_stack
def _by_trigram(stack: Stack) -> dict[tuple[str, str, str], list[Object]]:
    index = defaultdict(list)
    for resource in stack.objects:
        kind = WORKLOAD if isinstance(resource, Workload) else resource.kind.lower()
        for trigram in _trigrams(resource.name):
            index[kind, resource.namespace, trigram].append(resource)
    return index


@once_per_stack
def _by_name(stack: Stack) -> dict[tuple[str, str], list[Object]]:
    index = defaultdict(list)
    for resource in stack.objects:
        index[resource.kind.lower(), resource.name].append(resource)
    return index


@lru_cache(maxsize=20_000)
def _trigrams(name: str) -> frozenset[str]:
    padded = f"--{name}--"
    return frozenset(padded[start : start + 3] for start in range(len(padded) - 2))
