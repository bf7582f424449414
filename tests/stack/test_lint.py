"""`precheck lint` finds errors about waiting in manifests, and stays quiet about healthy ones."""

import json
import os
import shlex
import time
from pathlib import Path
from typing import IO

import pytest
import yaml

from harness.builders import Json, graph_of, headless, service, shell, three, with_pod, workload
from harness.command_line import understand
from harness.process import CLI, Finished, call, run
from service_precheck.cli import lint as subcommand
from service_precheck.core.errors import UsageError
from service_precheck.kubernetes import locate
from service_precheck.stack.inputs.manifests import read_stacks
from service_precheck.stack.lint.findings import Finding
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.start.startup import Startup

STACKS = Path(__file__).parent / "stacks"
EXAMPLES = Path(__file__).parents[2] / "examples" / "kubernetes"


def lint(*words: str, stdin: IO[str] | None = None) -> Finished:
    if stdin:
        return run("lint", *words, command=CLI, stdin=stdin)
    return call("lint", *words)


def about_the_start(*manifests: Json) -> list[Finding]:
    """Return the findings, without the warnings that almost every `kube://job` gets."""
    found = findings(graph_of(*manifests))
    return [finding for finding in found if finding.rule not in ("job", "role")]


def found_in(path: Path) -> list[Finding]:
    return list(findings(Startup(read_stacks([str(path)]).stacks[0])))


@pytest.mark.parametrize("folder", sorted(STACKS.glob("*/")), ids=lambda folder: folder.name)
def test_broken_stacks(folder: Path) -> None:
    """The files alone show some problems, and not others."""
    lines = (folder / "expected.txt").read_text().splitlines()
    (levels,) = (line.removeprefix("lint: ") for line in lines if line.startswith("lint: "))
    found = found_in(folder / "manifests.yaml")
    assert {finding.level for finding in found} == set(levels.split()) - {"silent"}
    if "ask: lint" in lines:
        answer = lint(str(folder / "manifests.yaml")).stdout.replace(str(folder), "").lower()
        for line in (line.removeprefix("says: ") for line in lines if line.startswith("says: ")):
            assert any(text in answer for text in line.lower().split("|"))


def test_the_examples_in_single_files() -> None:
    """They wait for Services of the reader, which is not an error."""
    assert lint(*map(str, EXAMPLES.glob("*.yaml"))).status == 0


@pytest.mark.parametrize(
    "folder",
    # These need kustomize or Helm.
    sorted(
        example
        for example in EXAMPLES.iterdir()
        if example.is_dir() and example.name not in ("helm", "migrations")
    ),
    ids=lambda folder: folder.name,
)
def test_each_example_is_clean_on_its_own(folder: Path) -> None:
    """People copy one example, so it must not need the objects of another."""
    assert [finding.problem for finding in found_in(folder)] == []


@pytest.mark.parametrize("server", ["postgres", "redis"])
def test_the_gates_of_airflow_wait_for_its_servers(server: str) -> None:
    """Without the file of one server, the example's gates wait for a missing Service."""
    files = (path for path in (EXAMPLES / "airflow").glob("*.yaml") if path.stem != server)
    assert f"no service {server};" in lint("--namespace=namespace", *map(str, files)).stdout


AUTOSCALER = {
    "apiVersion": "autoscaling/v2",
    "kind": "HorizontalPodAutoscaler",
    "metadata": {"name": "more"},
    "spec": {"scaleTargetRef": {"kind": "StatefulSet", "name": "zk"}},
}
PEERS = ("zk-0.zk", "zk-1.zk", "zk-2.zk")
A, B = service("a"), service("b")


@pytest.mark.parametrize(
    ("manifests", "rules"),
    [
        # Cycles
        ([workload("a", "b:80"), workload("b", "a:80"), A, B], ["cycle"]),
        (
            [
                workload("a", "any(b:80, c:80)"),
                workload("b", "a:80"),
                workload("c"),
                A,
                B,
                service("c"),
            ],
            [],
        ),
        ([workload("a", "any(b:80, b:80#name=x)"), workload("b", "a:80"), A, B], ["cycle"]),
        ([workload("a", "b:80#optional"), workload("b", "a:80"), A, B], []),
        ([workload("a", "not(b:80)"), workload("b", "a:80"), A, B], []),
        # Peers of a StatefulSet
        ([three(*PEERS), headless("zk", early=True)], []),
        ([three(*PEERS), headless("zk")], ["cycle"]),
        ([three(*PEERS, policy="OrderedReady"), headless("zk", early=True)], ["cycle"]),
        ([three("zk-0.zk:80"), headless("zk", early=True)], ["cycle"]),
        # Names of pods
        ([three(), headless("zk"), workload("a", "zk-2.zk:99")], []),
        ([three(), headless("zk"), workload("a", "zk-3.zk:80")], ["pod"]),
        ([three(), headless("zk"), service("all", "zk"), workload("a", "zk-0.all:80")], ["pod"]),
        ([three(), workload("a", "zk-0.zk:80")], ["missing"]),
        ([three(), workload("a", "zk-main.other:80", "db-0.other:80")], []),
        # Names of Services
        ([workload("a", "b.default.cluster.local:80"), workload("b"), B], ["missing"]),
        ([workload("a", "10-0-0-1.default.pod.cluster.local:80")], []),
        ([workload("a", "b.other:80", "db.example.com:5432", "10.0.0.1:80", "localhost:80")], []),
        ([workload("a", "b.default.svc.cluster.local:80"), workload("b"), B], []),
        ([workload("a", "b:81"), workload("b"), B], ["port"]),
        ([workload("a", "b", "b.default:80"), workload("b"), B], []),
        ([workload("a", "b", "b:80#optional"), workload("b"), B], ["name-only"]),
        ([workload("a", "b", "localhost:80"), workload("b"), B], ["name-only"]),
        ([workload("a", "dns://b#min=2"), workload("b", replicas=2), B], ["addresses"]),
        ([workload("a", "dns://b#min=2"), service("b", selector={})], ["addresses"]),
        ([workload("a", "dns://b#min=1"), workload("b"), B], ["name-only"]),
        ([workload("a", "dns://b#min=2#type=SRV"), workload("b"), B], ["name-only"]),
        ([workload("a", "dns://zk#min=3"), three(), headless("zk")], ["quorum"]),
        ([workload("a", "dns://zk#min=4"), three(), headless("zk")], ["addresses"]),
        ([workload("a", "dns://zk#min=4"), three(), headless("zk"), AUTOSCALER], []),
        ([workload("a", "dns://b#min=2"), workload("b"), headless("b")], []),
        ([workload("a", "dns://b#min=2"), workload("b", kind="DaemonSet"), headless("b")], []),
        (
            [
                workload("a", "dns://b#min=2"),
                service("b", type="ExternalName", externalName="b.example"),
            ],
            [],
        ),
        ([workload("a", "b:81"), service("b", type="ExternalName", externalName="b.example")], []),
        ([workload("a", "b:81"), service("b", selector={})], ["port"]),
        ([workload("a", "b:80"), service("b", selector={})], []),
        ([workload("a", "b:81"), service("b", selector={}, clusterIP="None")], []),
        ([workload("a", "$(HOST):80")], ["target"]),
        ([workload("a", "$(HOST):$(B_SERVICE_PORT)"), workload("b"), B], ["target"]),
        ([workload("a", "$(B_SERVICE_HOST):$(B_SERVICE_PORT_HTTP)", "$(HOSTNAME):80"), B], []),
        ([workload("a", "$(B_SERVICE_HOST):$(B_SERVICE_PORT)")], ["missing"]),
        ([workload("a", "$(KUBERNETES_SERVICE_HOST):443")], []),
        ([workload("a", "$(B_SERVICE_HOST):81"), workload("b"), B], ["port"]),
        ([workload("a", "$(A_SERVICE_HOST):$(A_SERVICE_PORT)"), A], ["cycle"]),
        # Permissions and objects
        ([workload("a", "kube://job/b"), workload("b", kind="Job")], ["role", "job"]),
        ([workload("a", "b:80"), workload("b", replicas=0), B], ["off"]),
        ([workload("a", "htp://b")], ["target"]),
        ([workload("a", "kube://default/pod#all")], ["target"]),
        ([workload("a", "kube://pod#all-namespaces")], ["target"]),
        ([workload("a", "kube://other/pod#all")], ["role"]),
        ([workload("a", "kube://pod#selector=app=b")], ["role"]),
        # Hooks of Helm
        ([workload("b", "a:80", kind="Job", hook="pre-install"), workload("a"), A], ["cycle"]),
        ([workload("b", "a:80", kind="Job", hook="post-install"), workload("a"), A], []),
    ],
)
def test_rules(tmp_path: Path, manifests: list[Json], rules: list[str]) -> None:
    """Each rule finds its error, and accepts a similar stack that works."""
    file = tmp_path / "stack.yaml"
    file.write_text(yaml.safe_dump_all(manifests))
    assert [finding.rule for finding in found_in(file)] == rules


