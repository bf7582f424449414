"""The URLs of Celery become targets that require the same."""

from __future__ import annotations

import pytest

from service_precheck.core.errors import UsageError
from service_precheck.reading import parse


@pytest.mark.parametrize(
    ("url", "same"),
    [
        ("pyamqp://guest@localhost//", "amqp://guest:guest@localhost"),
        ("pyamqp://", "amqp://guest:guest@localhost"),
        ("librabbitmq://mq:5673/a/b?heartbeat=10", "amqp://guest:guest@mq:5673/a%2Fb"),
        ("pyamqp://app:p%40w@mq/orders#queue=new", "amqp://app:p%40w@mq/orders#queue=new"),
        ("pyamqp://app@mq//#password-file=/x", "amqp://app@mq#password-file=/x"),
        ("pyamqp://mq#user=app#password-env=X", "amqp://mq#user=app#password-env=X"),
    ],
)
def test_a_url_and_its_target(url: str, same: str) -> None:
    """In kombu, the default user and the default password are `guest`. Options take precedence."""
    assert parse(url) == parse(same)


@pytest.mark.parametrize(
    ("url", "expected_text"),
    [
        ("amqp://u:pw@a//,amqp://u:pw@b//", r"or any\(A, B\) if one is enough"),
        ("pyamqp://app:$PASSWORD@mq//", "a shell variable that was not expanded"),
        ("amqp://mq#user=app", "the user needs a password"),
    ],
)
def test_errors(url: str, expected_text: str) -> None:
    """The default login hides no error, and applies only to Celery's schemes."""
    with pytest.raises(UsageError, match=expected_text):
        parse(url)
