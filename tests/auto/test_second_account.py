"""With a second account, an application may prepare its own user, database or schema."""

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.targets.groups import leaves
from service_precheck.targets.waivers import SkipReason
from tests.auto.simulated import DB, MISSING, READ_ONLY, SILENT, outcome
from tests.discovery.examples import LOGIN, PG, nodes
from tests.engine.simulated import DOWN, UP

REFUSED = Verdict(Cause.AUTH_REFUSED, "refuses the login")
MYSQL = f"DB_HOST=db | DB_PORT=3306 | {LOGIN}"
SEAFILE = "SEAFILE_MYSQL_DB_HOST=db | SEAFILE_MYSQL_DB_USER=app | SEAFILE_MYSQL_DB_PASSWORD=pw"
OTHER = "OLAP_DB_HOST=olap | OLAP_DB_PORT=5432"


@pytest.mark.parametrize(
    "settings",
    [
        f"{SEAFILE} | INIT_SEAFILE_MYSQL_ROOT_PASSWORD=tulip7",
        f"{MYSQL} | DB_ROOT_PASSWD=tulip7",
        "MYSQL_HOST=db | MYSQL_USER=app | MYSQL_PASS=pw | MYSQL_ROOT_PASS=tulip7",
        f"{MYSQL} | DB_INSTALLDB_USER=root | DB_INSTALLDB_PASS=tulip7",
        f"{MYSQL} | DB_PASSWORD_ROOT=tulip7",
        f"{MYSQL} | DB_ROOT_PASSWORD_FILE=/tulip7",
        f"DB_HOST=db | {LOGIN} | DB_ADMIN_USER=boss | DB_ADMIN_PASSWORD=tulip7",
        f"{DB} | POSTGRES_ADMIN_PASSWORD=tulip7",
        f"{DB} | SPRING_FLYWAY_USER=migrator | SPRING_FLYWAY_PASSWORD=tulip7",
        f"{DB} | QUARKUS_LIQUIBASE_USERNAME=migrator",
        f"{PG} | DB_MIGRATION_USER=migrator",
    ],
)
def test_the_gate_goes_on(settings):
    """It does so after a minute, and never sends that account's password."""
    ended = outcome(settings, {"db": REFUSED})
    assert 60 <= ended.waited < 63
    assert ended.started_without[0].skip_reason == SkipReason.SECOND_ACCOUNT
    assert not any("tulip7" in node.spelled() for node in nodes(settings, "auto"))
    assert outcome(settings, {"db": REFUSED}, "auto#required").opened_by_hand


@pytest.mark.parametrize(
    "settings",
    [
        f"{MYSQL} | MYSQL_ROOT_PASSWORD=x | MARIADB_ROOT_PASSWORD_FILE=/x",
        f"{PG} | POSTGRES_PASSWORD=x | POSTGRESQL_ADMIN_PASSWORD=x",
        f"{PG} | ADMIN_PASSWORD=x | DJANGO_SUPERUSER_PASSWORD=x | PGADMIN_DEFAULT_PASSWORD=x",
        f"{MYSQL} | MYSQL_RANDOM_ROOT_PASSWORD=yes | MARIADB_ALLOW_EMPTY_ROOT_PASSWORD=no",
        f"{PG} | PG_ADMIN_EMAIL=a@example.com | PG_ADMIN_PASSWORD=x",
        f"{PG} | POSTGRES_USER=postgres | SHOP_POSTGRES_USER=postgres",
        f"{MYSQL} | MARIADB_ROOT_USER=root | MARIADB_ROOT_PASSWORD=x",
        "DATABASE_URL=mongodb://app:pw@db/shop | MONGO_INITDB_ROOT_USERNAME=root",
        f"{DB} | TEST_DATABASE_URL=postgres://postgres:x@other/shop",
        f"{PG} | DB_ROOT_PASSWORD=",
        f"{PG} | DB_SSL_ROOT_CERT= | DB_MIGRATE=true",
        f"{PG} | APP_MYSQL_ROOT_PASSWORD=x",
        f"{PG} | {OTHER} | OLAP_DB_ADMIN_PASSWORD=x",
        f"{PG} | SPRING_FLYWAY_USER=app | SPRING_FLYWAY_PASSWORD=pw",
        "DB_HOST=db | DB_USER=root | DB_PASSWORD=pw | DB_ROOT_PASSWORD=pw",
        "REDIS_URL=redis://app:pw@db | DB_ROOT_PASSWORD=x",
        f"{DB} | REPORTS_DB_URL=postgres://reader:x@db/shop",
    ],
)
def test_the_gate_holds(settings):
    """The account is that of the server's image, of the application or of another server."""
    assert outcome(settings, {"db": REFUSED}).opened_by_hand


@pytest.mark.parametrize(
    ("settings", "verdict", "goes_on"),
    [
        (PG, MISSING, True),
        (PG, Verdict(Cause.MISSING_OBJECT, "is empty"), True),
        (MYSQL, Verdict(Cause.FORBIDDEN, "denies access to the database"), True),
        *((PG, verdict, False) for verdict in (DOWN, SILENT, READ_ONLY)),
    ],
)
def test_only_what_the_account_can_cure(settings, verdict, goes_on):
    """It does not help with a server that is down."""
    ended = outcome(f"{settings} | DB_ROOT_PASSWORD=x", {"db": verdict})
    assert bool(ended.opened_by_hand) != goes_on


@pytest.mark.parametrize(
    "second",
    [
        "MIGRATION_DB_URL=postgres://boss:x@db/shop",
        "MIGRATION_DB_URL=postgres://boss:x@behind-pooler/shop",
        "DIRECT_URL=postgres://postgres:x@db",
    ],
)
def test_a_url_of_its_own(second):
    """The gate still logs in with that URL, and holds if the server refuses it."""
    targets = [target for node in nodes(f"{DB} | {second}", "auto") for target in leaves(node)]
    reasons = {target.user: {waiver.reason for waiver in target.waivers} for target in targets}
    assert len(reasons) == 2
    assert [user for user in reasons if SkipReason.SECOND_ACCOUNT in reasons[user]] == ["app"]


def test_no_further_login_before_it_goes_on():
    """The fourth login would be due after 70 s, and could lock the account."""
    times = []
    outcome(f"{MYSQL} | DB_ROOT_PASSWORD=x", {"db": lambda time: times.append(time) or REFUSED})
    assert times == pytest.approx([0, 10, 30])


def test_a_user_that_arrives_in_time():
    """A Job may create it, too."""
    verdicts = {"db": lambda time: UP if time > 20 else REFUSED}
    assert not outcome(f"{MYSQL} | DB_ROOT_PASSWORD=x", verdicts).started_without