def test_same_node_needs_the_name_of_the_node() -> None:
    """Without the variable, the gate would wait forever."""
    manifest = workload("a", "kube://pod#selector=app=b#same-node")
    (finding,) = (finding for finding in findings(graph_of(manifest)) if finding.rule == "target")
    assert "NODE_NAME is not set" in finding.problem
    (gate,) = manifest["spec"]["template"]["spec"]["initContainers"]
    gate |= yaml.safe_load(finding.remedy.removeprefix("add this to the container: "))
    assert [finding.rule for finding in findings(graph_of(manifest))] == ["role"]


def test_kube_needs_a_token() -> None:
    """The first example turns the token off.

    A volume may contain another token, or a kubeconfig file.
    """
    manifest = workload("a", "kube://pod#selector=app=b")
    pod = manifest["spec"]["template"]["spec"]

    def advice() -> list[str]:
        return [
            finding.remedy for finding in findings(graph_of(manifest)) if "token" in finding.problem
        ]

    assert advice() == []
    pod["automountServiceAccountToken"] = False
    assert advice() == ["set automountServiceAccountToken: true"]
    pod["initContainers"][0]["volumeMounts"] = [{"name": "login", "mountPath": "/login"}]
    assert advice() == []


@pytest.mark.slow
def test_output(tmp_path: Path) -> None:
    """The exit status is 1 only if there are errors.

    Each line starts with the file, as a compiler's does.
    """
    file = tmp_path / "stack.yml"
    manifests = [workload("a", "postgres:80"), workload("postgresql"), service("postgresql")]
    file.write_text(yaml.safe_dump_all(manifests))
    with file.open() as stdin:
        done = lint("-", stdin=stdin)
    assert done.status == 1
    assert done.stdout.splitlines() == [
        (
            "standard input:1: error: deployment/a: it waits for postgres:80, "
            "but there is no service postgres; did you mean postgresql? [missing]"
        ),
        "checked 2 workloads: 1 error, 0 warnings",
    ]
    found = json.loads(lint(str(file), "--output=json").stdout)["findings"]
    assert [(finding["level"], finding["rule"], finding["object"]) for finding in found] == [
        ("error", "missing", "deployment/a")
    ]


def test_templates_are_skipped(tmp_path: Path) -> None:
    """Nobody can read a template of Helm without Helm.

    If nothing else remains to check, the build fails.
    """
    (tmp_path / "templates" / "web").mkdir(parents=True)
    (tmp_path / "templates" / "web" / "a.yaml").write_text("kind: {{ .Values.kind }}")
    done = lint(str(tmp_path))
    assert (done.status, done.stdout) == (2, "")
    assert "pipe the rendered YAML to `precheck lint -`" in done.stderr
    (tmp_path / "a.yaml").write_text(yaml.safe_dump(workload("a")))
    done = lint(str(tmp_path))
    assert done.status == 0
    assert "1 template; pipe the rendered YAML" in done.stderr


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ((), "there is no file to read; write precheck lint PATH..., precheck lint - for standard"),
        (("/nowhere",), "cannot read the file: No such file or directory ('/nowhere')"),
        (("--output=xml", "-"), "use text, json or sarif"),
    ],
)
def test_errors(words: tuple[str, ...], message: str) -> None:
    """For an error in its usage, `lint` exits with status 2."""
    done = lint(*words)
    assert (done.status, done.stdout) == (2, "")
    assert message in done.stderr


@pytest.mark.parametrize("when", ["pre-install", "post-install"])
def test_a_pod_as_a_hook(tmp_path: Path, when: str) -> None:
    """A hook of Helm is usually a job, but it can also be a single pod."""
    metadata = {"name": "hook", "annotations": {"helm.sh/hook": when}}
    spec = {"containers": [{"name": "main", "image": "x"}]}
    hook = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
    file = tmp_path / "stack.yaml"
    file.write_text(yaml.safe_dump_all([hook, workload("a")]))
    assert found_in(file) == []


def annotated(manifest: Json, name: str, value: str) -> Json:
    manifest["metadata"]["annotations"][name] = value
    return manifest


def job(name: str, *targets: str, **spec: object) -> Json:
    return workload(name, *targets, kind="Job", **spec)


WEIGHT, ARGO = "helm.sh/hook-weight", "argocd.argoproj.io"
FOR_JOB = with_pod(workload("a"), initContainers=[shell("kubectl wait job/b", "wait")])


