"""Kubernetes: does the API server report that an object exists and is ready?

The gate first requests a list, and then a watch on the same connection (see "Kubernetes API
Concepts"). The list selects the object by its name (`fieldSelector=metadata.name=`). So the gate
needs no permission for other objects, and the list works even before the object exists. The server
ends each watch after 5 to 10 minutes, and the next watch continues from the same point. This costs
the API server one open connection, and one message for each change of the object.

If the server disappears, the gate notices it within 25 s, by TCP keepalive. Three callers request
only the list: the command `precheck check`, a gate that has no thread left for a watch, and a gate
whose Role does not allow a watch.
"""

import os
from collections.abc import Iterator
from functools import partial

from service_precheck.core.causes import TLS_CAUSES, Cause
from service_precheck.core.errors import NotReady, blocked
from service_precheck.core.secrets import printable
from service_precheck.core.text import seconds
from service_precheck.core.verdict import Verdict
from service_precheck.kubernetes import rights
from service_precheck.kubernetes.access import Access
from service_precheck.kubernetes.client import MAX_OBJECTS, Client, Gone
from service_precheck.kubernetes.kind_lookup import forget, kind_of, missing_kind
from service_precheck.kubernetes.kinds import is_always_served
from service_precheck.kubernetes.locate import locate, requirements
from service_precheck.kubernetes.objects import part, text
from service_precheck.net.attempt import Attempt
from service_precheck.probing import connections
from service_precheck.probing.causes import USUAL_CAUSES
from service_precheck.system import clock
from service_precheck.targets.options.proxies import PROXY
from service_precheck.targets.target import Form, Scheme, Target

from .history import History
from .options import CONTEXT, EXISTS, KUBECONFIG, NODE_NAME_HINT, OPTIONS, Spec, check
from .view import View

# The shortest time between the starts of two watches, in seconds. A server may end each watch
# immediately.
MIN_WATCH_INTERVAL_SECONDS = 1.0


def probe(target: Target, attempt: Attempt) -> Verdict:
    """List the objects once, and return whether they are ready."""
    with _locate(target, attempt) as access, _client(target, access, attempt) as client:
        objects = _Objects(target, access.namespace, attempt)
        try:
            objects.list(client)
        except Gone as error:
            seen = f"the list of {objects.what} expired before it was complete"
            raise blocked(Cause.OVERLOADED, seen) from error
        except NotReady as error:
            raise objects.explain(error) from error
        return objects.verdict()


def watch(target: Target, attempt: Attempt) -> Iterator[Verdict]:
    """Yield the verdict on the target, and a new one whenever the verdict changes.

    End only if the server forbids the watch.
    """
    with _locate(target, attempt) as access:
        objects = _Objects(target, access.namespace, attempt)
        began = float("-inf")
        while True:
            try:
                clock.sleep(max(0.0, began + MIN_WATCH_INTERVAL_SECONDS - clock.monotonic()))
                began = clock.monotonic()
                attempt.restart()
                with _client(target, access, attempt) as client:
                    if not objects.version:
                        objects.list(client)
                        yield from objects.changed_verdict()
                    version = objects.version
                    for _ in objects.watch(client):
                        yield from objects.changed_verdict()
                    was_short = clock.monotonic() - began < MIN_WATCH_INTERVAL_SECONDS
                    if was_short and objects.version == version:
                        # The watch ended before it sent anything, and the next one might do the
                        # same. So list the objects again.
                        objects.version = ""
            except Gone:
                objects.version = ""
            except NotReady as error:
                # The objects have a version once a list has succeeded.
                if error.verdict.cause == Cause.FORBIDDEN and objects.version:
                    return
                raise objects.explain(error) from error


def _client(target: Target, access: Access, attempt: Attempt) -> Client:
    # As in kubectl, the kubeconfig file's proxy outranks the proxy variables.
    if access.proxy and target[PROXY] in ("", "env"):
        return Client(access, attempt)
    dial = partial(connections.connect_by_proxy, target[PROXY], scheme=access.scheme)
    return Client(access, attempt, dial)


def _locate(target: Target, attempt: Attempt) -> Access:
    return locate(attempt, target[KUBECONFIG], target[CONTEXT])


