"""A program `kubectl` whose proxy answers from a snapshot, for the built-in kinds."""

import json
import socket
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socketserver import ThreadingTCPServer
from urllib.parse import parse_qsl, urlsplit

from service_precheck.stack.inputs.requests import Listing, Log, Reply
from tests.stack.snapshot import HOME, STACKS, Snapshot

KUBECONFIG = {
    "clusters": [{"name": "test", "cluster": {"server": "https://cluster.example"}}],
    "contexts": [{"name": "test", "context": {"cluster": "test", "namespace": HOME}}],
}


def install_kubectl(folder: Path, stack: str) -> Path:
    """Create the program for a stack. Return the file that lists its command lines."""
    runs, program = folder / "runs", folder / "kubectl"
    program.write_text(f"""#!{sys.executable}
import sys
sys.path.insert(0, {str(STACKS.parents[2])!r})
from tests.stack.kubectl import main
print(*sys.argv[1:], file=open({str(runs)!r}, "a"), flush=True)
main({stack!r})
""")
    program.chmod(0o755)
    return runs


def main(stack: str) -> None:
    """Run `kubectl config view` or `kubectl proxy`."""
    if sys.argv[1] == "config":
        print(json.dumps(KUBECONFIG))
        return
    options = dict(word.partition("=")[::2] for word in sys.argv[2:])
    snapshot = Snapshot.of(stack)

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            reply = respond(snapshot, self.path.removeprefix(options.get("--api-prefix", "/")))
            self.send_response_only(reply.status or 200)
            self.send_header("Date", self.date_time_string(snapshot.now))
            self.end_headers()
            error = json.dumps({"message": reply.error})
            self.wfile.write(
                (error if reply.error else reply.output or "".join(reply.pages)).encode()
            )

    if path := options.get("--unix-socket"):
        settings = {"address_family": socket.AF_UNIX, "request_queue_size": 100}
        server = type("Server", (ThreadingTCPServer,), settings)(path, Handler)
    else:
        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        path = f"127.0.0.1:{server.server_port}"
    print("Starting to serve on", path, flush=True)
    server.serve_forever()


def respond(snapshot: Snapshot, url: str) -> Reply:
    parts = urlsplit(url)
    query = dict(parse_qsl(parts.query))
    selectors = {"labels": query.get("labelSelector", ""), "fields": query.get("fieldSelector", "")}
    match parts.path.split("/"):
        case ["version" | "apis"]:
            return Reply("{}")
        case [*_, "namespaces", namespace, "pods", pod, "log"]:
            return snapshot.send(Log(namespace, pod, query["container"], "previous" in query))
        case [*_, "namespaces", namespace, kind]:
            return snapshot.send(Listing(kind, namespace, **selectors))
        case path:
            return snapshot.send(Listing(path[-1], **selectors))
