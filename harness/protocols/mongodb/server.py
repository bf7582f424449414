"""Servers for the tests of `mongodb:`: `MongoDB`, a real one, and `Member`, a scripted one.

    with MongoDB(login=("root", "secret")) as db:
        db.add_user("app", "app-secret", "SCRAM-SHA-1")
        db.client()                             # a pymongo client
    with MongoDB(set_name="rs0") as a, MongoDB(set_name="rs0") as b:
        initiate(a, b)                          # a replica set

A `Member` plays the states and errors that a real server does not show on demand. Its state is its
reply to the command `hello`. Functions such as `secondary(...)` build this reply, with the fields
from MongoDB's reference and source code. The member accepts the reads and writes that its state
allows. `replies` can replace the reply to any command.
"""

import contextlib
import datetime
import signal
import struct
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self
from urllib.parse import quote

import bson
import pymongo
from pymongo.errors import OperationFailure, PyMongoError
from pymongo.read_preferences import make_read_preference, read_pref_mode_from_name

from harness.daemon import Daemon
from harness.ports import free_port
from harness.process import need_cached
from harness.sockets import Connection, Server

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import TracebackType

    from harness.process import Wrapper
    from harness.tls import TLS, Authority

Document = dict[str, Any]
Client = pymongo.MongoClient[Document]


class MongoDB(Daemon):
    """A MongoDB server at `place`, which also listens on `unix_socket`.

    With `login`, it requires a login and has this user. With `authority`, it requires TLS, and with
    `demand` also a client certificate. With `set_name`, it is a new member of a replica set, and
    waits for `initiate`. `options` are those of `mongod`.
    """

    def __init__(
        self,
        *options: str,
        host: str = "127.0.0.1",
        set_name: str = "",
        login: tuple[str, str] = ("", ""),
        authority: Authority | None = None,
        demand: bool = False,
        inside: Sequence[Wrapper] = (),
    ) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="test-mongodb-")
        folder = Path(self._folder.name)
        self.set_name = set_name
        self.port = free_port()
        self.place = f"{host}:{self.port}"
        self.unix_socket = folder / f"mongodb-{self.port}.sock"
        self._options: dict[str, object] = {}
        words = [f"--bind_ip={host}", f"--port={self.port}"]
        words += [f"--dbpath={folder}", f"--unixSocketPrefix={folder}"]
        if authority is not None:
            issued, both = authority.issue(), folder / "server.pem"
            both.write_bytes(issued.chain.read_bytes() + issued.key.read_bytes())
            words += ["--tlsMode=requireTLS", f"--tlsCertificateKeyFile={both}"]
            words += [f"--tlsCAFile={authority.file}"]
            words += [] if demand else ["--tlsAllowConnectionsWithoutCertificates"]
            self._options |= {"tls": True, "tlsCAFile": str(authority.file)}
        if set_name:
            words += [f"--replSet={set_name}"]
        self._login = login
        if login[0]:
            words += ["--auth"]
        super().__init__(need_cached("mongod"), *words, *options, inside=inside)

    def __enter__(self) -> Self:
        super().__enter__()
        self.wait_until(lambda: "Waiting for connections" in self.log)
        user, password = self._login
        if user:
            # MongoDB accepts this command without a login, because it has no user yet.
            with client(f"mongodb://{self.place}/", **self._options) as admin:
                admin.admin.command("createUser", user, pwd=password, roles=["root"])
            self._options |= {"username": user, "password": password}
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        # With another signal, a member of a replica set may take 10 s to end.
        self.stop(signal.SIGKILL)
        super().__exit__(kind, error, traceback)
        self._folder.cleanup()

    def client(self, **options: object) -> Client:
        """Return a client of the driver that connects only to this server, with its login if it has
        one."""
        return client(f"mongodb://{self.place}/?directConnection=true", **self._options, **options)

    def add_user(self, name: str, password: str, *mechanisms: str, database: str = "admin") -> None:
        """Add a user to a database. The user may log in with these mechanisms."""
        with self.client() as admin:
            admin[database].command(
                *("createUser", name),
                pwd=password,
                roles=[{"role": "root", "db": "admin"}],
                mechanisms=list(mechanisms),
            )

    def run(self, command: str, value: object = 1, **fields: object) -> Document:
        """Run a command of an administrator, and return the reply.

        This uses the Unix socket, so it also works if the server is in another network namespace.
        """
        place = quote(str(self.unix_socket), safe="")
        with client(f"mongodb://{place}/?directConnection=true") as admin:
            return admin.admin.command({command: value, **fields})

    def elect(self) -> None:
        """Make this server the primary of its replica set."""

        def is_primary() -> bool:
            # Without this command, a new set may wait 10 s for its first election.
            with contextlib.suppress(OperationFailure):
                self.run("replSetStepUp")
            return bool(self.run("hello")["isWritablePrimary"])

        self.wait_until(is_primary)


def initiate(*servers: MongoDB) -> None:
    """Make these servers a replica set whose primary is the first one."""
    first = servers[0]
    members = [{"_id": number, "host": node.place} for number, node in enumerate(servers)]
    first.run("replSetInitiate", {"_id": first.set_name, "members": members})
    for node in servers[1:]:
        node.wait_until(lambda node=node: node.run("hello")["secondary"])  # type: ignore[misc]
    first.elect()


