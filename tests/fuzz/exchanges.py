"""What servers send, besides the recorded exchanges: other exchanges, and the errors of each
protocol."""

import json

import hpack

from harness.memory import NEXT_REPLY
from service_precheck.net import fields
from service_precheck.net.dns import message
from service_precheck.protocols.amqp import messages as amqp
from service_precheck.protocols.mongodb import bson


def page(status: str, body: object, *headers: str) -> bytes:
    """Return an HTTP response."""
    content = body if isinstance(body, bytes) else json.dumps(body).encode()
    lines = (f"HTTP/1.1 {status}", *headers, f"Content-Length: {len(content)}", "", "")
    return "\r\n".join(lines).encode() + content


def replies(*parts: bytes) -> bytes:
    """Return everything that a server sends on one connection."""
    return NEXT_REPLY.join(parts)


def _frame(kind: int, flags: int, number: int, payload: bytes) -> bytes:
    """Return an HTTP/2 frame."""
    return (
        len(payload).to_bytes(3, "big") + bytes((kind, flags)) + number.to_bytes(4, "big") + payload
    )


def _with_length(body: bytes, more: int = 0) -> bytes:
    return (len(body) + more).to_bytes(4, "big") + body


def _mysql_error(code: int, text: bytes) -> bytes:
    payload = b"\xff" + code.to_bytes(2, "little") + text
    return len(payload).to_bytes(3, "little") + b"\1" + payload


def _mongodb_reply(document: dict[str, object]) -> bytes:
    body = bson.encode(document)
    header = (21 + len(body), 7, 1, 2013, 0)
    return b"".join(number.to_bytes(4, "little") for number in header) + b"\0" + body


def _s3_error(status: str, code: str, *headers: str) -> bytes:
    text = f"<Error><Code>{code}</Code><Message>a</Message><Region>eu-west-1</Region></Error>"
    return page(status, text.encode(), "x-amz-request-id: 1", *headers)


REDIRECTS = (
    page("302 Found", b"", "Location: ../c?d#e"),
    page("307 ", b"", "Location: http://[fd00::1]:81//d"),
    b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n",
)
WIDGET = {
    "metadata": {"name": "a", "generation": 1},
    "status": {"conditions": [{"type": "Ready", "status": "True", "reason": "Up"}]},
}
# The target, and what the server sends on each connection. Each exchange ends with the verdict
# "ready".
EXCHANGES: dict[str, tuple[str, *tuple[bytes, ...]]] = {
    "http": (
        "http://{place}/a?b=c#contains=up#json=db[0].state:UP#redirects=any",
        page("200 OK", {"up": 1, "db": [{"state": "UP"}]}),
    ),
    "http-chunked": (
        "http://user:s3cret-pw@{place}/#contains=ready",
        (
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
            b"3;x=y\r\nrea\r\n2\r\ndy\r\n0\r\nA: b\r\n\r\n"
        ),
    ),
    "http-redirect": (
        "https://{place}/a/b#redirects=any#header=Authorization: Bearer s3cret-token",
        *REDIRECTS,
    ),
    "http-proxy": (
        "https://{place}/#proxy=http://me:s3cret-pw@{place}",
        replies(b"HTTP/1.1 200 OK\r\n\r\n", page("200 OK", b"ok")),
    ),
    "redis-sentinel": (
        "redis://:s3cret-pw@{place}#sentinel=main",
        replies(
            b"*6\r\n$2\r\nip\r\n$7\r\nfd00::1\r\n$4\r\nport\r\n$4\r\n6379\r\n"
            b"$5\r\nflags\r\n$6\r\nmaster\r\n",
            b"+OK\r\n",
        ),
        replies(b"+OK\r\n", b"+PONG\r\n", b"$26\r\nrole:master\r\nmaxmemory:0\r\n\r\n"),
    ),
    "redis-moved": (
        "redis://{place}#key=a",
        replies(b"+PONG\r\n", b"-MOVED 3999 cache-1.cache:6380\r\n"),
        b"-ASK 3999 fd00::7:6380\r\n",
        replies(b"+OK\r\n", b":1\r\n"),
    ),
    "s3-region": (
        "s3://app:s3cret-pw@{place}/uploads/a.txt",
        page("400 Bad Request", b""),
        _s3_error("400 Bad Request", "AuthorizationHeaderMalformed"),
        page("200 OK", b"", "x-amz-request-id: 1", "Server: MinIO"),
        page("200 OK", b""),
    ),
    "kube-kinds": (
        "kube://shop/widgets.example.org/a#kubeconfig={kubeconfig}",
        replies(
            page(
                "200 OK",
                {"preferredVersion": {"version": "v1"}, "versions": [{"version": "v1beta1"}]},
            ),
            page(
                "200 OK", {"resources": [{"name": "widgets", "kind": "Widget", "namespaced": True}]}
            ),
            page("200 OK", {"metadata": {"resourceVersion": "1", "continue": "é"}, "items": []}),
            page("200 OK", {"metadata": {"resourceVersion": "2"}, "items": [WIDGET]}),
        ),
    ),
}

