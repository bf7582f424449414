"""A missing extra gives the command that installs it. See also `test_bare_install.py`."""

import re
import sys
import tomllib
from importlib.metadata import packages_distributions
from pathlib import Path

import pytest

from harness.command_line import understand
from harness.guides import ROOT
from service_precheck.cli import dispatch
from service_precheck.core.errors import NotReady, UsageError
from service_precheck.kubernetes.locate import locate
from service_precheck.net.attempt import Attempt, Shared
from service_precheck.reading import parse_all
from service_precheck.system import extras


@pytest.fixture
def no_extras(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Pretend that no extra is installed, and that there is no kubeconfig file."""
    monkeypatch.setattr(extras, "find_spec", lambda _: None)
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "kubeconfig"))


@pytest.mark.usefixtures("no_extras")
@pytest.mark.parametrize(
    ("plain", "option", "extra"),
    [
        ("nats://db", "#creds-file=/creds", "crypto"),
        ("postgresql://app:secret@db/shop", "#channel-binding", "crypto"),
        ("postgresql://app:secret@db/shop", "?channel_binding=require", "crypto"),
        ("kube://service/db", "#kubeconfig=/config", "cli"),
    ],
)
def test_targets(plain: str, option: str, extra: str) -> None:
    """Only a target with the option needs the extra, and only if the gate will probe it."""
    parse_all([(plain, "")], {})
    understand([plain + option], {})
    with pytest.raises(UsageError) as raised:
        parse_all([(plain + option, "")], {})
    assert f"pip install 'service-precheck[{extra}]'" in str(raised.value)


@pytest.mark.usefixtures("no_extras")
def test_default_kubeconfig(tmp_path: Path) -> None:
    """kubectl's default file needs the extra, too, even if it appears while the gate waits."""
    (tmp_path / "kubeconfig").touch()
    with pytest.raises(UsageError, match=r"service-precheck\[cli\]"):
        parse_all([("kube://service/db", "")], {})
    with pytest.raises(NotReady) as raised:
        locate(Attempt(0.0, Shared()))
    assert "service-precheck[cli]" in raised.value.verdict.hint


@pytest.mark.usefixtures("no_extras")
@pytest.mark.parametrize(
    "arguments", [["lint", "."], ["help", "why"], ["rbac", "kube://a.b.example/c#kubeconfig=/a"]]
)
def test_subcommands(arguments: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    """A subcommand that needs the extra `cli` exits with 2."""
    assert dispatch.run(arguments, {}) == 2
    assert "pip install 'service-precheck[cli]'" in capsys.readouterr().err


@pytest.mark.usefixtures("no_extras")
def test_the_command_of_another_tool() -> None:
    """The gate cannot translate the command, but it does not take the words for hosts either."""
    with pytest.raises(UsageError, match=r"dns://job.*service-precheck\[cli\]"):
        understand(["job", "migrate"], {})
    for arguments in (["job"], ["dns://job", "migrate"]):
        assert len(understand(arguments, {}).root.members) == len(arguments)


@pytest.mark.parametrize(
    ("file", "has_pip", "command"),
    [
        ("pipx_metadata.json", True, "pipx runpip tool install 'service-precheck[cli]'"),
        ("pyvenv.cfg", True, "tool/bin/python -m pip install 'service-precheck[cli]'"),
        ("pyvenv.cfg", False, "uv pip install 'service-precheck[cli]' --python tool"),
        ("unknown", False, "pip install 'service-precheck[cli]'"),
    ],
)
def test_the_command_fits_the_environment(
    file: str, has_pip: bool, command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The command installs into the running environment, even if that is not activated."""
    monkeypatch.chdir(tmp_path)
    Path("tool").mkdir()
    Path("tool", file).write_text("home = /usr/bin\nuv = 0.13.9\n")
    monkeypatch.setattr(sys, "prefix", "tool")
    monkeypatch.setattr(sys, "executable", "tool/bin/python")
    monkeypatch.setattr(extras, "find_spec", lambda module: has_pip and module == "pip")
    missing = extras.missing_cli()
    assert missing
    assert missing.remedy == f"run `{command}`"


def test_the_check_covers_the_extra_cli() -> None:
    """We look for each package of the extra `cli`, except for `rich`, which has a fallback."""
    declared = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    cli, crypto = (declared["optional-dependencies"][name] for name in ("cli", "crypto"))
    assert set(crypto) <= set(cli)
    owners = packages_distributions()
    checked = {re.sub("_", "-", owners[module][0]) for module in extras._CLI_MODULES}
    assert checked | {"rich"} == {requirement.split()[0] for requirement in cli}