def client(url: str, **options: object) -> Client:
    """Return a client of the driver.

    It gives up after a short time if it finds no suitable server.
    """
    patience: dict[str, object] = {"serverSelectionTimeoutMS": 700, "connectTimeoutMS": 500}
    return pymongo.MongoClient(url, **{**patience, "socketTimeoutMS": 2000, **options})  # type: ignore[arg-type]


def reads(driver: Client, preference: str = "primary") -> bool:
    """Return True if the driver can read with the read preference `preference`."""
    mode = make_read_preference(read_pref_mode_from_name(preference), None)
    try:
        with driver:
            driver.get_database("shop", read_preference=mode).t.find_one()
            return True
    except PyMongoError:
        return False


def writes(driver: Client) -> bool:
    """Return True if the driver can write."""
    try:
        with driver:
            driver.shop.t.insert_one({})
            return True
    except PyMongoError:
        return False


# -- replies to `hello`

_ANY = {
    "maxBsonObjectSize": 16_777_216,
    "maxMessageSizeBytes": 48_000_000,
    "maxWriteBatchSize": 100_000,
    "logicalSessionTimeoutMinutes": 30,
    "connectionId": 42,
    "minWireVersion": 0,
    "maxWireVersion": 21,
    "readOnly": False,
    "ok": 1.0,
}
_WHEN = datetime.datetime(2026, 11, 23, tzinfo=datetime.UTC)
_OPTIME = {"ts": bson.Timestamp(1_795_000_000, 1), "t": bson.Int64(1)}


def standalone(**fields: object) -> Document:
    """The reply to `hello` of a server without a replica set."""
    return {"isWritablePrimary": True, **fields}


def member(me: str, hosts: Sequence[str], name: str = "rs0", **fields: object) -> Document:
    """The reply to `hello` of a member that is neither primary nor secondary, for example while it
    starts."""
    return {
        "hosts": list(hosts),
        "setName": name,
        "setVersion": 1,
        "isWritablePrimary": False,
        "secondary": False,
        "me": me,
        "lastWrite": {
            "opTime": _OPTIME,
            "lastWriteDate": _WHEN,
            "majorityOpTime": _OPTIME,
            "majorityWriteDate": _WHEN,
        },
        **fields,
    }


def primary(me: str, hosts: Sequence[str], name: str = "rs0", **fields: object) -> Document:
    """The reply to `hello` of a primary."""
    known = {"isWritablePrimary": True, "primary": me, "electionId": bson.ObjectId()}
    return member(me, hosts, name, **known, **fields)


def secondary(
    me: str, hosts: Sequence[str], of: str = "", name: str = "rs0", **fields: object
) -> Document:
    """The reply to `hello` of a secondary.

    `of` is the primary's address, if the secondary knows it.
    """
    known = {"primary": of} if of else {}
    return member(me, hosts, name, secondary=True, **known, **fields)


def error(code: int, name: str, words: str) -> Document:
    """Return the server's reply to a command that fails."""
    return {"ok": 0.0, "errmsg": words, "code": code, "codeName": name}


class Member(Server):
    """A scripted server.

    `requests` contains the commands that it has received, and `commands` their names.
    """

    def __init__(self, hello: Document | None = None, *, tls: TLS | None = None) -> None:
        super().__init__(self._serve_client, tls=tls)
        self.hello = standalone() if hello is None else hello
        self.replies: dict[str, Document] = {}
        self.requests: list[Document] = []

    @property
    def commands(self) -> list[str]:
        return [next(iter(request)) for request in self.requests]

    def _serve_client(self, connection: Connection) -> None:
        held = b""
        while True:
            while len(held) < 16 or len(held) < struct.unpack("<i", held[:4])[0]:
                data = connection.read()
                if not data:
                    return
                held += data
            length, request, _, opcode = struct.unpack("<iiii", held[:16])
            message, held = held[16:length], held[length:]
            # The driver's first request still has the old format OP_QUERY (2004), which requires a
            # reply in the format OP_REPLY (1).
            old = opcode == 2004
            document = message[message.index(0, 4) + 9 :] if old else message[5:]
            size = struct.unpack("<i", document[:4])[0]
            self.requests.append(bson.decode(document[:size]))
            reply = bson.encode(self._reply(self.commands[-1]))
            before = struct.pack("<iqii", 8, 0, 0, 1) if old else b"\0" * 5
            head = struct.pack(
                "<iiii", 16 + len(before) + len(reply), 1, request, 1 if old else 2013
            )
            if not connection.write(head + before + reply):
                return

    def _reply(self, command: str) -> Document:
        if command in self.replies:
            return self.replies[command]
        if command.lower() in ("hello", "ismaster"):
            reply = {**_ANY, **self.hello}
            if command != "hello":
                reply["ismaster"] = reply.pop("isWritablePrimary")
            return reply
        if command == "insert" and not self.hello["isWritablePrimary"]:
            return error(10107, "NotWritablePrimary", "not primary")
        serves = self.hello["isWritablePrimary"] or self.hello.get("secondary")
        if command == "find" and not serves:
            return error(
                13436, "NotPrimaryOrSecondary", "node is not in primary or recovering state"
            )
        if command == "find":
            return {"cursor": {"id": bson.Int64(0), "ns": "shop.t", "firstBatch": []}, "ok": 1.0}
        if command in ("insert", "ping", "endSessions"):
            return {"n": 1, "ok": 1.0}
        return error(59, "CommandNotFound", f"no such command: '{command}'")
