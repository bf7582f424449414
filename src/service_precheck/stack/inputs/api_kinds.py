"""Find the kinds that an API server has. See "API discovery" in "Kubernetes API Concepts"."""

import json
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache
from http import HTTPStatus
from threading import Lock

from service_precheck.kubernetes.kinds import Kind, built_in, is_always_served, split_kind
from service_precheck.kubernetes.objects import Json, parts, text, values_at
from service_precheck.stack.model.objects.parsing import BUILT_IN_GROUP

from .requests import Reply

AT_ONCE = 8


class Kinds:
    """The kinds at one moment. It requests each API group once. Threads may share it.

    `get` returns the reply for a path.
    """

    def __init__(self, get: Callable[[str], Reply]) -> None:
        self._get = cache(get)
        self._lock = Lock()

    def find(self, word: str) -> Kind | Reply:
        """Return the kind for any spelling that kubectl accepts, or else the reason."""
        known = built_in(word)
        if known and is_always_served(known):
            return known
        name, version, group = split_kind(word)
        # kubectl also accepts the start of a group.
        found, failure = self._search(lambda other: other.startswith(group), version)
        for kind, resource in sorted(found, key=lambda pair: pair[0].group != group):
            spellings = values_at(resource, "shortNames.*")
            if name in (kind.name, kind.plural, text(resource, "singularName"), *spellings):
                return kind
        # Without a group, a broken group such as that of the metrics is rarely the one in question.
        if failure and (group or not found):
            return failure
        return Reply(error=f"the server has no kind {word}", status=HTTPStatus.NOT_FOUND)

    def custom(self) -> Reply:
        """Return the reply for `CustomKinds`."""
        found, failure = self._search(lambda group: not BUILT_IN_GROUP.fullmatch(group))
        names = dict.fromkeys(
            f"{kind.plural}.{kind.group}"
            for kind, resource in found
            if kind.namespaced and "list" in values_at(resource, "verbs.*")
        )
        return Reply("\n".join(names), failure.error if failure else "")

    def _search(
        self, is_wanted: Callable[[str], bool], version: str = ""
    ) -> tuple[list[tuple[Kind, Json]], Reply | None]:
        """Return the kinds of some groups with their descriptions, and one of the failures."""
        with self._lock, ThreadPoolExecutor(AT_ONCE) as pool:
            groups = self._get("/apis")
            wanted = [
                (group, other)
                for group, other in _versions(groups)
                if is_wanted(group) and version in ("", other)
            ]
            replies = list(pool.map(self._get, (f"/apis/{g}/{v}" for g, v in wanted)))
        found = []
        for (group, other), reply in zip(wanted, replies, strict=True):
            for resource in _items(reply, "resources"):
                name, plural = text(resource, "kind").lower(), text(resource, "name")
                if "/" not in plural:
                    is_namespaced = resource.get("namespaced") is True
                    found.append((Kind(name, plural, group, other, is_namespaced), resource))
        return found, next((reply for reply in (groups, *replies) if reply.error), None)


def _versions(groups: Reply) -> Iterator[tuple[str, str]]:
    """Yield each group with each of its versions. The server lists the preferred one first."""
    for group in _items(groups, "groups"):
        for version in parts(group, "versions"):
            yield text(group, "name"), text(version, "version")


def _items(reply: Reply, name: str) -> list[Json]:
    with suppress(ValueError):
        return parts(json.loads(reply.output), name)
    return []