_HTTP_ERRORS = (
    page("503 Busy", b"try later\n", "Retry-After: Sun, 06 Nov 2094 08:49:37 GMT"),
    page("401 Unauthorized", {"error": "no"}, 'WWW-Authenticate: Basic realm="a"'),
    page("404 Not Found", {"kind": "Status", "message": "not found", "code": 404}),
    page(
        "429 Too Many Requests",
        {"message": "slow down", "details": {"retryAfterSeconds": 5}},
        "Retry-After: 7",
    ),
    page("400 Bad Request", b"Client sent an HTTP request to an HTTPS server.\n"),
    page("503 Unavailable", {"error": {"type": "x_exception", "reason": "not recovered"}}),
)
_GRPC_ERRORS = (
    *(_frame(3, 0, number, bytes(4)) for number in (1, 3, 5)),
    _frame(7, 0, 0, bytes(8) + b"too_many_pings"),
    _frame(6, 0, 0, bytes(8)) + _frame(8, 0, 0, b"\0\0\1\0"),
    *(
        _frame(1, 5, number, hpack.Encoder().encode(fields))
        for number, fields in (
            (1, ((b":status", b"200"), (b"grpc-status", b"14"), (b"grpc-message", b"a%20b"))),
            (3, ((b":status", b"503"), (b"retry-after", b"7"))),
        )
    ),
)
# The errors and notices that a server may send instead of any reply, by the name of its scheme.
# A scheme without an entry uses the entry of its protocol.
ERRORS: dict[str, tuple[bytes, ...]] = {
    "amqp": (
        amqp.method(0, amqp.CLOSE, amqp.number(403, 2), amqp.short("ACCESS_REFUSED"), bytes(4)),
        amqp.method(1, amqp.CHANNEL_CLOSE, amqp.number(404, 2), amqp.short("no queue"), bytes(4)),
        amqp.method(0, amqp.BLOCKED, amqp.short("low on memory")),
        b"AMQP\0\1\0\0",
    ),
    "cassandra": (
        *(
            b"\x84\0\0\0\0"
            + fields.blob(fields.integer(code, 4) + fields.text("Unable to perform auth") + counts)
            for code, counts in (
                *((0x000A, b""), (0x0100, b""), (0x1002, b""), (0x2200, b"")),
                (0x1000, b"\0\4\0\0\0\2\0\0\0\1"),
            )
        ),
        # Version 5, a login that needs several steps, and a result with a warning.
        b"\x85\0\0\0\0" + fields.blob(fields.integer(0x000A, 4) + fields.text("v5")),
        b"\x84\0\0\0\x0e" + fields.blob(fields.blob(b"next")),
        b"\x84\x08\0\0\x08" + fields.blob(b"\0\1" + fields.text("slow") + b"\0\0\0\1"),
    ),
    "grpc": _GRPC_ERRORS,
    "http": (*_HTTP_ERRORS, *REDIRECTS),
    "kafka": tuple(
        _with_length(
            fields.integer(number, 4) + fields.integer(code, 2) + fields.text("x") + bytes(4)
        )
        for number, code in ((1, 35), (2, 33), (3, 58), (4, 58))
    ),
    "kube": _HTTP_ERRORS,
    "mongodb": (
        _mongodb_reply({"ok": 0, "code": 18, "codeName": "AuthenticationFailed", "errmsg": "no"}),
        _mongodb_reply({"ok": 0, "code": 59, "errmsg": "no such command"}),
        _mongodb_reply({"ok": 1, "isreplicaset": True, "info": "no config"}),
    ),
    "mysql": (
        _mysql_error(1045, b"#28000Access denied for user 'app'@'h' (using password: YES)"),
        _mysql_error(1040, b"Too many connections"),
        _mysql_error(1064, b"#42000You have an error in your SQL syntax"),
        b"\x2c\0\0\2\xfecaching_sha2_password\0" + b"n" * 20 + b"\0",
    ),
    "postgresql": (
        *(
            b"E" + _with_length(b"SFATAL\0C%b\0M%b\0DHot standby mode is disabled.\0\0" % error, 4)
            for error in ((b"57P03", b"starting up"), (b"28000", b"no pg_hba.conf entry"))
        ),
        b"Esorry, too many clients already\n\0",
        b"R" + _with_length(b"\0\0\0\5salt", 4),
        b"N" + _with_length(b"SNOTICE\0M%b\0\0" % b"hello", 4),
    ),
    "redis": (
        b"-LOADING Redis is loading the dataset in memory\r\n",
        b"-NOAUTH Authentication required.\r\n",
        b"-NOPERM this user has no permissions to access one of the keys\r\n",
        b"-ERR wrong number of arguments for 'auth' command\r\n",
        b"-MOVED 3999 10.0.0.7:6379\r\n",
        b"$50\r\nloading:1\r\nloading_loaded_perc:5.0\r\nloading_eta_sec:9\r\n",
    ),
    "s3": (
        *_HTTP_ERRORS,
        *(_s3_error("400 Bad Request", code) for code in ("InvalidToken", "KeyTooLongError")),
        _s3_error("403 Forbidden", "RequestTimeTooSkewed"),
        _s3_error("301 Moved Permanently", "PermanentRedirect", "x-amz-bucket-region: eu-west-3"),
        page("503 Unavailable", b"", "X-Minio-Write-Quorum: 2"),
    ),
    "zookeeper": (
        b"This ZooKeeper instance is not currently serving requests\n",
        *(
            _with_length(xid.to_bytes(4, "big", signed=True) + bytes(8) + error)
            for xid, error in ((-4, b"\xff\xff\xff\x8d"), (1, b"\xff\xff\xff\x9b"))
        ),
    ),
}