@pytest.mark.parametrize(
    ("manifests", "text"),
    [
        (
            [workload("a", "b:80"), workload("b", "a:80"), A, B],
            (
                "a and b wait for each other: a waits for b:80; b waits for a:80; "
                "remove one of these waits"
            ),
        ),
        (
            [with_pod(workload("a"), initContainers=[shell("nc -z a 80", "wait")]), A],
            "a waits for a:80 (container wait); remove this wait",
        ),
        ([workload("a", "a:80"), A], "it waits for itself: a waits for a:80; remove this wait"),
        (
            [three(*PEERS, policy="OrderedReady"), headless("zk")],
            (
                "; set podManagementPolicy: Parallel, and set publishNotReadyAddresses: "
                "true in service/zk"
            ),
        ),
        (
            [three("zk", policy="OrderedReady"), headless("zk")],
            "; set publishNotReadyAddresses: true in service/zk",
        ),
        (
            [three("zk-0.zk:80"), headless("zk", early=True)],
            "; wait only for their DNS names, without a port",
        ),
        (
            [job("b", hook="post-install"), FOR_JOB],
            (
                "(container wait); helm install --wait creates the post-install hook b only after "
                "a is ready; make b a plain Job: remove its annotation helm.sh/hook"
            ),
        ),
        (
            [
                job("a", "b:80", hook="pre-install"),
                annotated(workload("b", hook="pre-install"), WEIGHT, "1"),
                B,
            ],
            "; give a a higher helm.sh/hook-weight than b",
        ),
        (
            [FOR_JOB, annotated(job("b"), f"{ARGO}/hook", "PostSync")],
            "(b is a PostSync hook); set argocd.argoproj.io/hook: Sync on b",
        ),
        (
            [FOR_JOB, annotated(job("b"), f"{ARGO}/sync-wave", "1")],
            "; give a a higher argocd.argoproj.io/sync-wave than b",
        ),
        # These work.
        ([FOR_JOB, annotated(job("b"), f"{ARGO}/sync-wave", "-1")], ""),
        ([workload("a", "b:80", hook="pre-install"), workload("b"), B], ""),
        ([job("a", "b:80"), workload("b", hook="post-install"), B], ""),
        ([job("a", "b:80", hook="pre-upgrade"), workload("b"), B], ""),
    ],
)
def test_the_remedy_for_a_cycle(manifests: list[Json], text: str) -> None:
    """The message names the change that ends the cycle. It is not always the removal of a wait."""
    found = [f"{finding.problem}; {finding.remedy}" for finding in about_the_start(*manifests)]
    assert [finding[-len(text) :] for finding in found] == [text] * bool(text)


NAMED = service("b", ports=[{"port": 80, "targetPort": "http"}])
ELSEWHERE = B | {"metadata": {"name": "b", "namespace": "data"}}


def serving(port: str) -> Json:
    return with_pod(workload("b"), containers=[{"ports": [{"name": port, "containerPort": 80}]}])


@pytest.mark.parametrize(
    ("manifests", "expected"),
    [
        ([workload("a", "kube://job/migrat"), job("migrate")], "error: did you mean migrate?"),
        (
            [workload("a", "kube://job/migrate")],
            "warning: create it, unless it comes from elsewhere",
        ),
        ([workload("a", "kube://secret/db", "kube://job/b#absent")], ""),
        ([workload("a", "kube://service/b"), B], "warning: correct the selector"),
        (
            [workload("a", "b:80"), workload("b"), service("b", "x")],
            "error: the pods of deployment/b",
        ),
        ([workload("a", "kube://service/b"), workload("b", "a:80"), A, B], "error: remove one"),
        ([workload("a", "kube://deployment/b"), workload("b", paused=True)], "warning: start"),
        ([workload("a", "b:80"), serving("web"), NAMED], "error: use web or the number"),
        ([workload("a", "b:80"), serving("http"), NAMED], ""),
        (
            [workload("a", "b:80"), ELSEWHERE],
            "warning: did you mean b.data?",
        ),
        ([workload("a", "zk-0:80"), three(), headless("zk")], "error: did you mean zk-0.zk?"),
        ([workload("a", "kafka:9092"), service("kafka-ui")], "warning: did you mean kafka-ui?"),
        ([workload("a", "kafka:9092"), headless("kafka-hs")], "error: did you mean kafka-hs?"),
        ([workload("a", "kafka"), service("kafka-ui")], "error: did you mean kafka-ui?"),
        (
            [
                workload("a", "kafka:80"),
                service("kafka-ui", ports=[{"port": 1}]),
                service("kafka-all"),
            ],
            "error: did you mean kafka-all?",
        ),
        (
            [workload("a", "r-redis:80"), service("r-redis-slave"), service("r-redis-master")],
            "error: did you mean r-redis-master or r-redis-slave?",
        ),
        (
            [
                workload("a", "r-redis-mastr:80"),
                service("r-redis-slave"),
                service("r-redis-master"),
            ],
            "error: did you mean r-redis-master?",
        ),
        (
            [workload("a", "redis3:80"), service("redis1"), service("redis2")],
            "error: did you mean redis1 or redis2?",
        ),
        ([workload("prod-a", "db:80"), service("prod-db")], "error: did you mean prod-db?"),
        ([workload("a", "db:80"), service("prod-db")], "warning: did you mean prod-db?"),
        ([workload("prod-a", "db:81"), service("prod-db")], "warning: create it"),
        ([workload("a", "shop-prod-db:80"), service("shop-prod-web")], "warning: create it"),
        ([workload("a", "postgresql:80"), service("postgresql-ui", "a")], "warning: create it"),
        ([workload("a", "kubernetes.default.svc:443")], ""),
        ([with_pod(workload("a", "b:80"), hostAliases=[{"ip": "::1", "hostnames": ["b"]}])], ""),
        # The job has the labels of the server.
        ([workload("a", "a:80"), job("a"), A], "error: remove this wait"),
    ],
)
def test_objects_and_names(manifests: list[Json], expected: str) -> None:
    """`lint` checks the object behind each target.

    A wrong name is an error only if the right one is clear.
    """
    found = about_the_start(*manifests)
    texts = [f"{finding.level}: {finding.remedy}"[: len(expected) or None] for finding in found]
    assert texts == [expected] * bool(expected)


@pytest.mark.slow
def test_no_objects(tmp_path: Path) -> None:
    """If `helm template` fails in a pipe, the input is empty. The build must not pass."""
    (tmp_path / "values.yaml").write_text("replicas: 1")
    with Path(os.devnull).open() as nothing:
        for done in (lint(str(tmp_path)), lint("-", stdin=nothing)):
            assert (done.status, done.stdout) == (2, "")
            assert "there are no Kubernetes objects" in done.stderr


