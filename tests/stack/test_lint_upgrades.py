"""`precheck lint` warns about waits that are unsafe in upgrades, and shows safe targets."""

import re

import pytest

from harness.builders import Json, graph_of, headless, service, shell, three, with_pod, workload
from service_precheck.stack.lint.findings import Finding, Level, Rule
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.shell.suggestions import suggest

TIMEOUT = "#timeout=5m#on-timeout=start"
ONE_POD = "#jsonpath=.status.readyReplicas:>0"
NAMES = ["zk-0.zk", "zk-1.zk", "zk-2.zk"]
PORTS = [f"{name}:2181" for name in NAMES]
PODS = [f"kube://pod/zk-{number}" for number in range(3)]
ABROAD = [f"etcd://node-{number}.example.org:2379/" for number in range(3)]
NAMES_ABROAD = [f"zk-{number}.example.org" for number in range(3)]
BROKERS = [f"kafka-{number}.kafka:9092" for number in range(3)]
SERVERS = [
    workload("migrate", kind="Job"),
    workload("api"),
    service("api-metrics", "api"),
    service("api"),
    workload("worker"),
    workload("db", kind="StatefulSet"),
    service("db", ports=[{"port": 5432}]),
    workload("single", strategy={"type": "Recreate"}),
    service("single"),
    workload("shard", kind="StatefulSet", serviceName="shard", replicas=3),
    service("shard", clusterIP="None"),
    workload("kafka", kind="StatefulSet", serviceName="kafka", replicas=3),
    service("kafka", clusterIP="None", ports=[{"port": 9092}]),
    three(),
    service("zk", clusterIP="None", ports=[{"port": 2181}]),
]


def found(*manifests: Json) -> list[Finding]:
    """Return the findings about some objects besides the servers, except those about roles."""
    everything = findings(graph_of(*SERVERS, *manifests))
    return [finding for finding in everything if finding.rule is not Rule.ROLE]


def scripted(script: str, **variables: str) -> Json:
    return with_pod(workload("shop"), initContainers=[shell(script, **variables)])


def assert_warns(client: Json, rule: Rule, safe: str) -> None:
    """Assert that the only warning ends with a target about which lint has no complaint."""
    (finding,) = found(client)
    assert (finding.level, finding.rule) == (Level.WARNING, rule)
    assert finding.remedy.endswith(f" {safe}")
    assert found(workload("shop", safe)) == []


@pytest.mark.parametrize(
    ("targets", "rule", "safe"),
    [
        (["kube://job/migrate"], Rule.JOB, f"kube://job/migrate{TIMEOUT}"),
        (
            ["all(api:80, kube://job/migrate#name=m)"],
            Rule.JOB,
            f"kube://job/migrate#name=m{TIMEOUT}",
        ),
        (["kube://job#selector=a=b"], Rule.JOB, f"kube://job#selector=a=b{TIMEOUT}"),
        (["kube://other/job/setup"], Rule.JOB, f"kube://other/job/setup{TIMEOUT}"),
        (["kube://deploy/api"], Rule.ROLLOUT, "kube://service/api"),
        (["kube://other/deploy/cart"], Rule.ROLLOUT, f"kube://other/deploy/cart{ONE_POD}"),
        (["kube://pod#selector=app=api"], Rule.ROLLOUT, "kube://service/api"),
        (["kube://statefulset/zk"], Rule.QUORUM, "kube://service/zk#min=2"),
        (["kube://service/zk#min=3"], Rule.QUORUM, "kube://service/zk#min=2"),
        (["kube://pod#selector=app=zk#min=3"], Rule.QUORUM, "kube://pod#selector=app=zk#min=2"),
        (["kube://pod#selector=app=zk#all#min=3"], Rule.QUORUM, "kube://service/zk#min=2"),
        (["dns://zk#min=3"], Rule.QUORUM, "dns://zk#min=2"),
        (["zookeeper://zk#voters=3"], Rule.QUORUM, "zookeeper://zk:2181/#voters=2"),
        (NAMES, Rule.QUORUM, f"quorum({', '.join(NAMES)})"),
        (NAMES_ABROAD, Rule.QUORUM, f"quorum({', '.join(NAMES_ABROAD)})"),
        (BROKERS, Rule.QUORUM, f"quorum({', '.join(BROKERS)})"),
        (["kafka://kafka#brokers=3"], Rule.QUORUM, "kafka://kafka:9092/#brokers=2"),
        (PODS, Rule.QUORUM, f"quorum({', '.join(PODS)})"),
        (ABROAD, Rule.QUORUM, f"quorum({', '.join(ABROAD)})"),
        ([f"{port}#on-lost=leave" for port in PORTS], Rule.QUORUM, f"quorum({', '.join(PORTS)})"),
        ([f"atleast(3, {', '.join(PORTS)})"], Rule.QUORUM, f"quorum({', '.join(PORTS)})"),
    ],
)
def test_unsafe_targets(targets: list[str], rule: Rule, safe: str) -> None:
    """Pasting the safe target ends the warning. A Job may keep the other one."""
    assert_warns(workload("shop", *targets), rule, safe)
    assert found(workload("shop", *targets, kind="Job")) == []


