"""The example package that adds the scheme `smtp`. The tests install it with pip, and use it in the
gate, the CLI and the library."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from harness.fixtures import Enter
from harness.process import PIP, SOURCE, run
from harness.sockets import Server, say
from service_precheck.targets import schemes
from tests.cli.completing import choices

pytestmark = pytest.mark.slow

EXAMPLE = Path(__file__).parents[2] / "examples" / "custom-scheme"
PRECHECK = [str(Path(PIP[0]).with_name("precheck"))]
GREETING = b"220 mail.shop.example ESMTP\r\n"


@pytest.fixture(scope="module", autouse=True)
def not_built_in() -> None:
    """Fail at once if a built-in scheme hides the example's. These tests would then wait for a
    server."""
    assert "smtp" not in schemes.BUILT_IN, (
        "smtp:// is built in now, so examples/custom-scheme needs another scheme; "
        "see step 6 in contributing/protocols.md"
    )


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """Install the example package with pip, without a network.

    Return the variables with which Python finds it.
    """
    folder = tmp_path_factory.mktemp("installed")
    source = shutil.copytree(EXAMPLE, folder / "source")
    place = folder / "place"
    offline = ["--no-index", "--no-deps", "--no-build-isolation", "--disable-pip-version-check"]
    done = subprocess.run(
        [sys.executable, "-m", "pip", "install", *offline, "--target", place, source],
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return {"PYTHONPATH": f"{place}:{SOURCE}"}


def test_the_gate_uses_the_added_scheme(enter: Enter, installed: dict[str, str]) -> None:
    """The gate opens for `smtp://...` when the mail server sends its greeting."""
    server = enter(Server(say(GREETING)))
    target = f"smtp://{server.address}#domain=mail.shop.example"
    done = run(target, "--timeout", "30s", command=PIP, env=installed)
    assert done.status == 0, done.stderr
    assert "greets as mail.shop.example ESMTP" in done.stderr


def test_a_greeting_with_several_lines(enter: Enter, installed: dict[str, str]) -> None:
    """The domain is in the first line of a greeting.

    The server is ready only after the last line.
    """
    start = b"220-mail.shop.example ESMTP\r\n220-no spam\r\n"
    for greeting, status in ((start + b"220 please\r\n", 0), (start, 1)):
        server = enter(Server(say(greeting)))
        target = f"smtp://{server.address}#domain=mail.shop.example"
        done = run("check", target, command=PRECHECK, env=installed)
        assert done.status == status, done.stdout


def test_the_causes_of_the_added_scheme(enter: Enter, installed: dict[str, str]) -> None:
    """`precheck check` shows the causes that the package's probe reports."""
    busy = enter(Server(say(b"421 try later\r\n")))
    other = enter(Server(say(GREETING)))
    targets = (f"smtp://{busy.address}", f"smtp://{other.address}#domain=elsewhere")
    done = run("check", *targets, command=PRECHECK, env=installed)
    assert done.status == 1
    assert "greets with '421 try later', not 220 [not-ready]" in done.stdout
    assert "not as elsewhere [unexpected-body]" in done.stdout


def test_the_options_of_the_added_scheme(installed: dict[str, str], tmp_path: Path) -> None:
    """`precheck explain`, shell completion and messages about errors include the options that the
    package defines."""
    done = run("explain", "smtp://127.0.0.1", command=PRECHECK, env=installed)
    assert done.status == 0, done.stderr
    assert "ready proves    a mail server greets" in done.stdout
    assert "port 25" in done.stdout
    assert "smtp://" in choices("service-precheck ", tmp_path, **installed)
    assert "smtp://a#domain=" in choices("service-precheck smtp://a#", tmp_path, **installed)
    mistyped = run("smtp://127.0.0.1#domian=x", command=PIP, env=installed)
    assert mistyped.status == 2
    assert "did you mean #domain=TEXT?" in mistyped.stderr
    assert " smtp\n" in run("--help", command=PIP, env=installed).stdout


def broken_package(folder: Path, module: str) -> dict[str, str]:
    """Create a package that adds `smtp://`. Return the variables with which the gate finds it."""
    (folder / "broken.py").write_text(module)
    information = folder / "broken-1.dist-info"
    information.mkdir()
    (information / "METADATA").write_text("Metadata-Version: 2.1\nName: mail-check\nVersion: 1\n")
    (information / "entry_points.txt").write_text(
        "[service_precheck.schemes]\nsmtp = broken:SMTP\n"
    )
    return {"PYTHONPATH": f"{folder}:{SOURCE}"}