@pytest.mark.parametrize("output", ["text", "json", "sarif"])
def test_no_secrets_in_the_output(tmp_path: Path, output: str) -> None:
    """The output of `lint` ends up in the logs of CI. A password of digits looks like a port."""
    targets = (
        *("postgres://u:4711@a:80/x", "any(redis://:4711@a:80, http://a/?token=4711)"),
        *("redis://:4711@gone", "postgre://u:4711@a", "http://u:4711@a:x", "u:4711@a:80"),
        *("--pasword=4711", "redis://a#pasword=4711"),
    )
    scripts = ("curl -u root:4711 http://u:4711@b", "mysql -h b -p4711", "go root:4711@tcp(b:80)")
    loops = [shell(f"until {script}; do :; done", f"c{at}") for at, script in enumerate(scripts)]
    loops.append(shell("./migrate", A="amqp://u:47@11:4711@b", TOKEN="id:4711"))
    manifests = [workload("a", *targets), with_pod(workload("b"), initContainers=loops), A, B]
    (tmp_path / "a.yaml").write_text(yaml.safe_dump_all(manifests))
    done = lint(str(tmp_path), f"--output={output}")
    assert (done.status, done.stderr) == (1, "")
    assert "4711" not in done.stdout.replace(str(tmp_path), "")


@pytest.mark.parametrize(
    "words",
    [
        ("any(b:80", "b:80)"),
        ("nc", "-z", "b", "80"),
        ("job-wr", "migrate"),
        ("tcp", "b:80"),
        ("wait-for-it.sh", "b:80", "--", "wait-for-it.sh", "c:80", "--", "serve"),
    ],
)
def test_the_message_of_the_gate(words: tuple[str, ...]) -> None:
    """For arguments that the gate rejects, `lint` reports what the gate would, and nothing else."""
    with pytest.raises(UsageError) as error:
        understand(list(words), {})
    (caught,) = error.value.errors
    (found,) = findings(graph_of(workload("a", *words), workload("b"), B))
    assert found.problem.startswith(f"the gate rejects its input: {caught.problem}")
    assert found.remedy == caught.correction


@pytest.mark.parametrize(
    ("words", "warns"),
    [
        (("--timeout=5s", "b:80"), True),
        (("b:80#timeout=5s",), True),
        (("any(b:80, b)#timeout=5s",), True),
        (("--timeout=5m", "b:80#timeout=5s"), True),
        (("b:80#timeout=5s#optional",), False),
        (("--timeout=5m", "b:80"), False),
        (("b:80#timeout=2m",), False),
    ],
)
def test_timeouts(words: tuple[str, ...], *, warns: bool) -> None:
    """Each timeout that can end an init container within two minutes gets a warning."""
    found = findings(graph_of(workload("a", *words), workload("b"), B))
    assert [finding.rule for finding in found] == ["timeout"] * warns


def test_a_timeout_in_a_job() -> None:
    """Even a long one can fail the Job, so the remedy is not to raise it."""
    (found,) = findings(
        graph_of(workload("a", "--timeout=5m", "b:80", kind="Job"), workload("b"), B)
    )
    assert (found.rule, found.remedy) == ("timeout", "remove --timeout")


def test_values_that_only_the_cluster_knows() -> None:
    """The file with the targets is in the pod, and so is the value of the variable."""
    words = ("--timeout", "$(LIMIT)", "--from", "/nowhere")
    assert list(findings(graph_of(workload("a", *words)))) == []


@pytest.mark.parametrize(
    ("args", "listed"), [(["$$(HOST):81"], ""), ([], "$$(HOST):81"), (["env(HOST):81"], "")]
)
def test_a_variable_for_the_gate(args: list[str], listed: str) -> None:
    """With `$$`, the gate replaces a variable instead of Kubernetes. The target is the same."""
    env = [{"name": "HOST", "value": "b"}, {"name": "PRECHECK_TARGETS", "value": listed}]
    gate = {"name": "gate", "image": "service-precheck", "args": args, "env": env}
    graph = graph_of(with_pod(workload("a"), initContainers=[gate]), workload("b"), B)
    assert [finding.rule for finding in findings(graph)] == ["port"]


@pytest.mark.parametrize(
    ("image", "rules"), [("example/service-precheck:1", ["shell"]), ("busybox", [])]
)
def test_a_shell_in_the_image_of_the_gate(image: str, rules: list[str]) -> None:
    """Somebody has changed the image of a wait loop, but not its command."""
    loop = shell("until nc -z b 80; do :; done") | {"image": image}
    graph = graph_of(with_pod(workload("a"), initContainers=[loop]), workload("b"), B)
    assert [finding.rule for finding in findings(graph)] == rules


@pytest.mark.parametrize(
    ("args", "more", "is_missing"),
    [
        ("-- python manage.py migrate", {}, True),
        ("-- ./migrate", {"image": "registry.example:5000/service-precheck:0.1.0"}, True),
        ("exec:///usr/local/bin/python#arg=manage.py", {}, True),
        ("-- /tools2/run", {"volumeMounts": [{"mountPath": "/tools"}]}, True),
        ("-- PASSWORD=secret99", {}, True),
        ("-- /tools/run", {"volumeMounts": [{"mountPath": "/tools/"}]}, False),
        ("exec:///tools/run", {"volumeMounts": [{"mountPath": "/tools/run"}]}, False),
        ("-- run", {"volumeMounts": [{"mountPath": "/precheck/bin/run"}]}, False),
        ("-- ./run", {"volumeMounts": [{"mountPath": "/tools"}], "workingDir": "/tools"}, False),
        ("-- run", {"env": [{"name": "PATH", "value": "/tools"}]}, False),
        ("-- run", {"envFrom": [{"secretRef": {"name": "settings"}}]}, False),
        ("-- $(PROGRAM)", {}, False),
        ("-- precheck monitor b:80", {}, False),
        ("exec:///precheck/libexec/python3#arg=-V", {}, False),
        ("exec:///bin/check#optional", {}, False),
        ("any(exec:///bin/check,tcp://b:80)", {}, False),
        ("-- python", {"image": "service-precheck:0.1.0-django"}, False),
        ("-- python", {"image": "shop/precheck"}, False),
        ("", {"command": ["mysql://app:secret99@b:80"]}, True),
        ("", {"command": ["python3", "-V"]}, True),
        ("-- python", {"image": "shop", "command": ["service-precheck"]}, False),
    ],
)
def test_a_program_in_the_image_of_the_gate(
    args: str, more: dict[str, object], *, is_missing: bool
) -> None:
    """A program is an error only if the container needs it and cannot have it."""
    gate = {"name": "gate", "image": "service-precheck", "args": ["b:80", *args.split()], **more}
    graph = graph_of(with_pod(workload("a"), initContainers=[gate]), workload("b"), B)
    found = list(findings(graph))
    assert [finding.rule for finding in found] == ["program"] * is_missing
    assert not any("secret99" in finding.problem for finding in found)


@pytest.mark.parametrize("target", ["mssql://app@b:80/shop", "postgresql://app@b:80#aws-iam"])
@pytest.mark.parametrize(
    ("suffix", "is_missing"),
    [
        ("", True),
        (":0.2.0", True),
        (":0.2.0@sha256:0", True),
        (":full", False),
        (":0.2.0-full", False),
        ("@sha256:0", False),
    ],
)
def test_an_extra_in_the_image_of_the_gate(target: str, suffix: str, *, is_missing: bool) -> None:
    """A target that needs an extra is an error only with the default image."""
    gate = {"name": "gate", "image": f"service-precheck{suffix}", "args": [target]}
    graph = graph_of(with_pod(workload("a"), initContainers=[gate]), workload("b"), B)
    assert [finding.rule for finding in findings(graph)] == ["program"] * is_missing