@pytest.mark.parametrize(
    ("script", "rule", "safe"),
    [
        (
            "kubectl wait --for=condition=complete job/migrate --timeout=60s",
            Rule.JOB,
            f"kube://job/migrate{TIMEOUT}",
        ),
        (
            "kubectl wait --for=condition=complete job -l app=migrate",
            Rule.JOB,
            f"kube://job/migrate{TIMEOUT}",
        ),
        ("wait_for.sh job-wr migrate", Rule.JOB, f"kube://job/migrate{TIMEOUT}"),
        ("kubectl rollout status deployment/api", Rule.ROLLOUT, "kube://service/api"),
        ("kubectl wait --for=condition=ready pod -l app=api", Rule.ROLLOUT, "kube://service/api"),
        ("wait_for.sh pod -lapp=zk", Rule.QUORUM, "kube://service/zk#min=2"),
        (
            "for n in 0 1 2; do until nc -z zk-$n.zk 2181; do sleep 1; done; done",
            Rule.QUORUM,
            f"quorum({', '.join(PORTS)})",
        ),
    ],
)
def test_unsafe_commands(script: str, rule: Rule, safe: str) -> None:
    """Other tools get the same warnings, and the gate's translation names the safer choice."""
    assert_warns(scripted(script), rule, safe)
    _, for_pods = str(suggest([script])).split("in a long-running pod")
    (essence,) = re.findall(rf"{TIMEOUT}|kube://service/|quorum\(", safe)
    assert essence in for_pods


@pytest.mark.parametrize(
    "targets",
    [
        ["kube://job/migrate#optional"],
        ["kube://job/migrate#absent"],
        ["kube://job/migrate#context=other"],
        ["not(kube://job/migrate)"],
        ["any(kube://job/migrate, api:80)"],
        [f"all(kube://job/migrate, kube://deployment/api, {', '.join(PORTS)}){TIMEOUT}"],
        ["kube://deployment/api#condition=Available"],
        ["kube://deployment/api#jsonpath=.status.readyReplicas:>0"],
        ["kube://pod#selector=app=api#min=1"],
        ["kube://deployment/worker", "kube://deployment/single", "kube://statefulset/db"],
        [f"zookeeper://{','.join(NAMES)}"],
        ["kube://other/statefulset/postgres"],
        PORTS[:2],
        ["shard-0.shard:80", "shard-1.shard:80", "shard-2.shard:80", "dns://shard#min=3"],
    ],
)
def test_safe_targets(targets: list[str]) -> None:
    """These waits have a timeout or an alternative, or nothing weaker would do."""
    assert found(workload("shop", *targets)) == []


@pytest.mark.parametrize(
    "script",
    [
        "kubectl wait --for=condition=available deployment/api",
        "kubectl wait --for=condition=complete job/migrate || true",
        "wait_for.sh service db",
        "until kubectl get pod -l app=api | grep Running; do sleep 1; done",
    ],
)
def test_safe_commands(script: str) -> None:
    """These commands end although an upgrade is stuck, or a Job is gone."""
    assert found(scripted(script)) == []


