"""The options of `dns:` targets that code outside the protocol reads."""

from service_precheck.core.errors import invalid
from service_precheck.net.addresses import host_port, is_address, read_port
from service_precheck.net.dns import message
from service_precheck.net.dns.exchange import Server
from service_precheck.targets.option import Option
from service_precheck.targets.values import FLAG, ValueKind, choice


def _read_server(text: str) -> Server:
    address, port = text, "53"
    if text.startswith("["):
        address, bracket, after = text[1:].partition("]")
        port = after.removeprefix(":") if after else port if bracket else ""
    elif text.count(":") == 1:
        address, _, port = text.partition(":")
    number = read_port(port)
    if number is None or not is_address(address):
        raise invalid(
            f"{text!r} is not a DNS server", "write ADDRESS or ADDRESS:PORT, like 10.0.0.10"
        )
    return address, number


def _write_server(value: object) -> str:
    assert isinstance(value, tuple)
    address, port = value
    return host_port(address, port)


TYPE = Option("type", choice(*message.TYPES), "the type of record (default: A, then AAAA)", "")
SERVER = Option(
    "server",
    ValueKind("ADDRESS[:PORT]", _read_server, _write_server),
    "use this DNS server instead of the system's, without the search list",
)
ABSOLUTE = Option("absolute", FLAG, "do not use the search list", False)
