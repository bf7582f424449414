"""Look up a kind of object by its name at the API server.

See "API discovery" in "Kubernetes API Concepts". `GET /apis/GROUP` lists the versions of a group.
`GET /apis/GROUP/VERSION` lists the resources of a version. Any logged-in user may send both
requests. The preferred version of a group may lack the kind. So the search starts with that version
and continues with the others in the group's order, as in client-go.

The process remembers every kind that it finds. It searches for a missing kind at most once in 10
seconds, even if many targets need that kind.
"""

from service_precheck.core.causes import Cause
from service_precheck.core.errors import NotReady
from service_precheck.core.secrets import printable
from service_precheck.core.verdict import Verdict
from service_precheck.system import clock, threads

from .client import Client
from .kinds import Kind, built_in, split_kind
from .objects import Json, parts, text, values_at

RETRY_SECONDS = 10.0

_found: dict[tuple[str, int, str], Kind] = {}
# The time of the last search for each missing kind, and the error that the search returned.
_missing: dict[tuple[str, int, str], tuple[float, NotReady]] = {}
_lock = threads.ModuleLock()


def kind_of(word: str, client: Client) -> Kind:
    """Return the kind that `word` names. Raises NotReady, such as `missing-object`."""
    if known := built_in(word):
        return known
    key = _key(word, client)
    # Only one thread searches at a time. The others wait for it and use its result.
    with _lock:
        if key not in _found:
            since, missing = _missing.get(key, (0.0, None))
            left = since + RETRY_SECONDS - clock.monotonic()
            if missing is not None and left > 0:
                raise NotReady(missing.verdict.replace(retry_after=left))
            try:
                _found[key] = _discover(word, client)
            except NotReady as error:
                if error.verdict.cause == Cause.MISSING_OBJECT:
                    _missing[key] = clock.monotonic(), error
                raise
        return _found[key]


def forget(word: str, client: Client) -> None:
    """Forget a kind that is gone or has a new version, so that `kind_of` searches again."""
    _found.pop(_key(word, client), None)


def missing_kind(word: str) -> NotReady:
    """Return the error for a kind that the API server does not have."""
    seen = f"the API server has no kind {printable(word, 200)}"
    hint = "install its CustomResourceDefinition"
    return NotReady(Verdict(Cause.MISSING_OBJECT, seen, hint, RETRY_SECONDS))


def _key(word: str, client: Client) -> tuple[str, int, str]:
    return client.access.host, client.access.port, word


def _discover(word: str, client: Client) -> Kind:
    name, given, group = split_kind(word)
    versions = [given] if given else _versions(_get(client, f"/apis/{group}"))
    for version in versions:
        for resource in parts(_get(client, f"/apis/{group}/{version}"), "resources"):
            plural, kind = text(resource, "name"), text(resource, "kind").lower()
            singular = text(resource, "singularName") or kind
            names = (plural, singular, kind, *values_at(resource, "shortNames.*"))
            if plural and "/" not in plural and name in names:
                namespaced = resource.get("namespaced") is True
                return Kind(printable(singular, 63), plural, group, version, namespaced)
    raise missing_kind(word)


def _get(client: Client, path: str) -> Json:
    """Return the JSON object at a path, or an empty object if the server has none there."""
    try:
        return client.get(path)
    except NotReady as error:
        if error.verdict.cause == Cause.MISSING_OBJECT:
            return {}
        raise


def _versions(group: Json) -> list[str]:
    """Return the names of a group's versions, starting with the preferred one."""
    preferred = text(group, "preferredVersion", "version")
    others = [text(version, "version") for version in parts(group, "versions")]
    return list(dict.fromkeys(filter(None, [preferred, *others])))
