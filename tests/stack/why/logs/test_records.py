"""`why` quotes the level, the message and the error of a line in JSON or logfmt."""

import json

import pytest

from service_precheck.stack.why.logs.quotes import log_excerpt, readable
from tests.stack.snapshot import Snapshot
from tests.stack.why.situations import crashing_with, with_log

ERROR = 'relation "orders" does not exist'
QUOTED = json.dumps(ERROR)
TRACE = json.dumps(f"{ERROR}\n\tat a.B.c(B.java:1)")
LINES = {
    "zap": f'{{"level":"error","ts":1.6,"msg":"cannot start","error":{QUOTED},"stacktrace":"m"}}',
    "slog": f'{{"time":"2027-01-01","level":"ERROR","msg":"cannot start","err":{QUOTED}}}',
    "slog text": f'time=2027-01-01T22:50:05.664Z level=ERROR msg="cannot start" err={QUOTED}',
    "logrus": f'{{"error":{QUOTED},"level":"error","msg":"cannot start"}}',
    "logrus text": f'time="2027-01-01T22:50:05Z" level=error msg="cannot start" error={QUOTED}',
    "pino, Bunyan": f'{{"level":50,"err":{{"message":{QUOTED},"stack":"x"}},"msg":"cannot start"}}',
    "Logstash": f'{{"message":"cannot start","level":"ERROR","stack_trace":{TRACE}}}',
    "Serilog": f'{{"@t":"2027-01-01T22:50:05Z","@mt":"cannot start","@l":"Error","@x":{TRACE}}}',
    ".NET": f'{{"EventId":0,"LogLevel":"Error","Message":"cannot start","Exception":{TRACE}}}',
    "ECS": f'{{"log.level":"ERROR","message":"cannot start","error.message":{QUOTED}}}',
    "structlog": f'{{"event":"cannot start","level":"error","error":{QUOTED}}}',
    "CloudNativePG": '{"level":"info","logger":"postgres","msg":"record","record":'
    f'{{"error_severity":"ERROR","message":"cannot start","detail":{QUOTED}}}}}',
}


@pytest.mark.parametrize("line", LINES.values(), ids=list(LINES))
def test_the_usual_loggers(line: str) -> None:
    """Each has its own names for the same three parts."""
    assert readable(line).lower() == f"error: cannot start: {ERROR}"


@pytest.mark.parametrize(
    "line",
    [
        '{"level":"error","msg":"cut in the mid',
        '{"level":"error","msg":{"a":1}}',
        '{"event":"change","ready":false}',
        '{"a":' * 100_000,
        "level=error msg=cannot start",
        "host=db port=5432",
    ],
    ids=lambda line: line[:30],
)
def test_other_lines(line: str) -> None:
    """A line stays as it is if we cannot read it, or if it has no message."""
    assert readable(line) == line


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ('{"error":"yaml errors:\\n  line 3: no field"}', "yaml errors: line 3: no field"),
        ('{"s":"E","msg":"terminating","attr":{"error":"read-only"}}', "terminating: read-only"),
        ('caller=a msg="a \\x1b b"', "a \\x1b b"),
        (json.dumps({"msg": "bad -----BEGIN PRIVATE KEY-----" + "\nhunter2" * 25}), "bad ***"),
    ],
    ids=["indented", "MongoDB", "Go's escape", "key"],
)
def test_unusual_values(line: str, expected: str) -> None:
    """A value with several lines keeps its start, but never a key."""
    assert readable(line) == expected


def test_a_stack_trace() -> None:
    """The quote has the exception and its root cause."""
    trace = (
        "AppException: no pool\n\tat a.B(B.java:1)\nCaused by: PoolException\nCaused by: IOError"
    )
    line = json.dumps({"message": "stop", "stack_trace": trace})
    assert readable(line) == "stop: AppException: no pool Caused by: IOError"


def test_other_fields_do_not_choose_the_lines() -> None:
    """Neither a time makes a line new, nor does the name of a field make it an error."""
    lines = [{"msg": "disk failed"}, *({"ts": n, "msg": "tick", "errors": 0} for n in range(5))]
    assert log_excerpt("\n".join(map(json.dumps, lines))) == ["disk failed", "tick"]


def test_a_message_after_long_fields() -> None:
    """The quote has the message, and the search still follows a host in another field."""
    fields = {"caller": "a/" * 160, "peer": "rabbitmq:5672", "msg": "connection refused"}
    answer = crashing_with(json.dumps(fields)).answer("worker")
    assert answer.steps[0].quotes == ("connection refused",)
    assert answer.steps[0].target == "rabbitmq:5672"


@pytest.mark.parametrize(
    "line",
    [
        '{"msg":"cannot start","password":"hunter2"}',
        '{"msg":"cannot start","error":"postgres:\\/\\/app:hunter2\\u0040db\\/shop"}',
        '{"msg":"cannot start {\\"apiKey\\":\\"a hunter2\\"}"}',
        '{"msg":"cannot start","error":"password:\\nhunter2 failed"}',
        '{"msg":"cannot start with the token","error":"hunter2"}',
        '{"record":{"message":"cannot start: ALTER ROLE a PASSWORD \'hunter2\'"}}',
        'msg="cannot start" err="host=db password=\\"a hunter2\\""',
    ],
)
def test_secrets_stay_masked(line: str) -> None:
    """No escape hides a secret from the masking."""
    text = with_log(Snapshot.of("crash-with-last-words"), "", line).text("web")
    assert "cannot start" in text
    assert "hunter2" not in text
