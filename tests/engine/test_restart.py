"""A gate exits, so that the kubelet restarts it with the password of a corrected Secret."""

from collections.abc import Iterator

import pytest

from service_precheck.core.causes import Cause
from service_precheck.core.verdict import Verdict
from service_precheck.engine.gate import LATE_RESTART_SECONDS, RESTART_SECONDS
from service_precheck.engine.state import ExitStatus, Outcome
from service_precheck.reading import parse_all
from service_precheck.report import words
from service_precheck.targets.groups import leaves
from tests.engine.simulated import DOWN, UP, Simulation

REFUSED = Verdict(Cause.AUTH_REFUSED, "refuses the login", locks_no_account=True)
TARGET = "x://a#password-env=PASSWORD"
# The tests open each gate by hand after this many seconds.
END = 3600.0


@pytest.fixture
def sim() -> Iterator[Simulation]:
    with Simulation() as made:
        made.reason_to_open = lambda: "the end" if made.now - made.begun >= END else ""
        made.returns("a", REFUSED)
        made.returns("down", DOWN)
        made.returns("up", UP)
        yield made


def run(sim: Simulation, *texts: str, is_restarted: bool = True, **settings: object) -> Outcome:
    root = parse_all([(text, "") for text in texts], {"PASSWORD": "tulip7"})
    return sim.run_tree(root, is_restarted=is_restarted, **settings)


@pytest.mark.parametrize(
    "texts",
    [[TARGET], [f"any({TARGET}, x://down)"], [TARGET, "x://down#timeout=1m#on-timeout=start"]],
)
def test_it_exits_after_two_minutes(sim: Simulation, texts: list[str]) -> None:
    """It does so directly after a refusal, and its last message names the target."""
    outcome = run(sim, *texts)
    assert outcome.status is ExitStatus.RESTART
    assert RESTART_SECONDS <= outcome.waited == sim.probed["a"][-1] < RESTART_SECONDS + 5
    assert "the password for x://a" in words.sentence(outcome)


def test_it_exits_if_the_server_requires_a_password(sim: Simulation) -> None:
    """With an empty password, the probe of Redis does not try to log in."""
    sim.returns("a", Verdict(Cause.AUTH_REQUIRED, "requires a password"))
    outcome = run(sim, TARGET)
    assert outcome.status is ExitStatus.RESTART
    assert RESTART_SECONDS <= outcome.waited < RESTART_SECONDS + 5
    assert "the password for x://a" in words.sentence(outcome)


def test_another_cause_starts_the_two_minutes_again(sim: Simulation) -> None:
    """A server that was down has not refused anything during that time."""
    sim.script("a", lambda time: DOWN if 60 < time < 600 else REFUSED)
    outcome = run(sim, TARGET)
    assert outcome.status is ExitStatus.RESTART
    assert outcome.waited >= 600 + RESTART_SECONDS


@pytest.mark.parametrize(
    "texts",
    [
        ["x://a#password-file=/password"],
        ["x://down#password-env=PASSWORD"],
        [f"{TARGET}#timeout=2h"],
        [f"{TARGET}#timeout=2h#on-timeout=start"],
        [f"all({TARGET}, x://up)#timeout=2h"],
        [f"{TARGET}#optional", "x://down"],
        [f"any({TARGET}, x://up)", "x://down"],
        [f"not({TARGET})"],
    ],
    ids=" ".join,
)
def test_it_exits_for_nothing_else(sim: Simulation, texts: list[str]) -> None:
    """The password is in a file, the cause differs, or the target has a timeout or is spare."""
    assert run(sim, *texts).opened_by_hand


@pytest.mark.parametrize("settings", [{"is_restarted": False}, {"timeout": 2 * END}])
def test_other_gates_keep_waiting(sim: Simulation, settings: dict[str, bool]) -> None:
    """Nothing restarts a gate outside a pod, and a timeout must be able to expire."""
    assert run(sim, TARGET, **settings).opened_by_hand


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("env(DATABASE_URL)", True),
        ("env(DATABASE_URL)#role=primary", True),
        ("env(DB_HOST)", True),
        ("postgresql://app:env(DB_PASSWORD)@db/shop", True),
        ("postgresql://app@db/shop#password-env=DB_PASSWORD", True),
        ("redis://cache#sentinel=main#sentinel-password-env=DB_PASSWORD", True),
        ("postgresql://app:tulip7@env(DB_HOST)/shop", False),
        ("env(DB_HOST)#password-file=/password", False),
        ("env(API_URL)", False),
        ("env(API_URL)#token-file=/token", False),
        ("redis://env(DB_HOST):6379/0", False),
        ("postgresql://app:env(EMPTY)@db/shop", True),
        ("redis://:env(EMPTY)@cache", True),
        ("env(URL_WITH_EMPTY_PASSWORD)", True),
        ("env(PLAIN_URL)", True),
        ("env(MONGO_URL)", True),
        ("env(REPORTS_DB_HOST)", True),
        ("env(REDIS_HOST)#role=primary", True),
    ],
)
def test_passwords_from_variables(text: str, expected: bool) -> None:
    """Each way to take a password from a variable counts, even if that password is empty."""
    variables = {
        "DATABASE_URL": "postgresql://app:tulip7@orders/shop",
        "DB_HOST": "db",
        "DB_USER": "app",
        "DB_PASSWORD": "tulip7",
        "PLAIN_URL": "redis://cache",
        "API_URL": "http://api/",
        "EMPTY": "",
        "URL_WITH_EMPTY_PASSWORD": "postgresql://app:@orders/shop",
        "MONGO_URL": "mongodb://app:@documents/shop",
        "REPORTS_DB_HOST": "reports",
        "REPORTS_DB_USER": "app",
        "REPORTS_DB_PASSWORD": "",
        "REDIS_HOST": "sessions",
        "REDIS_PASSWORD": "",
    }
    targets = leaves(parse_all([(text, "")], variables))
    assert {target.has_password_from_variable for target in targets} == {expected}


def test_a_job_exits_after_ten_minutes_of_refusals(sim: Simulation) -> None:
    """The time before the first of an unbroken series of refusals does not count."""
    sim.script("a", lambda time: DOWN if 300 < time < 900 else REFUSED)
    outcome = run(sim, TARGET, is_restarted=False, is_in_pod=True)
    assert outcome.status is ExitStatus.RESTART
    assert 900 + LATE_RESTART_SECONDS <= outcome.waited < 900 + LATE_RESTART_SECONDS + 35


@pytest.mark.parametrize("text", ["x://a#password-file=/password", f"{TARGET}#timeout=2h"])
def test_a_job_keeps_its_retries(sim: Simulation, text: str) -> None:
    """A file is always current, and a timeout must be able to expire."""
    assert run(sim, text, is_restarted=False, is_in_pod=True).opened_by_hand