@pytest.mark.parametrize(
    "target", ["nats://b:80#creds-file=/a", "postgresql://b:80#channel-binding"]
)
def test_the_default_image_has_the_extra_cli(target: str) -> None:
    """A login that needs `cryptography` works in both images."""
    assert list(findings(graph_of(workload("a", target), workload("b"), B))) == []


@pytest.mark.parametrize("words", [("-o", "json", "-n", "shop"), ("-ojson", "-n=shop")])
def test_the_short_options_of_kubectl(tmp_path: Path, words: tuple[str, ...]) -> None:
    """They mean the same as in `why`."""
    (tmp_path / "a.yaml").write_text(yaml.safe_dump(workload("a", "b:80")))
    (found,) = json.loads(lint(*words, str(tmp_path)).stdout)["findings"]
    assert found["namespace"] == "shop"


def test_the_advice_for_a_role(tmp_path: Path) -> None:
    """One command ends all warnings about a service account.

    A second role would replace the first.
    """
    manifests = [
        with_pod(workload(name, target), serviceAccountName="shop")
        for name, target in (("a", "kube://secret/db"), ("b", "kube://other/pod#selector=app=c"))
    ]
    (tmp_path / "a.yaml").write_text(yaml.safe_dump_all(manifests))
    first, _ = found_in(tmp_path)
    done = call(*shlex.split(first.remedy.partition("precheck ")[2]))
    (tmp_path / "role.yaml").write_text(done.stdout)
    assert found_in(tmp_path) == []


def test_the_lines_of_a_list(tmp_path: Path) -> None:
    """Each item of a List has its own line."""
    items = "".join(f"- {json.dumps(workload(name, 'gone:80'))}\n" for name in "ab")
    (tmp_path / "a.yaml").write_text(f"apiVersion: v1\nkind: List\nitems:\n{items}")
    assert [finding.subject.source.rpartition(":")[2] for finding in found_in(tmp_path)] == [
        "4",
        "5",
    ]


