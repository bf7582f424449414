"""Tests of `file:` targets with every option and every kind of file."""

import os
import socket
import tempfile
from pathlib import Path

import pytest

from harness.attempts import Ask
from harness.errors import reports
from harness.process import GATE, need_root, run
from harness.sockets import Server, say
from service_precheck import reading
from service_precheck.core.errors import UsageError
from service_precheck.protocols.file import MAX_JSON_BYTES, MAX_SEARCH_BYTES


def test_any_existing_path_is_ready(tmp_path: Path, ask: Ask) -> None:
    """A path is ready if it exists.

    It can be a file, a folder, a device, a pipe, a socket or a link.
    """
    (tmp_path / "file").touch()
    os.mkfifo(tmp_path / "pipe")
    (tmp_path / "link").symlink_to("file")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(tmp_path / "socket"))
    for path in ("", "/file", "/pipe", "/link", "/socket"):
        verdict = ask(f"file://{tmp_path}{path}")
        assert verdict.ready
        assert verdict.seen == f"{tmp_path}{path} exists"
    assert ask("file:///dev/null").ready


def test_a_missing_path_is_not_ready(tmp_path: Path, ask: Ask) -> None:
    """A path is not ready if the file or its folder is missing.

    The same is true for a link whose destination is missing.
    """
    (tmp_path / "link").symlink_to("nowhere")
    (tmp_path / "file").touch()
    for path in ("none", "none/deeper", "file/deeper", "link"):
        verdict = ask(f"file://{tmp_path}/{path}")
        assert verdict.cause == "missing-object"
        assert verdict.seen == f"{tmp_path}/{path} does not exist"


def test_percent_encoded_paths(tmp_path: Path, ask: Ask) -> None:
    """A path in a target can contain `#`, spaces and other special characters if they are
    percent-encoded."""
    (tmp_path / "a#b c,d)ü%").touch()
    assert ask(f"file://{tmp_path}/a%23b%20c,d)%C3%BC%25").ready


def test_absent_is_ready_once_the_path_is_gone(tmp_path: Path, ask: Ask) -> None:
    """With `absent`, the gate waits until a path, such as a lock file, no longer exists."""
    lock = tmp_path / "lock"
    lock.touch()
    verdict = ask(f"file://{lock}#absent")
    assert (verdict.cause, verdict.seen) == ("not-ready", f"{lock} still exists")
    lock.unlink()
    assert ask(f"file://{lock}#absent").seen == f"{lock} does not exist"


def test_min_size_needs_a_large_enough_file(tmp_path: Path, ask: Ask) -> None:
    """With `min-size`, the gate waits until the file is large enough.

    A folder has no size, so it is never ready.
    """
    (tmp_path / "file").write_bytes(b"x" * 1000)
    assert ask(f"file://{tmp_path}/file#min-size=1000").seen == (
        f"{tmp_path}/file exists, has 1000 bytes"
    )
    verdict = ask(f"file://{tmp_path}/file#min-size=1K")
    assert verdict.ready
    verdict = ask(f"file://{tmp_path}/file#min-size=1Ki")
    assert verdict.cause == "not-ready"
    assert verdict.seen == f"{tmp_path}/file has 1000 of 1024 bytes"
    assert ask(f"file://{tmp_path}#min-size=1").seen == f"{tmp_path} is not a regular file"


def test_max_age_needs_a_recent_change(tmp_path: Path, ask: Ask, now: float) -> None:
    """With `max-age`, the file must have changed recently.

    If the time of the change is in the future, it counts as now.
    """
    heartbeat = tmp_path / "heartbeat"
    heartbeat.touch()
    for age, ready in ((0, True), (50, True), (70, False), (-3600, True)):
        os.utime(heartbeat, (now - age, now - age))
        assert ask(f"file://{heartbeat}#max-age=1m").ready is ready
    os.utime(heartbeat, (now - 5400, now - 5400))
    verdict = ask(f"file://{heartbeat}#max-age=1m")
    assert verdict.cause == "not-ready"
    assert verdict.seen == f"{heartbeat} was last changed 1 h 30 min ago, but #max-age= is 1 min"


