"""Find the release and the cluster that a command line of Helm names."""

import re
import subprocess
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import PurePath

from service_precheck.core.errors import invalid
from service_precheck.kubernetes.kinds import DNS_SUBDOMAIN, is_namespace

_PROGRAM = re.compile(r"helm[-_]?v?[\d.]*(\.exe)?")
# A line of Helm's help for an option that needs a value. `--wait[=watcher]` does not.
_OPTION_WITH_VALUE = re.compile(r"(?m)^ +(?:(-\w), )?(--[\w-]+) \w+(?:  |$)")
# The variables in place of Helm's options.
_VARIABLES = {
    "--namespace": "HELM_NAMESPACE",
    "--kube-context": "HELM_KUBECONTEXT",
    "--kube-apiserver": "HELM_KUBEAPISERVER",
    "--kube-token": "HELM_KUBETOKEN",
}
_EXAMPLE = "write precheck rollout -- helm upgrade --install NAME CHART"


@dataclass(frozen=True)
class Command:
    """A command that installs or upgrades a release.

    options: the last value of each option, by its long name. A flag has the value "true".
    """

    words: Sequence[str] = field(repr=False)
    release: str
    options: Mapping[str, str] = field(repr=False)

    @property
    def changes_nothing(self) -> bool:
        """True for a dry run, and for the help."""
        is_dry = self.options.get("--dry-run", "none") not in ("none", "false")
        return is_dry or not self.options.keys().isdisjoint(("--help", "-h"))

    @property
    def runs_hooks(self) -> bool:
        """False with `--no-hooks`."""
        return self.options.get("--no-hooks", "false") == "false"

    @property
    def cluster_options(self) -> list[str]:
        """The options that take a query to the same cluster and namespace."""
        own = (name for name in self.options if name.startswith(("--kube", "--namespace")))
        return [f"{name}={self.options[name]}" for name in own]


def read_command(words: Sequence[str], environment: Mapping[str, str]) -> Command:
    """Read a command line. This runs Helm's help. Raises UsageError."""
    if not _PROGRAM.fullmatch(PurePath(words[0]).name):
        advice = "run it first, and then follow its manifests: precheck rollout -f app.yaml"
        raise invalid("the command after -- is not Helm", advice)
    operands, given = _split(words[1:], _options_with_values(words[0]))
    defaults = {name: environment.get(variable, "") for name, variable in _VARIABLES.items()}
    options = {name: value for name, value in (defaults | given).items() if value}
    subcommand, release, chart, *_ = (*operands, "", "", "")
    if subcommand not in ("upgrade", "install"):
        advice = "run it first, and then: helm get manifest NAME | precheck rollout -f -"
        raise invalid("this command follows only helm upgrade and helm install", advice)
    command = Command(words, release, options)
    if command.changes_nothing:
        return command
    if not chart or not re.fullmatch(DNS_SUBDOMAIN, release):
        raise invalid("Helm's arguments lack the name of the release, or the chart", _EXAMPLE)
    if not is_namespace(options.get("--namespace", "default")):
        raise invalid("Helm's namespace is not valid", "use lower-case letters, digits and -")
    for name in ("--kube-apiserver", "--kube-token"):
        if name in options:
            problem = f"kubectl cannot share Helm's {name} or {_VARIABLES[name]}"
            raise invalid(problem, "put the server and the token into a kubeconfig")
    return command


def _options_with_values(program: str) -> dict[str, str]:
    """Return the long name for each spelling. They differ between versions, so ask Helm."""
    try:
        words = [program, "upgrade", "--help"]
        done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    except OSError as error:
        advice = "install it, and put it on the PATH"
        raise invalid(f"cannot run Helm: {error.strerror}", advice) from None
    found = _OPTION_WITH_VALUE.findall(done.stdout.decode(errors="replace"))
    # Only `helm install` has the last one.
    spellings = (*found, ("", "--name-template"))
    return {name: long for short, long in spellings for name in (short, long) if name}


def _split(words: Sequence[str], valued: Mapping[str, str]) -> tuple[list[str], dict[str, str]]:
    """Return the operands and the options, as the library pflag reads them."""
    operands: list[str] = []
    options = {}
    rest = iter(words)
    for word in rest:
        if word == "--":
            operands += rest
        elif word.startswith("--"):
            name, has_value, value = word.partition("=")
            if not has_value:
                value = next(rest, "") if name in valued else "true"
            options[name] = value
        elif word.startswith("-"):
            # In `-in shop` and `-nshop`, the first letter that needs a value ends the group.
            for end, letter in enumerate(word[1:], 2):
                if name := valued.get(f"-{letter}", ""):
                    options[name] = word[end:].removeprefix("=") or next(rest, "")
                    break
                options[f"-{letter}"] = "true"
        else:
            operands.append(word)
    return operands, options
