"""Facts about AMQP, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={"amqp": (MutatedReply(b"\x00\x32\x00\x0b", b"\x00\x32\x00\x0c", "protocol"),)},
    needs_login=("#queue=new", "#exchange=events", "#alarms"),
    uses_path=True,
)
