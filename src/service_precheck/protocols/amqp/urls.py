"""Read the URLs that name one of Celery's drivers, such as `pyamqp://guest@localhost//`.

See "URLs" under "Connections and transports" in kombu's documentation.
"""

from service_precheck.targets.drivers import Address, pairs, split


def read(_scheme: str, _driver: str, url: str) -> Address:
    """Return what a URL requires. Raises Wrong."""
    address = split(url)
    address.default_login = ("guest", "guest")
    address.hosts = address.hosts or ["localhost"]
    address.group = ""
    if address.path == "/":
        address.path = ""
    address.unknown = [name for name, _ in pairs(url) if name != "heartbeat"]
    return address
