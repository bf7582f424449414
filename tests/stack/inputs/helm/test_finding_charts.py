"""Charts come from folders, kustomizations, dependencies and `--charts`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from service_precheck.cli import lint
from service_precheck.core.errors import UsageError
from service_precheck.stack.inputs.repository import read_stacks
from service_precheck.stack.inputs.skipped_inputs import SkipReason
from tests.stack.builders import service
from tests.stack.inputs.helm.charts import (
    SERVICE,
    SOURCES,
    archive,
    chart,
    chart_spec,
    echo,
    echoes,
    helm_release,
)
from tests.stack.inputs.trees import manifest, read, services, write

pytestmark = pytest.mark.system
URL = "https://charts.invalid"


def test_charts_by_name() -> None:
    """Each kind of source gets its version, or the closest one with a note."""
    template = echo(".Chart.Version")
    write(chart("../charts/app", template, version="3.0.0") | chart("../charts/app-ui"))
    write(chart("../charts/app-1.2.0", template, name="app", version="1.2.0"))
    Path("../charts/app-2.0.0.tgz").write_bytes(archive(chart("app", template, version="2.0.0")))
    oci = {"url": "oci://registry.invalid/charts/app", "ref": {"tag": "2.0.0"}}
    objects = [
        manifest("OCIRepository", "a", SOURCES, spec=oci),
        manifest("HelmChart", "b", SOURCES) | chart_spec("app", "HelmRepository", version="<2"),
        helm_release("tag", chartRef={"kind": "OCIRepository", "name": "a"}),
        helm_release("range", chartRef={"kind": "HelmChart", "name": "b"}),
        helm_release("no-source", chartRef={"kind": "OCIRepository", "name": "app"}),
        helm_release("other", chart=chart_spec("app", "HelmRepository", version="1.0.0")),
    ]
    write({"all.yaml": objects})
    inputs = read_stacks(["."], charts="../charts")
    versions = {"tag": "2.0.0", "range": "1.2.0", "no-source": "3.0.0", "other": "1.2.0"}
    assert echoes(inputs) == versions
    assert inputs.unseen == {SkipReason.OTHER_VERSION: ["app 1.2.0 instead of 1.0.0"]}


def test_a_chart_that_is_not_read(capsys: pytest.CaptureFixture[str]) -> None:
    """This is not an error. The note names the chart, and the options that help."""
    source = manifest("HelmRepository", "flux-system", SOURCES, spec={"url": URL})
    release = helm_release("shop", chart=chart_spec("app", "HelmRepository", version="1.x"))
    write({"all.yaml": [source, release]})
    assert lint.run(["."], {}) == 0
    assert (
        "skipped 1 Helm chart; add --download or --charts DIR:\n  app 1.x\n"
        in capsys.readouterr().err
    )
    with pytest.raises(UsageError, match="cannot read the folder"):
        lint.run([".", "--charts", "all.yaml"], {})


def test_an_umbrella_chart() -> None:
    """Aliases, conditions and the lock apply. Only an enabled dependency counts as not read."""
    dependencies = [
        {"name": "near", "version": "1.x", "repository": "file://../near"},
        {"name": "packed", "version": "1.x", "repository": URL},
        {"name": "far", "version": "2.x", "repository": URL, "alias": "renamed"},
        {"name": "absent", "version": "1.x", "repository": URL},
        {"name": "unused", "version": "1.x", "repository": URL, "condition": "unused.enabled"},
    ]
    write(chart("app", dependencies=dependencies) | chart("app/charts/inner") | chart("near"))
    write(chart("../charts/far") | {"app/values.yaml": "unused: {enabled: false}"})
    write({"app/Chart.lock": {"dependencies": [{"name": "absent", "version": "1.4.0"}]}})
    Path("app/charts/packed-1.0.0.tgz").write_bytes(archive(chart("packed")))
    inputs = read_stacks(["."], charts="../charts")
    names = ["app-app", "app-inner", "app-near", "app-packed", "app-renamed"]
    assert services(inputs) == {"app": names}
    assert inputs.unseen[SkipReason.CHART] == ["absent 1.4.0"]


def test_a_broken_chart_that_nothing_applies(capsys: pytest.CaptureFixture[str]) -> None:
    """It is an error only if the user names it. A library is not broken."""
    write(chart("app", "{{ end }}") | chart("common", type="library") | {"a.yaml": service("a")})
    write(chart("flawed", SERVICE + "spec: {ports: none}"))
    assert lint.run(["."], {}) == 0
    assert "warning: cannot render 1 chart" in capsys.readouterr().err
    assert lint.run(["app"], {}) == 2


def test_helmignore() -> None:
    """Ignored files are not templates."""
    ignored = ("a.bak", "old/a.yaml", "draft.yaml", ".swap")
    write({f"app/templates/{name}": "{{ end }}" for name in ignored})
    write({"app/.helmignore": "*.bak\nold/\n/templates/d*\n/t*.yaml\nmain.yaml/"})
    assert services(read(chart("app"))) == {"app": ["app-app"]}


def test_the_folder_of_charts_in_the_repository() -> None:
    """Its charts are not stacks of their own."""
    write(chart("vendor/app") | {"a.yaml": service("a")})
    assert services(read_stacks(["."], charts="vendor")) == {"a.yaml": ["a"]}


def test_a_named_chart_joins_other_paths() -> None:
    """A chart often needs a database from a plain manifest."""
    write(chart("app") | {"db.yaml": service("db")})
    assert list(services(read_stacks(["app", "db.yaml"])).values()) == [["app-app", "db"]]


def test_charts_in_a_kustomization() -> None:
    """An overlay changes the objects of a base's charts, which get the values in their order."""
    entry = {"name": "app", "valuesFile": "values.yaml", "valuesInline": {"a": 2, "b": 2}}
    entries = [
        entry | {"releaseName": "one", "additionalValuesFiles": ["more.yaml"]},
        entry | {"releaseName": "two", "valuesMerge": "merge"},
    ]
    files = {
        "base/": {"helmCharts": entries, "helmGlobals": {"chartHome": "../home"}},
        "base/values.yaml": "{a: 1, c: 1}",
        "base/more.yaml": "b: 3",
        "prod/": {"resources": ["../base"], "namePrefix": "x-"},
    }
    inputs = read(chart("home/app", echo()) | files)
    assert echoes(inputs) == {"x-one": {"a": 2, "b": 3, "c": 1}, "x-two": {"a": 1, "b": 2, "c": 1}}
    assert not inputs.unseen


def test_a_patch_for_a_test() -> None:
    """It finds no object only because we skip a chart's tests."""
    patch = json.dumps(manifest("Pod", "test") | {"$patch": "delete"})
    fields = {"helmCharts": [{"name": "app", "releaseName": "a"}], "patches": [{"patch": patch}]}
    assert services(read(chart("charts/app") | {"./": fields})) == {".": ["a-app"]}


def test_a_patch_for_a_chart_that_is_not_read() -> None:
    """The rest of the kustomization still builds."""
    fields = {
        "resources": ["a.yaml"],
        "helmCharts": [{"name": "app", "repo": URL}],
        "patches": [{"patch": json.dumps(service("app"))}],
    }
    inputs = read({"./": fields, "a.yaml": service("a")})
    assert (services(inputs), inputs.broken) == ({".": ["a"]}, [])