def _record(kind: int, data: bytes) -> bytes:
    """Return a record for the name in the question."""
    return (
        b"\xc0\x0c"
        + kind.to_bytes(2, "big")
        + b"\0\1\0\0\0\x1e"
        + len(data).to_bytes(2, "big")
        + data
    )


# What a DNS server sends after the ID of its answer, without the question.
ANSWERS = (
    # "No such name" with an SOA record, no records, an alias with an address, and two IPv6
    # addresses.
    b"\x81\x83\0\1\0\0\0\1\0\0" + _record(message.SOA, b"\0\0" + bytes(16) + b"\0\0\0\5"),
    b"\x81\x80\0\1\0\0\0\0\0\0",
    b"\x81\x80\0\1\0\2\0\0\0\0"
    + _record(message.CNAME, b"\1x\xc0\x0c")
    + _record(message.A, b"\x0a\0\0\1"),
    b"\x81\x80\0\1\0\2\0\0\0\0" + _record(message.AAAA, b"\xfd" + bytes(14) + b"\1") * 2,
)

_USER = {
    "exec": {
        "command": "aws",
        "args": ["x"],
        "env": [{"name": "A", "value": "b"}],
        "provideClusterInfo": True,
    }
}
_EXTENSION = {"name": "client.authentication.k8s.io/exec", "extension": {"a": 1}}
KUBECONFIGS = (
    b"""
current-context: x
contexts:
- name: x
  context: {cluster: &c a, user: *c}
clusters:
- name: a
  cluster: {server: 'https://[::1]:6443', tls-server-name: b.c}
users:
- <<: {name: a}
  user: {token: abc, client-certificate-data: YWJj}
""",
    json.dumps(
        {
            "current-context": "x",
            "contexts": [{"name": "x", "context": {"cluster": "a", "user": "b"}}],
            "clusters": [{"name": "a", "cluster": {"server": "h:1", "extensions": [_EXTENSION]}}],
            "users": [{"name": "b", "user": _USER}],
        }
    ).encode(),
)