def test_lint_in_a_pod(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The namespace of a CI job's pod does not change the result."""
    (tmp_path / "namespace").write_text("ci")
    (tmp_path / "a.yaml").write_text(yaml.safe_dump(workload("a", "kube://ci/pod#all")))
    monkeypatch.setattr(locate, "ACCOUNT", str(tmp_path))
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("KUBECONFIG", raising=False)
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    assert subcommand.run([str(tmp_path)], {}) == 0


@pytest.mark.parametrize(
    ("ignored", "rules"),
    [("role", ["missing"]), ("missing", ["role"]), ("missing, role", [])],
)
def test_ignored_rules(ignored: str, rules: list[str]) -> None:
    """An annotation turns off some rules, and only for its own object."""
    first = workload("a", "redis2:80", "kube://secret/db")
    manifests = annotated(first, "service-precheck/ignore", ignored), workload("b", "redis2:80")
    found = findings(graph_of(*manifests, service("redis")))
    assert [finding.rule for finding in found] == ["missing", *rules]


@pytest.mark.slow
@pytest.mark.parametrize("replicas", [1000, 10**9])
def test_a_huge_statefulset(replicas: int) -> None:
    """The number of replicas cannot keep `lint` busy."""
    start = time.process_time()
    assert list(findings(graph_of(workload("a", kind="StatefulSet", replicas=replicas)))) == []
    assert time.process_time() - start < 2


@pytest.mark.parametrize(
    ("target", "fields", "remedy"),
    [
        ("$(URL)#stauts=200", {}, "did you mean #status=200|2xx|300-399?"),
        ("$$(URL)#insecure", {}, "use https:// for TLS"),
        ("$(ULR)", {"env": []}, "set it in the container's env"),
        ("http://env(SECRET)#stauts=200", {}, "did you mean #status=200|2xx|300-399?"),
        ("$(WHOLE)", {}, ""),
        ("$(NESTED)", {}, ""),
        ("env(SECRET)#insecure", {}, ""),
        ("http://x.example:env(SECRET)#status=env(SECRET)", {}, ""),
        ("env(SECRET)#column=a.b#role=primary#timeout=env(SECRET)", {}, ""),
        ("env(SECRET)#migration-tool=flyway#migration=env(SECRET)", {}, ""),
        ("env(SECRET)#migration-tool=flyway#migration=V42", {}, "write one like #migration=2.1"),
        ("auto#ignore=env(SECRET)", {}, ""),
        ("auto#ignor=env(SECRET)", {}, "did you mean #ignore=TEXT?"),
        ("env(SECRET)#migraton=42", {}, "did you mean #migration=ID?"),
        ("env(SECRET)#timeout=soon", {}, "use a value like 500ms"),
        ("env(SECRET)#role=primary&table=t", {}, "write 'env(SECRET)#role=primary#table=t'"),
        ("env(SECRET):99999", {}, "use a number from 1 to 65535"),
        ("$(OTHER):80", {"envFrom": [{"secretRef": {"name": "x"}}]}, ""),
        ("$(OTHER):80", {"image": "shop", "command": ["service-precheck"]}, ""),
    ],
)
def test_variables_in_targets(tmp_path: Path, target: str, fields: Json, remedy: str) -> None:
    """A target with a variable is an error only if the gate certainly rejects it."""
    env = [
        {"name": "URL", "value": "http://x.example"},
        {"name": "WHOLE", "value": "x.example:80#attempt-timeout=5s"},
        {"name": "SECRET", "valueFrom": {"secretKeyRef": {"name": "x", "key": "y"}}},
        {"name": "NESTED", "value": "$(SECRET):80"},
    ]
    gate = {"name": "gate", "image": "service-precheck", "args": [target], "env": env, **fields}
    file = tmp_path / "stack.yaml"
    file.write_text(yaml.safe_dump(with_pod(workload("a"), initContainers=[gate])))
    assert [finding.remedy.partition(",")[0] for finding in found_in(file)] == (
        [remedy] if remedy else []
    )


@pytest.mark.parametrize(
    ("host", "levels"),
    [
        ("queue.default.svc.cluster.local", ["warning"]),
        ("postgres.default.svc.cluster.local.", ["error"]),
        ("postgresql.default.svc.cluster.local", []),
        ("kubernetes.default.svc.cluster.local", []),
        ("queue.other.svc.cluster.local", []),
        ("queue.svc.example.com", []),
    ],
)
def test_another_name_for_a_missing_service(host: str, levels: list[str]) -> None:
    """An ExternalName must lead to a Service, if the manifests define the namespace of this
    Service."""
    alias = service("db", type="ExternalName", externalName=host)
    graph = graph_of(workload("a", "db:80"), alias, workload("postgresql"), service("postgresql"))
    found = list(findings(graph))
    assert [(finding.rule, finding.level) for finding in found] == [
        ("missing", level) for level in levels
    ]
    assert all(
        f"db:80, another name for {host.rstrip('.')}, but" in finding.problem for finding in found
    )


@pytest.mark.parametrize(
    ("target", "count"),
    [
        ("postgres://app@$(HOST)/shop#rol=primary", 1),
        ("http://$(HOST)#status:200", 1),
        ("http://$(HOST)#nonsense#ca=/ca.crt", 2),
        ("http://$(HOST)#status=$(HOST)#timeout=$(HOST)", 0),
        ("nonsense://$(HOST)#a=b", 1),
    ],
)
def test_the_option_table_decides_what_is_unknown(target: str, count: int) -> None:
    """With a value from a Secret, `lint` still reports each option that is not in the scheme's
    table."""
    manifest = workload("a", target)
    (container,) = manifest["spec"]["template"]["spec"]["initContainers"]
    container["envFrom"] = [{"secretRef": {"name": "hosts"}}]
    assert [finding.rule for finding in findings(graph_of(manifest))] == ["target"] * count


PROXY = {"name": "proxy", "ports": [{"containerPort": 5432}]}
SIDECAR = PROXY | {"restartPolicy": "Always"}
LOOP = shell("until nc -z 127.0.0.1 5432; do sleep 1; done", "wait")


@pytest.mark.parametrize(
    ("first", "more", "remedy"),
    [
        ([LOOP], [PROXY], "make proxy a native sidecar"),
        (
            [{"name": "g", "image": "precheck", "args": ["localhost:5432"]}],
            [PROXY],
            "make proxy a native sidecar",
        ),
        ([LOOP, SIDECAR], [], "move proxy before wait in initContainers"),
        ([LOOP], [{"name": "proxy", "args": ["--port=5432"]}], "make proxy a native sidecar"),
        ([LOOP], [{"name": "b"}], "make the container that listens on port 5432 a native sidecar"),
        ([SIDECAR | {"ports": []}, LOOP], [{"name": "b", "args": ["localhost:5432"]}], ""),
        ([SIDECAR, LOOP], [], ""),
        ([LOOP], [], ""),
        ([shell("postgres & until nc -z localhost 5432; do :; done")], [PROXY], ""),
    ],
)
def test_a_wait_for_a_later_container(first: list[Json], more: list[Json], remedy: str) -> None:
    """An init container can reach only the sidecars before it, and the servers that it starts
    itself."""
    manifest = with_pod(workload("a"), initContainers=first, containers=[{"name": "main"}, *more])
    assert (
        "".join(finding.remedy.partition(":")[0] for finding in findings(graph_of(manifest)))
        == remedy
    )


@pytest.mark.parametrize(("skip", "count"), [("", 1), ("[ $i = $ME ] && break; ", 0)])
def test_a_loop_over_all_peers(skip: str, count: int) -> None:
    """The loop is a deadlock unless the first pod may skip it."""
    loop = shell(f"for i in 0 1 2; do {skip}until nslookup zk-$i.zk; do sleep 1; done; done")
    manifest = with_pod(three(policy="OrderedReady"), initContainers=[loop])
    found = findings(graph_of(manifest, headless("zk", early=True)))
    assert [finding.remedy for finding in found] == ["set podManagementPolicy: Parallel"] * count


def test_a_misspelled_variable_of_a_service() -> None:
    """This is only a warning, because the Service may exist outside the manifests."""
    manifests = workload("a", "$(MYSQ_SERVICE_HOST):$(MYSQL_SERVICE_PORT)"), service("mysql")
    (found,) = findings(graph_of(*manifests))
    assert (found.level, found.rule) == ("warning", "missing")
    assert found.remedy.startswith("did you mean mysql?")


@pytest.mark.parametrize(
    ("target", "has_links", "found"),
    [
        ("127.0.0.1:$(DB_PORT)", True, "error target"),
        ("b:$(B_PORT)", True, "error target"),
        ("any(b:80#name=x, http://b:env(B_PORT)/x)", True, "error target"),
        ("b:$(B_PORT_80_TCP)", True, "error target"),
        ("b:$(B_PORT_80_TCP_PORT)", True, ""),
        ("b:$(B_SERVICE_PORT)", True, ""),
        ("$(B_PORT)", True, ""),
        ("http://b#header=X-Peer:$(B_PORT)", True, ""),
        ("$(DB_PORT)", True, "warning missing"),
        ("b:$(DB_PORT_80_TCP_PORT)", True, "warning missing"),
        ("$(ZK_SERVICE_HOST):80", True, "error target"),
        ("$(B_PORT)", False, "error target"),
        ("$(B_SERVICE_HOST):80", False, "error target"),
        ("$(KUBERNETES_SERVICE_HOST):$(KUBERNETES_SERVICE_PORT)", False, ""),
        ("$(KUBERNETES_PORT)", False, ""),
    ],
)
def test_service_links(target: str, has_links: bool, found: str) -> None:
    """A link needs a Service with a cluster IP. `B_PORT` contains a URL, so it is never a port."""
    manifest = with_pod(workload("a", target), enableServiceLinks=has_links)
    graph = graph_of(manifest, workload("b"), B, three(), headless("zk"))
    assert ", ".join(f"{finding.level} {finding.rule}" for finding in findings(graph)) == found


@pytest.mark.parametrize(
    "fields",
    [
        {"env": [{"name": "B_PORT", "valueFrom": {"secretKeyRef": {"name": "x", "key": "y"}}}]},
        {"envFrom": [{"secretRef": {"name": "x"}}]},
        {"image": "x", "command": ["service-precheck"]},
    ],
)
def test_service_links_yield_to_other_sources(fields: Json) -> None:
    """A Secret or another image may set the variable to a number."""
    assert not list(findings(graph_of(with_secrets("b:$(B_PORT)", **fields), workload("b"), B)))


@pytest.mark.parametrize(
    ("manifests", "targets", "rules"),
    [
        ([], ("db:3306", "db", "$(DB_SERVICE_HOST):80"), ["missing"]),
        ([], ("db:3306", "cache:6379"), ["missing", "missing"]),
        ([workload("db", replicas=0), service("db")], ("db:80", "db"), ["off"]),
        ([service("db")], ("db:80", "db"), ["selector"]),
    ],
)
def test_one_finding_for_each_cause(
    manifests: list[Json], targets: tuple[str, ...], rules: list[str]
) -> None:
    """Several waits of a workload may fail for the same reason."""
    assert [
        finding.rule for finding in findings(graph_of(workload("a", *targets), *manifests))
    ] == rules


@pytest.mark.parametrize(
    ("target", "advice"),
    [
        ("b.shop.svc:81", "add -n shop"),
        ("kube://shop/service/c", "add -n shop"),
        ("b.shop:81", "add -n NAMESPACE"),
    ],
)
def test_lint_names_the_targets_that_it_skips(tmp_path: Path, target: str, advice: str) -> None:
    """Without `-n`, a wait that names the namespace leads out of the files."""
    manifests = [workload("a", target), workload("b"), service("b")]
    (tmp_path / "a.yaml").write_text(yaml.safe_dump_all(manifests))
    done = lint(str(tmp_path))
    assert done.status == 0
    assert done.stdout.endswith(", 1 skipped target\n")
    assert advice in done.stderr
    assert advice in lint("-o", "json", str(tmp_path)).stderr
    done = lint("-n", "shop", str(tmp_path))
    assert "skipped" not in done.stdout + done.stderr


def test_lint_names_the_variables_that_it_cannot_know(tmp_path: Path) -> None:
    """A host from a Secret can be wrong without a finding."""
    (tmp_path / "a.yaml").write_text(yaml.safe_dump(with_secrets("$(USER):80")))
    assert lint(str(tmp_path)).stderr.splitlines() == [
        "precheck lint: skipped parts of the targets with env(USER): the values are unknown"
    ]


def with_secrets(target: str, **fields: object) -> Json:
    """Return a workload whose gate gets USER and PASSWORD from a Secret."""
    source = {"secretKeyRef": {"name": "x", "key": "y"}}
    env = [{"name": name, "valueFrom": source} for name in ("USER", "PASSWORD")]
    gate = {"name": "gate", "image": "service-precheck", "args": [target], "env": env, **fields}
    return with_pod(workload("a"), initContainers=[gate])


@pytest.mark.parametrize(
    ("target", "fields", "problem"),
    [
        ("mysql://b:80#user=u#password-env=PASSWD", {}, "PASSWD is not set"),
        ("mysql://$(USER)#user=$(USER)#password-env=PASSWD", {}, "PASSWD is not set"),
        ("jdbc:mysql://b:80/x#user=u#password-env=PASSWD", {}, "PASSWD is not set"),
        ("any(b:80, redis://b:80#password-env=PASSWD)", {}, "PASSWD is not set"),
        (
            "redis://b:80#password-env=Hunter2",
            {},
            "the variable that #password-env= names is not set",
        ),
        ("any(redis://b:80#password-env=PASSWORD, b:80)", {}, ""),
        ("redis://b:80#password-env=PASSWD", {"envFrom": [{"secretRef": {"name": "x"}}]}, ""),
        ("redis://b:80#password-env=PASSWD", {"image": "x", "command": ["service-precheck"]}, ""),
    ],
)
def test_the_variable_for_a_password(target: str, fields: Json, problem: str) -> None:
    """It is an error if neither the manifest nor the image can set the variable."""
    found = list(findings(graph_of(with_secrets(target, **fields), workload("b"), B)))
    assert [(finding.level, finding.rule) for finding in found] == [("error", "target")] * bool(
        problem
    )
    assert all(problem in finding.problem and "Hunter2" not in finding.problem for finding in found)


@pytest.mark.parametrize(
    ("target", "rules"),
    [
        ("mysql://b:81#user=$(USER)#password-env=PASSWORD", ["port"]),
        ("mysql://b:80#user=$(USER)#password-env=PASSWORD", []),
        ("postgres://$(USER):env(PASSWORD)@b:81/$(USER)", ["port"]),
        ("redis://gone#password-env=PASSWORD#user=$(USER)", ["missing"]),
        ("any(http://a/$(USER), redis://:env(PASSWORD)@a:80)", ["cycle"]),
        # These values decide what the gate waits for.
        ("http://a#optional=$(USER)", []),
        ("http://b$(USER):81", []),
        ("http://b:8$(USER)", []),
        ("postgres://b:81/x?host=$(USER)", []),
        ("kube://job/b#context=$(USER)", []),
    ],
)
def test_a_known_address_with_unknown_values(target: str, rules: list[str]) -> None:
    """A value from a Secret does not hide the host and the port."""
    found = findings(graph_of(with_secrets(target), workload("b"), A, B))
    assert [finding.rule for finding in found] == rules


@pytest.mark.parametrize(
    ("script", "rules"),
    [
        ("until nc -z b 81; do sleep 1; done; exec app", ["port"]),
        ("until nc -z b 80; do sleep 1; done; exec app", []),
        ('if [ "$ROLE" = x ]; then until nc -z b 81; do :; done; fi; exec app', []),
        ("# This runs until the pod ends.\ncurl http://b:81/hello\nexec app", []),
    ],
)
def test_the_script_of_a_main_container(script: str, rules: list[str]) -> None:
    """A wait in a script from a ConfigMap counts like a wait in the command."""
    scripts = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "c"},
        "data": {"start.sh": script},
    }
    main = shell("/c/start.sh") | {"volumeMounts": [{"name": "c", "mountPath": "/c"}]}
    volumes = [{"name": "c", "configMap": {"name": "c"}}]
    manifest = with_pod(workload("a"), containers=[main], volumes=volumes)
    found = findings(graph_of(manifest, scripts, workload("b"), B))
    assert [finding.rule for finding in found if finding.level == "error"] == rules


