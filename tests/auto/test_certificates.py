"""The gate holds at a certificate only if the settings spell out a check that must fail."""

import pytest

from service_precheck.auto.probes.procedure import plan_of
from service_precheck.connections.demands import Tls
from service_precheck.targets.groups import leaves
from tests.discovery.examples import PG, SHOP, nodes

MYSQL = "mysql://app:pw@db/shop"


@pytest.mark.parametrize(
    ("settings", "check"),
    [
        (f"A={SHOP}?sslmode=verify-full", Tls.VERIFIED),
        (f"A={SHOP}?sslmode=verify-ca", Tls.VERIFIED_CA),
        (f"A={SHOP}?sslaccept=strict", Tls.VERIFIED),
        (f"A={SHOP} | PGSSLMODE=verify-full", Tls.VERIFIED),
        (f"{PG} | DB_SSLMODE=verify-full", Tls.VERIFIED),
        (f"{PG} | DB_SSL=true | DB_SSL_VERIFY=true", Tls.VERIFIED_CA),
        ("A=Host=db;Port=5432;Username=app;Password=pw;SSL Mode=VerifyFull", Tls.VERIFIED),
        (f"A={MYSQL}?ssl-mode=VERIFY_IDENTITY", Tls.VERIFIED),
        (f"A={MYSQL}?ssl_verify_cert=true", Tls.VERIFIED_CA),
        (f"A={MYSQL}?tls=true", Tls.VERIFIED),
        ("A=app:pw@tcp(db:3306)/shop?tls=true", Tls.VERIFIED),
        ("A=rediss://:pw@cache?ssl_cert_reqs=required", Tls.VERIFIED_CA),
    ],
)
def test_a_named_check(settings, check):
    """A mode has the same meaning in a URL and in a variable."""
    assert named_checks(settings) == {check}


@pytest.mark.parametrize(
    "settings",
    [
        f"A={SHOP}?ssl=true",
        f"A={SHOP}?sslmode=require",
        f"A={SHOP}?sslrootcert=/ca.crt",
        f"A={SHOP}?sslmode=require | PGSSLMODE=verify-full",
        "A=jdbc:postgresql://db/shop?user=app&password=pw | PGSSLMODE=verify-full",
        f"{PG} | DB_SSL=true",
        f"A={MYSQL}?ssl=true",
        "A=mysql2://app:pw@db/shop?tls=true",
        "A=rediss://:pw@cache",
        "A=mongodb://app:pw@docs/?tls=true",
    ],
)
def test_the_code_may_verify_less(settings):
    """Many applications turn the check off in their code, for a provider's own certificate."""
    assert max(named_checks(settings)) < Tls.VERIFIED_CA


def named_checks(settings):
    return {
        plan_of(leaf).verification.mode for node in nodes(settings, "auto") for leaf in leaves(node)
    }
