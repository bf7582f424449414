"""Facts about MQTT, for the shared tests."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={"mqtt": (MutatedReply(b"\x20\x02\0\0", b"\x20\x02\0\x05", "auth-refused"),)},
    user_alone=True,
)