def test_contains_needs_each_text_in_the_first_mebibyte(tmp_path: Path, ask: Ask) -> None:
    """Each text in `contains` must be in the first MiB of the file.

    The gate reads the file in pieces. It also finds a text that begins in one piece and ends in the
    next.
    """
    file = tmp_path / "file"
    file.write_bytes(b"x" * 65_530 + "schlüssel".encode() + b"x" * MAX_SEARCH_BYTES + b"late")
    assert ask(f"file://{file}#contains=schlüssel#contains=x").seen == (
        f"{file} exists, contains 'schlüssel', contains 'x'"
    )
    verdict = ask(f"file://{file}#contains=x#contains=late")
    assert verdict.cause == "unexpected-body"
    assert verdict.seen == f"the first 1 MiB of {file} does not contain 'late'"
    file.write_bytes(b"x" * (MAX_SEARCH_BYTES - 4) + b"edge")
    assert ask(f"file://{file}#contains=edge").ready
    file.write_bytes(b"x" * (MAX_SEARCH_BYTES - 3) + b"edge")
    assert ask(f"file://{file}#contains=edge").cause == "unexpected-body"


def test_contains_reads_files_in_proc(ask: Ask) -> None:
    """`contains` works for files in /proc, although the kernel reports their size as 0."""
    assert ask("file:///proc/self/status#contains=Threads:").ready
    assert ask("file:///proc/self/status#min-size=1").cause == "not-ready"


def test_contains_never_waits_for_a_pipe(tmp_path: Path, ask: Ask) -> None:
    """`contains` never reads from a pipe. If nobody writes to the pipe, reading would block."""
    os.mkfifo(tmp_path / "pipe")
    verdict = ask(f"file://{tmp_path}/pipe#contains=x")
    assert verdict.cause == "not-ready"
    assert verdict.seen == f"{tmp_path}/pipe is not a regular file"


def test_json_needs_each_value(tmp_path: Path, ask: Ask) -> None:
    """With `json`, the gate waits until the file meets every rule."""
    file = tmp_path / "state.json"
    target = f"file://{file}#json=count:>0#json=data.version"
    for content, seen in (
        ('{"count": 0}', f"in {file}, count is 0, expected > 0"),
        ('{"count": "-3"}', f"in {file}, count is -3, expected > 0"),
        ('{"count": 3}', f"the JSON in {file} has no data.version"),
    ):
        file.write_text(content)
        verdict = ask(target)
        assert (verdict.cause, verdict.seen, verdict.inconclusive) == (
            "unexpected-body",
            seen,
            False,
        )
    file.write_text('{"count": 3, "data": {"version": 1}}\n')
    assert ask(target).ready


def test_json_shows_a_text_that_is_not_a_number(tmp_path: Path, ask: Ask) -> None:
    """The message calls the value a text, and escapes it."""
    file = tmp_path / "state.json"
    for text, shown in (("99.5", "99.5"), ("\\u001b[2J", "\\x1b[2J")):
        file.write_text(f'{{"count": "{text}"}}')
        seen = ask(f"file://{file}#json=count:>0").seen
        assert seen == f'in {file}, count is the text "{shown}", expected > 0'


def test_json_in_a_half_written_file_proves_nothing(tmp_path: Path, ask: Ask) -> None:
    """A file is neither ready nor gone until its JSON is complete."""
    file = tmp_path / "state.json"
    whole = '{"count": 12, "name": "schlüssel"}'.encode()
    for content in (*(whole[:end] for end in range(len(whole))), whole * 2, b"[" * 5000):
        file.write_bytes(content)
        verdict = ask(f"file://{file}#json=count:>0")
        assert (verdict.cause, verdict.inconclusive) == ("unexpected-body", True)
        assert verdict.seen == f"{file} is not JSON, or is not complete yet"


