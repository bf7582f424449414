"""A password changes under a running monitor, at a MariaDB that locks accounts.

The logins are real, but the time between them is simulated. MariaDB only counts them.
"""

import pymysql
import pytest

from harness.attempts import built, verdict_on
from harness.protocols.mysql.mariadb import MariaDB
from service_precheck.core.verdict import Verdict
from service_precheck.monitor import watcher
from service_precheck.monitor.health import Health
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.reading import parse_all
from service_precheck.targets.target import Target
from tests.engine.simulated import Simulation

pytestmark = pytest.mark.xdist_group("monitor")

ROTATION = 5.0
ACCOUNT_BLOCKED = 4150


def is_locked(server: MariaDB) -> bool:
    """Log in with the new password, as a new pod does."""
    try:
        server.connect(host=server.host, port=server.port, user="app", password="new-word").close()
    except pymysql.OperationalError as error:
        if error.args[0] != ACCOUNT_BLOCKED:
            raise
        return True
    return False


@pytest.mark.parametrize(
    ("pods", "seconds", "locks"),
    [(1, 2400, False), (1, 2410, True), (3, 600, False), (3, 610, True), (5, 10, True)],
)
def test_when_the_old_password_locks_the_account(
    pods: int, seconds: int, locks: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The pauses only delay a lock. The sidecar's guide gives these times."""
    with MariaDB("--max-password-errors=5") as server:
        server.sql("CREATE USER app IDENTIFIED BY 'old-word'")
        target = built(f"mysql://app:old-word@{server.place}", {})
        assert isinstance(target, Target)
        with Simulation() as sim:

            def log_in(_: float) -> Verdict:
                return verdict_on(target, Attempt(sim.now + 30, Shared()))

            monkeypatch.setattr(watcher, "Workers", lambda *_: sim)
            for pod in range(pods):
                sim.script(f"pod{pod}", log_in)
            sim.at(ROTATION, lambda: server.sql("ALTER USER app IDENTIFIED BY 'new-word'"))
            root = parse_all([(f"x://pod{pod}", "") for pod in range(pods)])
            watching = watcher.Watcher(root, 10.0, lambda _: None, lambda _: None, Health())
            # Let the first regular pause be as long as the others.
            watching._share = 1.0
            sim.at(ROTATION + seconds, watching.close)
            watching.run()
        assert is_locked(server) == locks