@pytest.mark.parametrize(
    ("name", "rule", "safe"),
    [
        ("api-metrics", Rule.ROLLOUT, "kube://service/api-metrics"),
        ("zk", Rule.QUORUM, "kube://service/zk#min=2"),
    ],
)
def test_k8s_wait_for_needs_all_pods_of_a_service(name: str, rule: Rule, safe: str) -> None:
    """The safe target keeps the Service that the user has chosen."""
    assert_warns(scripted(f"wait_for.sh service {name}"), rule, safe)


def test_members_may_wait_for_each_other() -> None:
    """A majority of the names may not include the member's own."""
    early = service("zk", clusterIP="None", publishNotReadyAddresses=True, ports=[{"port": 2181}])
    assert found(three(*NAMES), early) == []


def test_a_timeout_alone_is_not_a_limit() -> None:
    """The restarted gate waits again. The safe target keeps the user's duration."""
    timeout, job = found(workload("shop", "kube://job/migrate#timeout=1m"))
    assert (timeout.rule, job.rule) == (Rule.TIMEOUT, Rule.JOB)
    assert job.remedy.endswith("kube://job/migrate#timeout=1m#on-timeout=start")


def job(name: str, annotations: Json | None = None, image: str = "tool", **spec: object) -> Json:
    made = workload(name, kind="Job", **spec)
    made["metadata"]["annotations"] = annotations
    return with_pod(made, containers=[{"name": "main", "image": image}])


def hook(annotation: str, phase: str, policy: str) -> Json:
    return job("setup", {annotation: phase, f"{annotation}-delete-policy": policy})


@pytest.mark.parametrize(
    ("awaited", "fact"),
    [
        (job("setup", ttlSecondsAfterFinished=0), "ttlSecondsAfterFinished"),
        (hook("helm.sh/hook", "pre-install", "hook-failed,hook-succeeded"), "hook-succeeded"),
        (hook("argocd.argoproj.io/hook", "PreSync", "HookSucceeded"), "HookSucceeded"),
        (hook("helm.sh/hook", "pre-install,pre-upgrade", "before-hook-creation"), "replace"),
        (hook("argocd.argoproj.io/hook", "PreSync", "BeforeHookCreation"), "replace"),
        (job("setup", {"argocd.argoproj.io/sync-options": "Force=true,Replace=true"}), "replace"),
        (job("setup", {"kustomize.toolkit.fluxcd.io/force": "Enabled"}), "replace"),
        (job("setup-v2"), "next release"),
        (job("setup-f3a9c1e"), "next release"),
        (job("setup", image="flyway/flyway:11"), "previous release"),
        (job("setup", image="x:2"), "previous release"),
    ],
)
def test_the_risk_of_a_job(awaited: Json, fact: str) -> None:
    """The warning names the reason why this Job can be gone or outdated."""
    (finding,) = found(awaited, scripted("true", DEPENDENCY_JOBS=awaited["metadata"]["name"]))
    assert fact in finding.problem


def test_one_warning_for_each_rule() -> None:
    """A warning names all its objects once, each with its own risk and its safe target."""
    jobs = ["kube://job/setup-v2", "kube://job/seed-v2", "kube://job/migrate"]
    deployments = ["kube://deploy/api", "kube://other/deploy/cart"]
    client = workload("shop", *jobs, *deployments)
    (gate,) = client["spec"]["template"]["spec"]["initContainers"]
    with_pod(client, initContainers=[gate, gate | {"name": "again"}])
    about_jobs, about_rollouts = found(client, job("setup-v2"), job("seed-v2"))
    assert about_jobs.rule is Rule.JOB
    assert f"{jobs[0]} and {jobs[1]}, but the next release" in about_jobs.problem
    assert f"{jobs[2]}, but the previous release" in about_jobs.problem
    assert re.findall(rf"(\S+){TIMEOUT}", about_jobs.remedy) == jobs
    assert about_rollouts.rule is Rule.ROLLOUT
    assert re.findall(r"deployment/\w+", about_rollouts.problem) == [
        "deployment/api",
        "deployment/cart",
    ]
    assert about_rollouts.remedy.endswith(f" kube://service/api and {deployments[1]}{ONE_POD}")


