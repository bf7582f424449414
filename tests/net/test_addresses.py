"""Addresses, which may come from a server and contain anything."""

from socket import AF_INET, AF_INET6

import pytest

from service_precheck.net.addresses import endpoint, family_of


@pytest.mark.parametrize(
    ("text", "family"),
    [
        ("10.0.0.9", AF_INET),
        ("fd00::9", AF_INET6),
        ("fe80::1%eth0", AF_INET6),
        ("fe80::1%4294967295", AF_INET6),
        ("10.0.0.9%eth0", None),
        ("10.0.0.9\0", None),
        ("fe80::1%\0", None),
        ("fe80::1%eth0\n", None),
        ("fe80::1%\ud800", None),
        ("fe80::1%" + "9" * 5000, None),
        ("fe80::1%" + "a" * 300, None),
    ],
)
def test_families(text: str, family: int | None) -> None:
    """An IPv6 address may contain the name or the number of a network interface, but nothing
    else."""
    assert family_of(text) == family


@pytest.mark.parametrize("zone", ["nosuch0", "a b", "/", "4294967296", "999999999999999"])
def test_missing_interfaces(zone: str) -> None:
    """If a network interface does not exist, connecting fails with ENODEV."""
    with pytest.raises(OSError, match="No such device"):
        endpoint(f"fe80::1%{zone}", 80)
