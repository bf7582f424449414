"""Run the steps of our GitHub Action as a runner does, but without one.

This knows only the few expressions that `action.yml` uses, and fails on any other.
"""

import os
import re
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from harness.process import need

ROOT = Path(__file__).parents[1]
ACTION: dict[str, Any] = yaml.safe_load((ROOT / "action.yml").read_text())
INSTALL = "Install service-precheck"


class Runner:
    """One job, whose `RUNNER_TEMP` is `folder`."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._installed: set[str] = set()

    def run(
        self, inputs: Mapping[str, str], workspace: Path, env: Mapping[str, str] | None = None
    ) -> tuple[int, str]:
        """Return the exit status and the log. To save time, install each variant only once."""
        assert inputs.keys() <= ACTION["inputs"].keys()
        context = {
            f"inputs.{name}": inputs.get(name, declared.get("default", ""))
            for name, declared in ACTION["inputs"].items()
        }
        log = ""
        for step in ACTION["runs"]["steps"]:
            if "uses" in step:
                assert step["uses"].startswith("actions/setup-python@")
                context[f"steps.{step['id']}.outputs.python-path"] = sys.executable
                continue
            if "if" in step and not _evaluate(step["if"], context):
                continue
            variables = {
                name: str(_evaluate(value.removeprefix("${{").removesuffix("}}"), context))
                for name, value in step.get("env", {}).items()
            }
            if step["name"] == INSTALL and variables["VARIANT"] in self._installed:
                continue
            variables |= {"RUNNER_TEMP": str(self._folder), "GITHUB_ACTION_PATH": str(ROOT)}
            variables["GITHUB_ACTIONS"] = "true"
            options = "--noprofile", "--norc", "-eo", "pipefail"
            done = subprocess.run(
                [need(step["shell"], "bash"), *options, "-c", step["run"]],
                cwd=workspace,
                env={**os.environ, **(env or {}), **variables},
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
            )
            log += done.stdout
            if done.returncode:
                return done.returncode, log
            if step["name"] == INSTALL:
                self._installed.add(variables["VARIANT"])
        return 0, log


def _evaluate(expression: str, context: Mapping[str, str]) -> object:
    """Return the value of an expression. `&&` and `||` work like Python's `and` and `or`."""
    code = expression.replace("&&", "and").replace("||", "or")
    code = re.sub(r"\b(?:inputs|steps)\.[\w.-]+", lambda name: f"context[{name[0]!r}]", code)
    return eval(code, {"context": context})