def test_json_reads_only_short_regular_files(tmp_path: Path, ask: Ask) -> None:
    """`json` reads neither a pipe nor more than 64 KiB, even if the start of the file is valid."""
    file = tmp_path / "state.json"
    file.write_bytes(b'{"a": 1}'.ljust(MAX_JSON_BYTES))
    assert ask(f"file://{file}#json=a").ready
    for size in (MAX_JSON_BYTES + 1, 1 << 36):
        os.truncate(file, size)
        verdict = ask(f"file://{file}#json=a")
        assert (verdict.seen, verdict.inconclusive) == (f"{file} is longer than 64 KiB", True)
    file.unlink()
    os.mkfifo(file)
    assert ask(f"file://{file}#json=a").seen == f"{file} is not a regular file"


def test_json_does_not_show_the_value_that_it_waits_for(tmp_path: Path, ask: Ask) -> None:
    """People wait for a password in a file. It must not appear in the log."""
    file = tmp_path / "login.json"
    file.write_text('{"password": "secret99"}')
    assert ask(f"file://{file}#json=password:!").seen == f"{file} exists, password is not empty"
    for rule in ("password", "user"):
        assert "secret99" not in ask(f"file://{file}#json={rule}").seen


def test_json_with_an_empty_text(tmp_path: Path, ask: Ask) -> None:
    """The message calls an empty text "empty", instead of leaving a gap in the sentence."""
    file = tmp_path / "state.json"
    file.write_text('{"v": ""}')
    assert ask(f"file://{file}#json=v:!").seen == f"in {file}, v is empty, expected not empty"
    assert ask(f"file://{file}#json=v:2").seen == f"in {file}, v is empty, expected 2"


@pytest.mark.system
def test_an_unreadable_path_is_local(tmp_path: Path, ask: Ask) -> None:
    """The cause is `local` if a path is too long, links form a loop, or the user may not read the
    file."""
    (tmp_path / "loop").symlink_to("loop")
    assert ask(f"file:///{'x' * 300}").cause == "local"
    assert ask(f"file://{tmp_path}/loop").cause == "local"
    assert ask(f"file://{tmp_path}/loop#absent").cause == "local"
    need_root("another user")
    tmp_path.chmod(0o755)
    for parent in tmp_path.parents[:2]:
        parent.chmod(0o755)
    secret = tmp_path / "secret"
    secret.write_text("x")
    secret.chmod(0o600)
    os.seteuid(65534)
    try:
        verdict = ask(f"file://{secret}#contains=x")
    finally:
        os.seteuid(0)
    assert verdict.cause == "local"
    assert verdict.seen == f"cannot read {secret}: Permission denied"
    assert verdict.hint


def test_contains_closes_the_file(tmp_path: Path, ask: Ask) -> None:
    """`contains` closes the file, whether it finds the text or not."""
    (tmp_path / "file").write_text("abc")
    before = os.listdir("/proc/self/fd")
    for text in ("abc", "xyz"):
        ask(f"file://{tmp_path}/file#contains={text}")
    assert len(os.listdir("/proc/self/fd")) == len(before)


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("file://etc/x", "not absolute"),
        ("file:///x#absent#min-size=1", "#absent cannot be combined with #min-size="),
        ("file:///x#absent#contains=1", "#absent cannot be combined with #contains="),
        ("file:///x#absent#max-age=1s", "#absent cannot be combined with #max-age="),
        ("file:///x#absent#json=a", "#absent cannot be combined with #json="),
        ("file:///x#json=a:>b", "> needs a number"),
        ("file:///x#min-size=many", "is not a size"),
        ("file:///x#max-age=0", "greater than zero"),
        ("file:///x#contains=", "empty"),
    ],
)
def test_invalid_options_are_errors(text: str, error: str) -> None:
    """The gate reports invalid options before it looks at the file."""
    with pytest.raises(UsageError) as caught:
        reading.parse(text)
    assert reports(caught.value, error)