def test_a_job_that_runs_once_and_stays() -> None:
    """Its result is still right in later releases."""
    assert found(job("s3-bucket"), workload("shop", "kube://job/s3-bucket")) == []


def test_a_misspelt_job() -> None:
    """A timeout would only hide the error, so lint does not suggest one."""
    findings = found(job("s3-bucket"), workload("shop", "kube://job/s3-buckte"))
    assert "job" not in [finding.rule for finding in findings]


@pytest.mark.parametrize(
    ("of_job", "of_client", "rules"),
    [
        ("acme/setup:2.1", "acme/shop:2.1", [Rule.JOB]),
        ("acme/setup:1.0", "acme/shop:2.1", []),
        ("other/setup:2.1", "acme/shop:2.1", []),
        ("acme/setup:latest", "acme/shop:latest", []),
    ],
)
def test_a_job_with_its_own_image(of_job: str, of_client: str, rules: list[Rule]) -> None:
    """A Job with the application's owner and version changes in each release."""
    main = {"name": "main", "image": of_client}
    client = with_pod(workload("shop", "kube://job/setup"), containers=[main])
    assert [finding.rule for finding in found(job("setup", image=of_job), client)] == rules


def test_the_schema_replaces_a_migration() -> None:
    """The target uses the application's variable, and needs only the id of a migration."""
    main = shell("serve", "main", DATABASE_URL="postgres://app:hunter2@db/shop")
    client = with_pod(workload("shop", "kube://job/migrate"), containers=[main])
    (finding,) = found(client)
    assert "env(DATABASE_URL)#column=TABLE.COLUMN" in finding.remedy
    assert "hunter2" not in finding.remedy
    (gate,) = client["spec"]["template"]["spec"]["initContainers"]
    gate.update(args=["env(DATABASE_URL)#migration-tool=rails#migration=10"], env=main["env"])
    assert found(client) == []


def test_members_keep_their_passwords_secret() -> None:
    """The safe group repeats the targets, but masks their credentials."""
    targets = [target.replace("//", "//app:hunter2@") for target in ABROAD]
    remedies = {finding.rule: finding.remedy for finding in found(workload("shop", *targets))}
    assert "hunter2" not in remedies[Rule.QUORUM]


@pytest.mark.parametrize(("client", "warnings"), [("shop", 1), ("zk", 0)])
def test_members_may_count_each_other(client: str, warnings: int) -> None:
    """The members of a cluster may need all of their peers to form it. A client does not."""
    target = "zk#min=3"
    manifests = [three(target)] if client == "zk" else [three(), workload(client, target)]
    everything = findings(graph_of(*manifests, headless("zk", early=True)))
    assert [finding.rule for finding in everything] == [Rule.QUORUM] * warnings


def test_the_cluster_ips_of_all_members() -> None:
    """Their names resolve while a member is down."""
    names = [f"zk-announce-{number}" for number in range(3)]
    script = "\n".join(f"until getent hosts {name} >> /servers; do sleep 1; done" for name in names)
    assert found(scripted(script), *(service(name, "zk") for name in names)) == []


@pytest.mark.parametrize(
    ("target", "instances", "is_unsafe"),
    [
        ("kube://cluster.postgresql.cnpg.io/pg", 3, True),
        ("kube://default/clusters.postgresql.cnpg.io/pg", 2, True),
        ("kube://cluster.postgresql.cnpg.io/pg", 1, False),
        ("kube://cluster.postgresql.cnpg.io/pg#exists", 3, False),
        ("kube://cluster.cluster.x-k8s.io/pg", 3, False),
        ("postgresql://pg-rw", 3, False),
    ],
)
def test_all_instances_of_a_database(target: str, instances: int, is_unsafe: bool) -> None:
    """One lost replica would block each new pod, so the advice is the primary's Service."""
    database = {
        "apiVersion": "postgresql.cnpg.io/v1",
        "kind": "Cluster",
        "metadata": {"name": "pg"},
        "spec": {"instances": instances},
    }
    found = findings(graph_of(workload("web", target), database))
    remedies = [finding.remedy for finding in found if finding.rule == "rollout"]
    assert remedies == ["if the primary is enough, write postgresql://pg-rw"] * is_unsafe
