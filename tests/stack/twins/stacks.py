"""Small stacks, each in a broken and a healthy form.

All names differ, because the healthy forms share a namespace. They also differ from the names in
other tests, because `why` can see the Services of all namespaces.
"""

from collections.abc import Callable

from harness.cluster.helpers import IMAGES, new
from tests.stack.snapshot import HOME, Json
from tests.stack.twins import operators
from tests.stack.twins.operators import ELSEWHERE, STABLE_HASH, condition, custom, owned

Builder = Callable[..., list[Json]]
SERVE = "exec httpd -f -p 8080"
ABSENT_IMAGE = {"image": "absent:1", "imagePullPolicy": "Never"}


def _deployment(name: str, **container: object) -> Json:
    main = {
        "name": "main",
        "image": IMAGES["busybox"],
        "command": ["sh", "-c", SERVE],
        "ports": [{"name": "http", "containerPort": 8080}],
        **container,
    }
    pod = {"terminationGracePeriodSeconds": 0, "containers": [main]}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec = {"replicas": 1, "selector": {"matchLabels": {"app": name}}, "template": template}
    return new("Deployment", name, "apps/v1", spec=spec)


def _pod_spec(deployment: Json) -> Json:
    spec: Json = deployment["spec"]["template"]["spec"]
    return spec


def _client(name: str, target: str) -> Json:
    client = _deployment(name)
    gate = {"name": "precheck", "image": IMAGES["service-precheck"], "args": [target]}
    _pod_spec(client)["initContainers"] = [gate]
    return client


def _service(name: str, port: int = 80, target_port: int = 8080, **spec: object) -> Json:
    ports = [{"port": port, "targetPort": target_port}]
    return new("Service", name, spec={"selector": {"app": name}, "ports": ports, **spec})


def _server(name: str) -> list[Json]:
    return [_deployment(name), _service(name)]


def _elsewhere(*objects: Json) -> list[Json]:
    for resource in objects:
        resource["metadata"]["namespace"] = ELSEWHERE
    return list(objects)


def _rollout(name: str, spec: Json, status: Json, **container: object) -> list[Json]:
    """Return a Rollout, its stable ReplicaSet and a Service."""
    rollout = custom("Rollout", name, {**spec, "strategy": {"canary": {}}}, status)
    labels = {"app": name, "rollouts-pod-template-hash": STABLE_HASH}
    stable = _deployment(name, **container)
    stable["kind"] = "ReplicaSet"
    stable["metadata"] = {"name": f"{name}-{STABLE_HASH}", "labels": labels}
    stable["spec"]["selector"]["matchLabels"] = labels
    stable["spec"]["template"]["metadata"]["labels"] = labels
    return [rollout, owned(rollout, stable), _service(name)]


def route_service(*, broken: bool) -> list[Json]:
    """An HTTPRoute misspells its Service."""
    route = operators.route("north", "atlas", 80)
    if broken:
        problem = condition("ResolvedRefs", "False", "BackendNotFound")
        route = operators.route("north", "atlass", 80, problem)
    return [*_server("atlas"), route]


def route_port(*, broken: bool) -> list[Json]:
    """An HTTPRoute names the container's port. Its controller does not notice that."""
    port = 8080 if broken else 80
    return [*_server("bakery"), operators.route("south", "bakery", port)]


def route_not_accepted(*, broken: bool) -> list[Json]:
    """The gateway rejects an HTTPRoute."""
    problem = None
    if broken:
        problem = condition("Accepted", "False", "NotAllowedByListeners", "no listener allows it")
    return [*_server("cinema"), operators.route("east", "cinema", 80, problem)]


def sync_by_annotation(*, broken: bool) -> list[Json]:
    """A sync has failed, and the old version runs. Argo CD tracks it with an annotation."""
    deployment = _deployment("diary")
    tracking_id = f"diary-live:apps/Deployment:{HOME}/diary"
    deployment["metadata"]["annotations"] = {"argocd.argoproj.io/tracking-id": tracking_id}
    return [deployment, operators.application("diary-live", "diary", broken=broken)]


def sync_by_label(*, broken: bool) -> list[Json]:
    """A sync has failed, and the old version runs. Argo CD tracks it with a label."""
    deployment = _deployment("editor")
    deployment["metadata"]["labels"] = {"app.kubernetes.io/instance": "editor-live"}
    return [deployment, operators.application("editor-live", "editor", broken=broken)]


def rollout_aborted(*, broken: bool) -> list[Json]:
    """An analysis has aborted a Rollout. All pods are ready."""
    status = operators.aborted_rollout() if broken else operators.healthy_rollout()
    return _rollout("forum", _deployment("forum")["spec"], status)


def rollout_workload_ref(*, broken: bool) -> list[Json]:
    """A Rollout takes a wrong image from a Deployment, which rightly has no pods."""
    container = ABSENT_IMAGE if broken else {}
    source = _deployment("gallery", **container)
    source["metadata"]["name"] = "gallery-template"
    source["spec"]["replicas"] = 0
    reference = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "gallery-template"}
    status = operators.progressing_rollout() if broken else operators.healthy_rollout()
    status["workloadObservedGeneration"] = "1"
    spec = {"replicas": 1, "workloadRef": reference}
    return [source, *_rollout("gallery", spec, status, **container)]


def target_port(*, broken: bool) -> list[Json]:
    """A Service forwards to a port that its pods neither declare nor probe. Nobody waits for it."""
    probe = {"tcpSocket": {"port": 8080}, "periodSeconds": 2, "failureThreshold": 100}
    port = 8000 if broken else 8080
    return [_deployment("hotel", readinessProbe=probe), _service("hotel", target_port=port)]


