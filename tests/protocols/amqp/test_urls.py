"""The URLs of Celery, Symfony and pika become targets that require the same."""

import pytest

from harness.attempts import single
from service_precheck.core.errors import UsageError
from service_precheck.protocols.amqp.options import possible_vhosts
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


@pytest.mark.parametrize("text", ["auto", "env(MESSENGER_TRANSPORT_DSN)", "{}"])
@pytest.mark.parametrize(
    ("path", "vhosts"),
    [
        ("/%2f/messages", ["//messages", "/"]),
        ("/shop/", ["shop/", "shop"]),
        ("//shop", ["/shop", "shop"]),
        ("/shop%2Feu/messages", ["shop/eu/messages", "shop/eu"]),
        ("/shop%2Feu", ["shop/eu"]),
        ("//", ["/"]),
        ("/%2f/messages?vhost=shop", ["shop"]),
    ],
)
def test_the_vhosts_that_a_path_may_mean(text: str, path: str, vhosts: list[str]) -> None:
    """Only a slash that is not encoded ends the vhost for Symfony and pika."""
    url = f"amqp://app:tulip7@mq{path}"
    assert possible_vhosts(single(text.format(url), {"MESSENGER_TRANSPORT_DSN": url})) == vhosts


@pytest.mark.parametrize(
    "text",
    ["amqp://mq/a/b#database=shop/eu", "amqp://mq/env(RABBITMQ_VHOST)", "env(RABBITMQ_HOST)"],
)
def test_a_separate_vhost_is_whole(text: str) -> None:
    """An option or a variable contains only the vhost, so no driver would cut it."""
    variables = {
        "RABBITMQ_HOST": "mq",
        "RABBITMQ_USER": "app",
        "RABBITMQ_PASSWORD": "tulip7",
        "RABBITMQ_VHOST": "shop/eu",
    }
    assert possible_vhosts(single(text, variables)) == ["shop/eu"]