@pytest.mark.parametrize(
    ("module", "words"),
    [
        ("import no_such_driver", "ModuleNotFoundError: No module named 'no_such_driver'"),
        ("1 / 0", "ZeroDivisionError"),
        ("", "AttributeError"),
        ("SMTP = 'smtp'", "broken:SMTP is not a Scheme"),
        (
            (
                "from service_precheck.plugin import Scheme\n"
                "SMTP = Scheme('smtp', 'host', print, proves='', not_proves='', example='')"
            ),
            "there is no form 'host'; the forms are name, host:port, ",
        ),
    ],
)
def test_a_package_that_does_not_load(tmp_path: Path, module: str, words: str) -> None:
    """If the package does not load, the message says why, without a traceback.

    Completion still works for other schemes.
    """
    environment = broken_package(tmp_path, module)
    done = run("smtp://127.0.0.1", command=PIP, env=environment)
    assert done.status == 2, done.stderr
    assert f"the package that adds smtp:// does not load: {words}" in done.stderr
    assert ("install it with its dependencies" in done.stderr) == ("no_such_driver" in module)
    assert not choices("service-precheck smtp://a#", tmp_path, **environment)


@pytest.mark.parametrize(
    ("defect", "words"),
    [
        ("check=lambda target: {}[target.host]", "KeyError in {}/broken.py, line 4"),
        ("check=lambda target: None", "TypeError in targets/"),
        (
            "options=(Option('key', ValueKind('N', lambda text: int(text)), '', secret=True),)",
            "ValueError in {}/broken.py, line 4",
        ),
    ],
)
def test_a_package_that_fails_to_read_a_target(tmp_path: Path, defect: str, words: str) -> None:
    """If the package's code fails while the gate reads a target, the gate reports an error.

    It names the package and the place, but does not repeat the exception's text, which may contain
    a secret.
    """
    module = f"""from service_precheck.plugin import ValueKind, Option, Scheme
SMTP = Scheme(
    "smtp", "host:port", print, proves="", not_proves="", example="smtp://a", port=25,
    {defect}
)
"""
    target = f"smtp://127.0.0.1{'#key=s3cret' * ('key' in defect)}"
    done = run(
        "127.0.0.1:1", target, "127.0.0.1:x", command=PIP, env=broken_package(tmp_path, module)
    )
    assert done.status == 2, done.stderr
    assert "2 errors in the input" in done.stderr
    place = words.replace("{}", tmp_path.name)
    assert f"the package mail-check, which adds smtp://, has a defect: {place}" in done.stderr
    assert "report it to the authors of the package" in done.stderr
    assert "Traceback" not in done.stderr
    assert "s3cret" not in done.stderr


def package_with_probe(folder: Path, body: str) -> dict[str, str]:
    """Create a package whose probe consists of one statement, in line 4."""
    module = f"""import threading
from service_precheck.plugin import TEXT, Option, Scheme, blocked
def probe(target, attempt):
    {body}
SMTP = Scheme("smtp", "host:port", probe, proves="", not_proves="", example="smtp://a", port=25)
"""
    return broken_package(folder, module)


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ("raise blocked('no-worker', 'nobody')", "'no-worker' is not a valid Cause"),
        ("target[Option('queue', TEXT, '')]", "smtp:// declares no option #queue"),
    ],
)
def test_check_shows_the_defect_of_a_probe(tmp_path: Path, body: str, reason: str) -> None:
    """Authors try their probe with `precheck check`.

    It shows them the line in the probe, and the reason.
    """
    done = run(
        "check", "smtp://127.0.0.1", command=PRECHECK, env=package_with_probe(tmp_path, body)
    )
    assert done.status == 1
    assert f"in {tmp_path.name}/broken.py, line 4 [local]" in done.stdout
    assert reason in done.stderr


def test_a_probe_that_ignores_its_deadline(tmp_path: Path) -> None:
    """The hint points at the probe. Only for our own schemes is a file system the likely reason."""
    environment = package_with_probe(tmp_path, "threading.Event().wait()")
    done = run("check", "smtp://127.0.0.1#attempt-timeout=100ms", command=PRECHECK, env=environment)
    assert done.status == 1
    assert "the probe of smtp:// may ignore attempt.deadline" in done.stdout


def test_without_the_package_the_scheme_is_an_error() -> None:
    """Without the package, `smtp://` is an unknown scheme."""
    done = run("smtp://127.0.0.1", command=PIP)
    assert done.status == 2
    assert "there is no scheme 'smtp'" in done.stderr


def test_library_knows_the_added_scheme(enter: Enter, installed: dict[str, str]) -> None:
    """The library's `wait` also accepts the added scheme."""
    server = enter(Server(say(GREETING)))
    code = (
        f"import service_precheck as s; print(s.wait('smtp://{server.address}', timeout=30).ready)"
    )
    done = subprocess.run(
        [sys.executable, "-c", code], env=installed, capture_output=True, text=True, timeout=60
    )
    assert done.stdout.strip() == "True", done.stderr
