"""Facts about MQTT, for the shared tests."""

from tests.helpers.facts import Facts, Lie

FACTS = Facts(
    tested=("Mosquitto 2.0",),
    lies={"mqtt": (Lie(b"\x20\x02\0\0", b"\x20\x02\0\x05", "auth-refused"),)},
    user_alone=True,
)