class _Objects:
    """The objects of a target. `version` is the newest that the server has sent, or ""."""

    def __init__(self, target: Target, namespace: str, attempt: Attempt) -> None:
        self._address = target.address()
        self._spec = Spec(target)
        self._namespace = namespace
        self._history = attempt.state(History)
        self._view: View | None = None
        self._last_contact = clock.monotonic()
        self._last_verdict: Verdict | None = None
        self.version = ""

    @property
    def what(self) -> str:
        """A name for the target's objects, as messages show it."""
        return self._address if self._view is None else self._view.what

    def verdict(self) -> Verdict:
        """Return the verdict on the current state of the objects."""
        assert self._view is not None
        return self._view.verdict()

    def changed_verdict(self) -> Iterator[Verdict]:
        """Yield the current verdict if it differs from the last one."""
        verdict = self.verdict()
        if verdict != self._last_verdict:
            self._last_verdict = verdict
            yield verdict

    def list(self, client: Client) -> None:
        """Request the list of all objects, and forget their previous state."""
        view = self._prepare(client)
        view.clear()
        try:
            self.version = client.list(view.query, view.take)
        except NotReady as error:
            if error.verdict.cause != Cause.MISSING_OBJECT:
                raise
            kind = view.query.kind
            if is_always_served(kind):
                # So this is not an API server, and its reply proves nothing about the object.
                hint = "check the path of the server in the kubeconfig file"
                raise blocked(Cause.UNEXPECTED_STATUS, error.verdict.seen, hint) from error
            forget(self._spec.kind, client)
            raise missing_kind(f"{kind.name}.{kind.group}") from error
        view.drop_replaced()
        self._last_contact = clock.monotonic()

    def watch(self, client: Client) -> Iterator[None]:
        """Apply each change that the server reports, until it ends the watch."""
        view = self._prepare(client)
        for event in client.watch(view.query, self.version):
            self._last_contact = clock.monotonic()
            resource = part(event, "object")
            kind = event.get("type")
            if kind not in ("ADDED", "MODIFIED", "DELETED", "BOOKMARK"):
                seen = f"the API server sent an unknown event {printable(str(kind), 60)!r}"
                raise blocked(Cause.PROTOCOL, seen)
            if kind != "BOOKMARK":
                view.take(resource, gone=kind == "DELETED")
                view.drop_replaced()
            if view.size > MAX_OBJECTS:
                seen = f"the API server has more than {MAX_OBJECTS} matching objects"
                raise blocked(Cause.PROTOCOL, seen)
            self.version = text(resource, "metadata", "resourceVersion") or self.version
            # An object can take megabytes, and the next event may be hours away.
            del event, resource
            yield

    def _prepare(self, client: Client) -> View:
        """Return the view. The first call looks up the kind of the objects."""
        if self._view is None:
            spec = self._spec
            kind = kind_of(spec.kind, client)
            if spec.namespace and not kind.namespaced:
                hint = f"remove {spec.namespace}/ from the target"
                raise blocked(Cause.UNSUPPORTED, f"a {kind.name} has no namespace", hint)
            query = spec.query(kind, self._namespace, _node() if spec.same_node else "")
            self._view = View(spec, kind, query, self._history)
        return self._view

    def explain(self, error: NotReady) -> NotReady:
        """Return the error with more details.

        If the user lacks a permission, add the commands that grant it. For most other errors, add
        the last known state of the objects.
        """
        verdict = error.verdict
        if verdict.cause == Cause.FORBIDDEN:
            user = verdict.seen.partition('User "')[2].partition('"')[0] or "USER"
            grant = rights.commands(rights.rule(self._view.query), user) if self._view else ""
            return NotReady(verdict.replace(hint=grant))
        if verdict.cause == Cause.MISSING_OBJECT:
            # Only a list proves that an object is gone. It may exist under another spelling of its
            # kind.
            return NotReady(verdict.replace(inconclusive=True))
        if verdict.cause in (Cause.LOCAL, Cause.UNSUPPORTED):
            return error
        ago = seconds(clock.monotonic() - self._last_contact)
        known = f"the state of {self.what} is unknown"
        if self._last_verdict is not None:
            known = f"last known state, {ago} ago: {self._last_verdict.seen}"
        # Remove hints about TLS, because they name options that `kube:` does not have.
        hint = "" if verdict.cause in TLS_CAUSES else verdict.hint
        seen = f"{verdict.seen}; {known}"
        return NotReady(verdict.replace(seen=seen, hint=hint, inconclusive=True))


def _node() -> str:
    """Return the name of this pod's node."""
    name = os.environ.get("NODE_NAME", "")
    if not name:
        raise blocked(Cause.LOCAL, "the environment variable NODE_NAME is not set", NODE_NAME_HINT)
    return name


SCHEMES = (
    Scheme(
        "kube",
        Form.OBJECT,
        probe,
        proves=(
            "the object exists, and is ready if its kind has a rule for that; for a service, "
            "enough endpoints are ready"
        ),
        not_proves="anything that the application's readiness probe does not check",
        example="kube://shop/service/cart",
        cost="one request for a list, then one watch that stays open",
        logins=("service account token", "client certificate", "token", "exec plugin"),
        causes=(*USUAL_CAUSES, Cause.TOO_FEW, Cause.FAILED, Cause.UNEXPECTED_STATUS),
        gone=(Cause.MISSING_OBJECT,),
        # Without it, the probe may check something other than the object, such as the endpoints of
        # a service.
        not_implies=EXISTS,
        options=OPTIONS,
        min_interval=1.0,
        check=check,
        requires=lambda target: requirements(target[KUBECONFIG]),
        watch=watch,
    ),
)
