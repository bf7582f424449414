"""In CI, the gate gives up after five minutes, unless it may be running in production."""

import os
from pathlib import Path

import pytest

from service_precheck.cli import gate
from service_precheck.engine.state import ExitStatus, Outcome


@pytest.fixture
def settings_for(monkeypatch, tmp_path):
    """Return a function that runs a gate whose time is up at once, and returns its settings."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(os, "environ", {})
    Path("wait-for").write_text("db:80")
    Path("ci.env").write_text("CI=true")

    def run(*arguments, **environment):
        found = []

        def timed_out(self):
            found.append(self.settings)
            return Outcome(ExitStatus.TIMED_OUT, 0.0, ())

        monkeypatch.setattr(gate.Gate, "run", timed_out)
        assert gate.run(list(arguments), environment) == 124
        return found[0]

    return run


@pytest.mark.parametrize("value", ["true", "True", "1"])
def test_the_default(value, settings_for, capfd):
    """The log says where the timeout comes from."""
    assert settings_for("db:80", "--", "true", CI=value).timeout == 300
    assert "because the variable CI is true" in capfd.readouterr().err


@pytest.mark.parametrize(
    ("arguments", "environment", "timeout"),
    [
        (["db:80"], {"CI": "false"}, None),
        (["db:80", "--timeout=1h"], {}, 3600),
        (["db:80"], {"PRECHECK_TIMEOUT": "1h"}, 3600),
        (["db:80", "api:80#timeout=1h"], {}, None),
        (["any(db:80#timeout=1h, api:80)"], {}, None),
        (["auto#timeout=1h"], {"REDIS_HOST": "cache"}, None),
        (["--annotations=."], {}, None),
    ],
)
def test_the_exceptions(arguments, environment, timeout, settings_for, capfd):
    """Any written timeout, and the annotation, turn the default off."""
    assert settings_for(*arguments, **{"CI": "true"} | environment).timeout == timeout
    assert "CI" not in capfd.readouterr().err


def test_only_the_real_variable(settings_for):
    """A developer's `.env` may have it."""
    assert settings_for("db:80", "--env-file=ci.env").timeout is None


def test_process_1(settings_for, monkeypatch):
    """Many images keep the variable from their build."""
    monkeypatch.setattr(os, "getpid", lambda: 1)
    assert settings_for("db:80", CI="true").timeout is None


def test_an_annotated_job_is_in_a_pod(settings_for):
    """It exits after a lasting refusal, although the kubelet does not restart it."""
    settings = settings_for("--annotations=.")
    assert settings.is_in_pod
    assert not settings.is_restarted
    assert not settings_for("db:80").is_in_pod
