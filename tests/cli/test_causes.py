"""`precheck help CAUSE`: what each cause means and what to do about it."""

import re
from pathlib import Path

import pytest

from harness.process import call, run
from service_precheck.core import remedies
from service_precheck.core.causes import Cause
from service_precheck.core.runtime import Runtime
from service_precheck.system import environment


def test_all_causes_are_listed() -> None:
    """The list has the same order as the code, and fits a terminal."""
    done = call("help", "causes")
    assert done.status == 0
    lines = done.stdout.splitlines()
    assert tuple(line.split()[0] for line in lines if line[0] != " ") == tuple(Cause)
    assert all(len(line) <= 80 for line in lines)


@pytest.mark.parametrize("runtime", Runtime)
def test_each_cause_has_a_page(runtime: Runtime) -> None:
    """The text about each cause fits a terminal of 78 columns, and contains no Markdown."""
    for name in Cause:
        text = remedies.text(name, runtime)
        assert text.startswith(f"{name}\n\n")
        assert "\n\nWhat to do: " in text
        assert "`" not in text
        assert all(len(line) <= 78 for line in text.splitlines())


def test_several_as_copied_from_a_log() -> None:
    """You can copy causes from a log, with their brackets, or write them in capitals."""
    done = call("help", "[refused],", "TLS-NAME", "--in=pod")
    assert done.status == 0
    pages = [remedies.text(name, Runtime.POD) for name in ("refused", "tls-name")]
    assert done.stdout == "\n".join(pages)


@pytest.mark.parametrize("runtime", Runtime)
def test_the_command_prints_all_advice(runtime: Runtime) -> None:
    """No subcommand or scheme hides the page of a cause, and `--in` leads to each remedy."""
    text = " ".join(call("help", *Cause, f"--in={runtime}").stdout.split())
    for advice in remedies.ADVICE.values():
        for part in (advice.meaning, advice.anywhere, advice.by_runtime.get(runtime, "")):
            assert part.replace("`", "") in text


@pytest.mark.parametrize("runtime", Runtime)
def test_no_word_is_split(runtime: Runtime) -> None:
    """An option such as `#password-file=` stays on one line, so that you can copy it."""
    for name, advice in remedies.ADVICE.items():
        words = f"{advice.meaning} {advice.remedy(runtime)}".replace("`", "").split()
        assert set(words) <= set(remedies.text(name, runtime).split())


@pytest.mark.parametrize("runtime", Runtime)
def test_remedies_fit_the_runtime(runtime: Runtime) -> None:
    """Only a pod gets advice about Kubernetes, and it gets none about Docker."""
    foreign = r"kubectl|CoreDNS|NetworkPolic|\bpods?\b|Service|Secret|Job|helm"
    if runtime is Runtime.POD:
        foreign = "[Dd]ocker"
    only_in_clusters = {Cause.AMBIGUOUS_NAME, Cause.MESH}
    for cause in set(Cause) - only_in_clusters:
        assert not re.findall(foreign, remedies.text(cause, runtime)), cause


def test_runtime_is_detected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A pod is a pod, even if Docker runs its containers."""
    marker = tmp_path / ".dockerenv"
    monkeypatch.setattr(environment, "CONTAINER_FILES", (str(marker),))
    assert environment.detect_runtime({}) is Runtime.MACHINE
    marker.touch()
    assert environment.detect_runtime({}) is Runtime.CONTAINER
    assert environment.detect_runtime({"KUBERNETES_SERVICE_HOST": "10.96.0.1"}) is Runtime.POD


@pytest.mark.slow
def test_a_pod_s_log_leads_to_the_remedy_for_pods() -> None:
    """The command in the log gives the right remedy on a laptop, too."""
    log = run("127.0.0.2:1", "--timeout=1s", env={"KUBERNETES_SERVICE_HOST": "127.0.0.1"}).stderr
    words = log.partition("What to do: precheck ")[2].split()
    assert "targetPort" in call(*words).stdout
    here = call("help", "refused").stdout
    assert "targetPort" not in here
    assert "--in pod" in here
