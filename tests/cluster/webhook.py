"""An admission webhook that requires the label `team`. At `/mutating`, it also adds a label.

Its arguments are a port, a certificate, its key, and a file. It denies all until that exists.
A fifth argument replaces the JSON patch that adds the label.
"""

import base64
import json
import ssl
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

PATCH = b'[{"op": "add", "path": "/metadata/labels/injected", "value": "yes"}]'


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        response = {"uid": request["uid"], "allowed": True}
        if not Path(sys.argv[4]).exists():
            response |= {"allowed": False, "status": {"code": 409, "message": "still loading"}}
        elif "team" not in request["object"]["metadata"].get("labels", {}):
            response |= {"allowed": False, "status": {"code": 403, "message": "it needs a team"}}
        elif self.path.startswith("/mutating"):
            patch = sys.argv[5].encode() if sys.argv[5:] else PATCH
            response |= {"patchType": "JSONPatch", "patch": base64.b64encode(patch).decode()}
        body = json.dumps(review | {"response": response}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[2], sys.argv[3])
    server = ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    server.serve_forever()