def test_a_text_after_the_limit_is_not_gone(tmp_path: Path, ask: Ask) -> None:
    """If the probe has not read all of a file or a response, it does not know that a text is
    missing."""
    content = b"x" * MAX_SEARCH_BYTES + b"running"
    (tmp_path / "long").write_bytes(content)
    head = f"HTTP/1.1 200 OK\r\nContent-Length: {len(content)}\r\n\r\n".encode()
    with Server(say(head + content)) as server:
        for place in (f"file://{tmp_path}/long", f"http://{server.address}/"):
            verdict = ask(f"{place}#contains=running")
            assert (verdict.cause, verdict.inconclusive) == ("unexpected-body", True)


@pytest.mark.parametrize(("encoding", "is_unknown"), [("utf-16", True), ("utf-8", False)])
def test_a_file_with_null_bytes_proves_nothing(
    encoding: str, is_unknown: bool, tmp_path: Path, ask: Ask
) -> None:
    """The text may be there in UTF-16, so `not(...)` must not count it as gone."""
    (tmp_path / "file").write_text("LOCK" if is_unknown else "free", encoding)
    verdict = ask(f"file://{tmp_path}/file#contains=LOCK")
    assert verdict.cause == "unexpected-body"
    assert verdict.inconclusive == is_unknown


def test_writable_leaves_no_trace(tmp_path: Path, ask: Ask) -> None:
    """`writable` neither creates a path, nor changes a file, nor leaves a file in a folder."""
    file = tmp_path / "file"
    assert ask(f"file://{file}#writable").cause == "missing-object"
    file.write_text("data")
    before = file.stat()
    assert ask(f"file://{file}#writable").ready
    assert ask(f"file://{tmp_path}#writable").ready
    assert file.stat() == before
    assert list(tmp_path.iterdir()) == [file]


@pytest.mark.parametrize(
    "target",
    ["file:///a#writable#absent", "file:///a#writable#max-age=1m", "not(file:///a#writable)"],
)
def test_writable_in_a_contradiction(target: str) -> None:
    """A target that could prove nothing is an error."""
    with pytest.raises(UsageError, match="#writable"):
        reading.parse(target)


@pytest.mark.system
@pytest.mark.parametrize(("name", "mode"), [("", 0o755), ("", 0o766), ("file", 0o644)])
def test_writable_shows_the_owner_and_the_mode(name: str, mode: int, ask: Ask) -> None:
    """Another user waits until the mode allows writing. A folder must also be searchable."""
    need_root("another user")
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o755)
        path = Path(folder, name)
        path.touch()
        verdicts = []
        for permissions in (mode, 0o777):
            path.chmod(permissions)
            os.seteuid(65534)
            try:
                verdicts.append(ask(f"file://{path}#writable"))
            finally:
                os.seteuid(0)
    refused, permitted = verdicts
    assert refused.cause == "local"
    assert f"user 65534:0 cannot write to {path} (owner 0:0, mode 0{mode:o})" in refused.seen
    assert "chown" in refused.hint
    assert permitted.ready


@pytest.mark.system
@pytest.mark.parametrize(
    ("damage", "name", "reason"),
    [
        ('mount -o remount,ro "$0"', "", "Read-only file system"),
        ('mount -o remount,ro "$0"', "file", "Read-only file system"),
        ('cat /dev/zero >"$0/file" 2>&-', "", "No space left on device"),
    ],
)
def test_writable_on_a_damaged_volume(tmp_path: Path, damage: str, name: str, reason: str) -> None:
    """Even root waits for a volume that is read-only or full."""
    need_root("a mount")
    script = f'mount -t tmpfs -o size=64k none "$0" || exit; : >"$0/file"; {damage}; exec "$@"'
    command = ["unshare", "--mount", "sh", "-c", script, str(tmp_path), *GATE]
    done = run(f"file://{tmp_path}/{name}#writable", "--timeout=2s", command=command)
    assert done.status == 124
    assert reason in done.stderr