def external_secret(*, broken: bool) -> list[Json]:
    """A variable needs the Secret of a failed ExternalSecret."""
    reference = {"secretKeyRef": {"name": "inbox-login", "key": "login"}}
    user = _deployment("inbox", env=[{"name": "LOGIN", "valueFrom": reference}])
    producer = operators.external_secret("from-vault", "inbox-login", broken=broken)
    if broken:
        return [user, producer]
    return [user, producer, new("Secret", "inbox-login", stringData={"login": "x"})]


def sealed_secret(*, broken: bool) -> list[Json]:
    """`envFrom` needs the Secret of a failed SealedSecret."""
    user = _deployment("journal", envFrom=[{"secretRef": {"name": "journal-login"}}])
    producer = operators.sealed_secret("journal-login", broken=broken)
    if broken:
        return [user, producer]
    return [user, producer, new("Secret", "journal-login")]


def certificate(*, broken: bool) -> list[Json]:
    """A volume needs the Secret of a failed Certificate."""
    user = _deployment("kitchen", volumeMounts=[{"name": "tls", "mountPath": "/tls"}])
    _pod_spec(user)["volumes"] = [{"name": "tls", "secret": {"secretName": "kitchen-tls"}}]
    producer = operators.certificate("www", "kitchen-tls", broken=broken)
    if broken:
        return [user, producer]
    return [user, producer, new("Secret", "kitchen-tls")]


def sleeping_database(*, broken: bool) -> list[Json]:
    """A gate waits for a hibernated database. Even the healthy one has no pod for `loans-ro`."""
    database = operators.database("loans", hibernated=broken)
    primary = {"cnpg.io/cluster": "loans", "cnpg.io/instanceRole": "primary"}
    replica = {"cnpg.io/cluster": "loans", "cnpg.io/instanceRole": "replica"}
    objects = [
        database,
        owned(database, _service("loans-rw", 5432, selector=primary)),
        owned(database, _service("loans-ro", 5432, selector=replica)),
        _client("library", "tcp://loans-rw:5432"),
    ]
    if broken:
        return objects
    pod = new("Pod", "loans-1", spec=_pod_spec(_deployment("loans")))
    pod["metadata"]["labels"] = primary
    return [*objects, owned(database, pod)]


def unknown_operator(*, broken: bool) -> list[Json]:
    """An operator that we do not know has created a Service, but no pods. Nobody waits for it."""
    ready = condition("Ready", "True", "Running")
    if broken:
        ready = condition("Ready", "False", "Failed", "the licence has expired")
    spooler = custom("Spooler", "prints", {}, {"conditions": [ready]})
    objects = [spooler, owned(spooler, _service("plotter"))]
    if broken:
        return [*objects, _deployment("museum")]
    return [*objects, owned(spooler, _deployment("plotter"))]


def webhook(*, broken: bool) -> list[Json]:
    """A webhook's server is down. That is harmless only with `failurePolicy: Ignore`."""
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"]}
    hook = {
        "name": "pods.policy.example.org",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "failurePolicy": "Fail" if broken else "Ignore",
        "timeoutSeconds": 1,
        "clientConfig": {"service": {"namespace": ELSEWHERE, "name": "warden"}},
        "rules": [{**rule, "operations": ["CREATE"]}],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": HOME}},
        "objectSelector": {"matchLabels": {"app": "nursery"}},
    }
    version = "admissionregistration.k8s.io/v1"
    return [
        new("ValidatingWebhookConfiguration", HOME, version, webhooks=[hook]),
        *_elsewhere(_deployment("warden", **ABSENT_IMAGE), _service("warden", 443)),
        _deployment("nursery"),
    ]


def load_balancer(*, broken: bool) -> list[Json]:
    """A LoadBalancer has no address."""
    service = _service("opera", type="LoadBalancer", allocateLoadBalancerNodePorts=False)
    if not broken:
        service["status"] = {"loadBalancer": {"ingress": [{"hostname": "lb.example"}]}}
    return [_deployment("opera"), service]


def strange_status(*, broken: bool) -> list[Json]:
    """An ExternalSecret has an invented status, which shows neither success nor failure."""
    producer = operators.external_secret("riddle", "quiz-login", broken=False)
    if broken:
        producer["status"] = {"lunarCycle": "waxing"}
    return [_deployment("quiz"), producer]


def namesake(*, broken: bool) -> list[Json]:
    """A Service is missing. An unrelated namespace has one with the same name."""
    objects = [_client("radio", "tunes:80"), *_elsewhere(*_server("tunes"))]
    if broken:
        return objects
    return [*objects, *_server("tunes")]


def harmless_policy(*, broken: bool) -> list[Json]:
    """Connections time out, because the server has lost its routes. A policy allows everything."""
    server = _deployment("vineyard")
    if broken:
        command = ["sh", "-c", f"ip route flush dev eth0 && {SERVE}"]
        rights = {"runAsUser": 0, "capabilities": {"add": ["NET_ADMIN"]}}
        server = _deployment("vineyard", command=command, securityContext=rights)
    spec: Json = {"podSelector": {}, "ingress": [{}], "egress": [{}]}
    policy = new("NetworkPolicy", "allow-all", "networking.k8s.io/v1", spec=spec)
    return [policy, server, _service("vineyard"), _client("tavern", "vineyard:80")]


def failed_database() -> list[Json]:
    """The owner of a Database does not exist in the real CloudNativePG Cluster `pg`."""
    spec = {"cluster": {"name": "pg"}, "name": "orders", "owner": "nobody"}
    return [new("Database", "orders", "postgresql.cnpg.io/v1", spec=spec)]


def fenced() -> list[Json]:
    """A client waits for the real CloudNativePG Cluster `pg`, which the test has fenced."""
    return [_client("web", "pg-rw:5432")]