def rules_about_the_start(*manifests: Json) -> list[str]:
    return [f"{finding.level} {finding.rule}" for finding in about_the_start(*manifests)]


@pytest.mark.parametrize(
    ("wait", "rules"),
    [
        ("kube://pod/zk-0", ["error cycle"]),
        ("kube://pods/zk-2#condition=containersready", ["error cycle"]),
        ("kube://pod/zk-0#condition=PodScheduled", []),
        ("kube://pod/zk-0#condition=Ready=False", []),
        ("kube://pod/zk-0#jsonpath={.status.phase}=Pending", []),
        ("kube://pod/zk-7#absent", []),
        ("kube://pod/zk-7", ["error pod"]),
        ("kube://pod/zk-backup", []),
        ("kube://other/pod/zk-0", []),
        ("kubectl wait pod zk-0 --for=condition=Ready", ["error cycle"]),
        ("kubectl wait pod/zk-0 --for condition=PodScheduled", []),
        ("kubectl wait pod/zk-0 --for=condition=Ready=false", []),
        ("kubectl wait pod/zk-0 --for=delete", []),
        ("kubectl wait pod -l app=zk --for=condition=Ready", ["error cycle"]),
        ("kubectl wait pod -l app=zk --for=condition=PodScheduled", []),
        ("kubectl wait --for=condition=Ready=false pods --selector=app=zk", []),
    ],
)
def test_a_wait_for_a_pod_of_a_statefulset(wait: str, rules: list[str]) -> None:
    """The pod belongs to its StatefulSet, but not every wait needs it to be ready."""
    waiter = workload("a", wait)
    if wait.startswith("kubectl"):
        with_pod(waiter, initContainers=[shell(wait)])
    assert rules_about_the_start(waiter, A, three("a:80")) == rules


def test_a_pod_that_an_autoscaler_may_add() -> None:
    """The files do not show that the pod will never exist."""
    waiter = workload("a", "kube://pod/zk-7")
    assert rules_about_the_start(waiter, three(), AUTOSCALER) == ["warning pod"]


