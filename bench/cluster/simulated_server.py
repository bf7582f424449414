"""A simulated API server for a real kubectl. It serves discovery, lists in pages, and logs.

It ignores selectors, and has none of the delays of a real server.
"""

import json
import threading
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.parse import parse_qsl, urlsplit

from harness.cluster.helpers import Object
from service_precheck.kubernetes.kinds import Kind, built_in, is_always_served, names

KINDS = [kind for kind in map(built_in, names()) if kind and is_always_served(kind)]
# The spelling of a kind matters only if there are such objects.
SPELLINGS = {kind.name: kind.name.title() for kind in KINDS} | {"configmap": "ConfigMap"}


class Api:
    """The responses of a cluster with these objects. All containers have the same log."""

    def __init__(self, objects: Iterable[Object], log: str) -> None:
        self._documents = {path: json.dumps(body) for path, body in _discovery().items()}
        self._items = defaultdict[str, list[str]](list)
        self._headers: dict[str, Object] = {}
        for resource in objects:
            kind = built_in(resource["kind"])
            assert kind is not None
            namespace, name = resource["metadata"]["namespace"], resource["metadata"]["name"]
            self._documents[f"{kind.path(namespace)}/{name}"] = json.dumps(resource)
            self._documents[f"{kind.path(namespace)}/{name}/log"] = log
            # In a list, only the header has the kind.
            item = dict(resource)
            header = {"apiVersion": item.pop("apiVersion"), "kind": f"{item.pop('kind')}List"}
            for path in (kind.path(namespace), kind.path("")):
                self._headers[path] = header
                self._items[path].append(json.dumps(item, separators=(",", ":")))

    def get(self, url: str) -> str | None:
        """Return the body of a response, or None if the path is unknown."""
        parts = urlsplit(url)
        if parts.path in self._documents:
            return self._documents[parts.path]
        if any(parts.path.endswith(f"/{kind.plural}") for kind in KINDS):
            return self._page(parts.path, dict(parse_qsl(parts.query)))
        return None

    def _page(self, path: str, query: dict[str, str]) -> str:
        items = self._items[path]
        start = int(query.get("continue", 0))
        end = start + int(query.get("limit", len(items)))
        header = self._headers.get(path, {"apiVersion": "v1", "kind": "List"})
        metadata = {"continue": str(end)} if end < len(items) else {}
        # The items are text already, so that the server takes little CPU time from its clients.
        opening = json.dumps(header | {"metadata": metadata}).removesuffix("}")
        return f'{opening},"items":[{",".join(items[start:end])}]}}'


def _discovery() -> dict[str, Object]:
    """Return the documents from which kubectl learns the kinds, by their paths."""
    by_group = defaultdict[str, list[Kind]](list)
    for kind in KINDS:
        by_group[kind.group].append(kind)
    groups: list[Object] = []
    documents: dict[str, Object] = {
        "/api": {"kind": "APIVersions", "versions": ["v1"]},
        "/apis": {"kind": "APIGroupList", "groups": groups},
    }
    for group, kinds in by_group.items():
        version = f"{group}/v1" if group else "v1"
        if group:
            groups.append({"name": group, "versions": [{"groupVersion": version, "version": "v1"}]})
        resources = [
            {"name": kind.plural, "kind": SPELLINGS[kind.name], "namespaced": kind.namespaced}
            for kind in kinds
        ]
        path = f"/apis/{version}" if group else "/api/v1"
        documents[path] = {"groupVersion": version, "resources": resources}
    return documents


@contextmanager
def serving(api: Api) -> Iterator[dict[str, str]]:
    """Run a server on the loopback interface. Yield the variables that lead kubectl to it."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = api.get(self.path)
            if body is None:
                self.send_error(HTTPStatus.NOT_FOUND)
                return
            self.send_response(HTTPStatus.OK)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(body.encode())

        def log_message(self, *_arguments: object) -> None:
            pass

    class Server(ThreadingHTTPServer):
        request_queue_size = 200

    with Server(("127.0.0.1", 0), Handler) as server, TemporaryDirectory() as folder:
        cluster = {"server": f"http://127.0.0.1:{server.server_port}"}
        config = {
            "current-context": "simulated",
            "contexts": [{"name": "simulated", "context": {"cluster": "simulated"}}],
            "clusters": [{"name": "simulated", "cluster": cluster}],
        }
        kubeconfig = Path(folder, "config")
        kubeconfig.write_text(json.dumps(config))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield {"KUBECONFIG": str(kubeconfig), "KUBECACHEDIR": folder}
        finally:
            server.shutdown()