def test_only_later_pods_wait_for_the_first() -> None:
    """The first pod skips the wait for itself."""
    script = '[ "$HOSTNAME" = zk-0 ] || kubectl wait pod/zk-0 --for=condition=Ready'
    assert rules_about_the_start(with_pod(three(), initContainers=[shell(script)])) == []


@pytest.mark.parametrize(
    ("image", "args", "rules"),
    [
        ("bitnami/kubectl:1.30", "wait pod zk-0 --for=condition=containersready", ["error cycle"]),
        ("registry.k8s.io/kubectl", "rollout status statefulset/zk", ["error cycle"]),
        ("tools/kubectl", "sh -c 'nc -z a 80'", ["error cycle"]),
        ("bitnami/kubectl", "rollout restart statefulset/zk", []),
        ("bitnami/kubectl", "get statefulset/zk", []),
        ("kubectl:5000/other", "rollout status statefulset/zk", []),
    ],
)
def test_kubectl_as_the_entrypoint(image: str, args: str, rules: list[str]) -> None:
    """Without `command`, the arguments of such an image are those of kubectl."""
    container = {"name": "setup", "image": image, "args": shlex.split(args)}
    waiter = with_pod(workload("a"), initContainers=[container])
    assert rules_about_the_start(waiter, A, three("a:80")) == rules


@pytest.mark.parametrize("target", ["r-hoard:80", "kube://service/r-hoard"])
def test_a_waiter_is_not_the_likely_backend(target: str) -> None:
    """It would wait for itself. The real backend may be in the cluster already."""
    assert rules_about_the_start(workload("hoard", target), service("r-hoard")) == [
        "warning selector"
    ]


def test_peers_are_the_likely_backend() -> None:
    """A StatefulSet belongs behind its own Service."""
    problem = service("zk", "x", clusterIP="None")
    assert rules_about_the_start(three("zk-0.zk"), problem) == ["error selector"]


def allowing(group: str, **more: object) -> Json:
    """Return the rules of a role for a resource with an irregular plural."""
    rule = {"apiGroups": [group], "resources": ["mice"], "verbs": ["list", "watch"], **more}
    return {"rules": [rule]}


@pytest.mark.parametrize(
    ("target", "role", "rules"),
    [
        ("mouse.x.io/m", {}, ["role"]),
        ("mouse.x.io/m", allowing("y.io"), ["role"]),
        ("mouse.x.io/m", allowing("x.io", verbs=["get", "watch"]), ["role"]),
        ("mouse.x.io/m", allowing("x.io", verbs=["get", "list"]), []),
        ("mouse.x.io/m", allowing("x.io", resourceNames=["n"]), ["role"]),
        ("mouse.x.io/m", allowing("x.io", resourceNames=["m"]), []),
        ("mouse.v1beta1.x.io/m", allowing("x.io"), []),
        ("ms.x.io#all", allowing("*"), []),
        ("mouse.x.io/m", {"aggregationRule": {"clusterRoleSelectors": [{}]}}, []),
        ("mouse.x.io/m#context=other", {}, []),
    ],
)
def test_the_role_for_a_custom_kind(target: str, role: Json, rules: list[str]) -> None:
    """The API group is known, but the plural is not."""
    head = {"apiVersion": "rbac.authorization.k8s.io/v1", "metadata": {"name": "r"}}
    binding = {
        "kind": "RoleBinding",
        "roleRef": {"kind": "ClusterRole", "name": "r"},
        "subjects": [{"kind": "ServiceAccount", "name": "default"}],
    }
    manifests = (
        workload("a", f"kube://{target}"),
        head | binding,
        head | role | {"kind": "ClusterRole"},
    )
    assert [finding.rule for finding in findings(graph_of(*manifests))] == rules


@pytest.mark.parametrize(
    ("target", "is_cycle"),
    [
        ("kube://pod#selector=app=a", True),
        ("kube://pod#selector=app=a#all#min=2", True),
        ("kube://pod#selector=app==b#condition=Ready", True),
        ("kube://pod#selector=job-name=b", True),
        ("kube://job#selector=app=b", True),
        ("kube://other/job#selector=app=b", False),
        ("kube://deployment#selector=app=b", False),
        ("kube://pod#selector=app=a,tier=x", False),
        ("kube://pod#selector=app!=a", False),
        ("kube://pod#selector=app=a#min=1", False),
        ("kube://pod#selector=app=a#exists", False),
        ("kube://pod#selector=app=a#context=other", False),
        ("kube://pod#selector=app=a#condition=PodScheduled", False),
        ("kube://pod#selector=app=b#absent", False),
        ("not(kube://pod#selector=app=b)", False),
        ("any(kube://pod#selector=app=a, example.com:80)", False),
    ],
)
def test_a_cycle_through_a_selector(target: str, is_cycle: bool) -> None:
    """The job starts only after the waiter is ready, because of its own gate or because of Helm."""
    for other in (
        workload("b", "kube://deployment/a", kind="Job"),
        workload("b", kind="Job", hook="post-install"),
    ):
        assert rules_about_the_start(workload("a", target), other) == ["error cycle"] * is_cycle


def test_a_selector_that_matches_several_workloads() -> None:
    """The gate may open before the hook exists. But its own pod always exists."""
    hook, twin = workload("b", kind="Job", hook="post-install"), workload("b")
    waiter = workload("a", "kube://pod#selector=app=b")
    assert rules_about_the_start(waiter, hook, twin) == []
    operated = {"apiVersion": "x.io/v1", "kind": "Mouse", "metadata": {"name": "b"}}
    assert rules_about_the_start(waiter, hook, operated) == []
    waiter["spec"]["template"]["metadata"]["labels"] = {"app": "b"}
    assert rules_about_the_start(waiter, twin, operated) == ["error cycle"]


@pytest.mark.parametrize(("kind", "rules"), [("pod", []), ("job", ["error cycle"])])
def test_a_selected_pod_is_ready_while_it_waits(kind: str, rules: list[str]) -> None:
    """Without a probe, the pod is Ready as soon as its container runs. Its job is not complete."""
    main = shell("kubectl wait --for=condition=Available deployment/a")
    other = with_pod(workload("b", kind="Job"), containers=[main])
    assert rules_about_the_start(workload("a", f"kube://{kind}#selector=app=b"), other) == rules


@pytest.mark.parametrize(("port", "rules"), [(8123, []), (9000, ["port"]), (9440, ["port"])])
def test_native_port_of_clickhouse(port: int, rules: list[str]) -> None:
    """Most applications' URLs have a native port, on which the gate cannot open."""
    target = f"clickhouse://db.example.org:{port}"
    gate = {"name": "gate", "image": "service-precheck", "args": [target]}
    graph = graph_of(with_pod(workload("a"), initContainers=[gate]))
    assert [finding.rule for finding in findings(graph)] == rules
