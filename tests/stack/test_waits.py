"""What containers wait for: gates wherever they run, and the loops of other people."""

import pytest

from harness.builders import Json, graph_of, headless, service, shell, three, with_pod, workload
from service_precheck.stack.lint.rules import findings
from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.containers.gates import is_gate

OTHERS = (workload("db"), service("db"), service("my-db", "db"), workload("seed", kind="Job"))


def waits_of(container: Json, *more: Json, **pod: object) -> str:
    """Return the targets of an init container. A question mark follows each guess."""
    waiter = with_pod(workload("a"), initContainers=[container], **pod)
    graph = graph_of(waiter, service("a"), *OTHERS, *more)
    (waits, *_) = graph.waits.values()
    return " ".join(f"{wait.node}{'?' * (not wait.is_sure)}" for wait in waits)


@pytest.mark.parametrize(
    ("script", "targets"),
    [
        ("until nc -z db 80; do sleep 10; done", "db:80"),
        ("until nc -z a 80; do echo waiting for a; done", "a:80"),
        ("until nc -z gone 6379; do echo waiting for other 1000; done", "gone:6379"),
        ("until pg_isready -h db -U app -p 5432; do :; done", "db:5432"),
        ("until pg_isready -h gone; do :; done", "gone"),
        ("until mysqladmin ping -h db -p1234; do :; done", "db"),
        ("until mysqladmin ping -hdb -P3306; do :; done", "db:3306"),
        ("until pg_isready -hgone -p5432; do :; done", "gone:5432"),
        ("ls /var/lib/mysql -hl; du -hs", ""),
        ("wait-for-port --host=db \\\n --port=80", "db:80"),
        ("until echo > /dev/tcp/db/80; do :; done", "db:80"),
        ("until echo ruok | nc db 2181; do :; done", "db:2181"),
        ("until nslookup gone; do :; done", "gone"),
        ("until nslookup db.default.svc; do sleep 5; done", "db.default.svc"),
        (
            (
                "until nslookup db.$(cat "
                "/var/run/secrets/kubernetes.io/serviceaccount/namespace).svc; do :; done"
            ),
            "db.default.svc",
        ),
        ("until curl -u admin:1234 http://db/ready; do :; done", "db:80"),
        ("until curl http://admin:12/34@db:81/; do :; done", "db:81"),
        ('H=db; until nc -z "$H" "${P:-80}"; do :; done', "db:80"),
        ("until nc -z $MY_DB_SERVICE_HOST $MY_DB_SERVICE_PORT; do :; done", "my-db:80"),
        ("until nc -z db-$i.db 80; do :; done", "db:80"),
        ('H=db-${i}.db; until nc -z "$H" 80; do :; done', "db:80"),
        ("until nc -z a-$i.a 80; do :; done", ""),
        ("until nc -z db-$i.db-backup 80; do :; done", ""),
        ("for i in 0 1; do until nc -z db-$i.db 80; do :; done; done", "db-0.db:80 db-1.db:80"),
        ("for i in $(seq 0 1); do nc -z db-${i}.db 80; done", "db-0.db:80 db-1.db:80"),
        ("for i in {1..2}; do nc -z db-$i.db 80; done", "db-1.db:80 db-2.db:80"),
        ("until nc -z ${UNKNOWN}db 80; do :; done", ""),
        ("until curl http://db:$UNKNOWN/; do :; done", "db"),
        ("until curl https://kubernetes.default.svc/; do :; done", ""),
        ("wait-for-port --state=open 8080", ""),
        ("while true; do port=$(get a or 5672); done", ""),
        ("chmod 755 db; timeout 3600 true # like db:80", ""),
        ("until chown -R db:1000 /data; do :; done", ""),
        ("rsync --chown=db:1000 /from /to", ""),
        # Objects
        ("kubectl wait --for=condition=complete job/seed", "kube://job/seed"),
        ("kubectl -n other wait --for=condition=complete job/x", "kube://other/job/x"),
        ("kubectl rollout status deploy db", "kube://deployment/db"),
        ("kubectl wait --for=condition=ready pod -l app=db", "kube://deployment/db"),
        ("kubectl wait --for=delete job/seed", ""),
        # Perhaps no waits
        ("sed -i s,HOST,db:80, app.conf", "db:80?"),
        ("nc -z db 80 || true", "db:80?"),
        ("for i in 1 2 3; do nc -z db 80 && break; done", "db:80?"),
        ('hosts=("my-db"); check', "my-db?"),
    ],
)
def test_commands(script: str, targets: str) -> None:
    """A name counts only where a host or an object can be."""
    assert waits_of(shell(script)) == targets


@pytest.mark.parametrize(
    ("script", "targets"),
    [
        ("until nc -z db 80; do :; done; exec serve --peer http://a", "db:80 a:80?"),
        ("until nc -z db 80; do :; done; serve --store mysql --host a --port 80", "db:80 a:80?"),
        ("until pg_isready -h db; do :; done; serve --store db:80", "db db:80?"),
        ("until nc -z db 80; do :; done; serve --watch job/seed", "db:80 kube://job/seed?"),
        ("precheck -t 30s db:80 -- serve", "db:80"),
        ("precheck wait db:80", "db:80"),
        ("precheck help db", ""),
        ("/bin/wait-for-it.sh -t 0 db:80 -- serve --url http://a", "db:80 a:80?"),
        ("./wait-for-db.sh db:80 serve --url http://a", "db:80 a:80?"),
        ("dockerize -wait tcp://db:80 -wait http://my-db serve http://a", "db:80 my-db:80 a:80?"),
        ("wait4x tcp db:80 -- serve a:80", "db:80 a:80?"),
        ("until curl http://db/join -d me=http://a; do :; done", "db:80 a:80?"),
        ("until curl --data http://a $REGISTRY; do :; done", "a:80?"),
        ("until curl -H 'X-Next: http://a' $REGISTRY; do :; done", "a:80?"),
        ('until curl -H "Key: $(cat /key)" http://db; do :; done', "db:80"),
        ("until psql -h db -c 'select http://a'; do :; done", "db a:80?"),
        ("until psql postgres://app@db:80/x; do :; done", "db:80"),
        ("sed -i s#PEER#http://a:80# app.conf", "a:80?"),
        ("while ! nc -z db 80 || ! timeout 5 nc -z my-db 80; do :; done", "db:80 my-db:80"),
        ("while [ $(curl -s http://db) != ok ]; do :; done", "db:80"),
        ("while ! echo > /dev/tcp/db/80; do :; done", "db:80"),
        # Each way out of a loop is enough.
        ("while true; do nc -z a 80 && break; nc -z db 80 && break; sleep 1; done", "a:80? db:80?"),
        ("until nc -z a 80; do if nc -z db 80; then exit 0; fi; done", "a:80? db:80?"),
        (
            "while :\ndo\n nc -z a 80 && break\n [ -f /done ] && break\ndone; nc -z db 80",
            "a:80? db:80",
        ),
        (
            "while :; do nc -z a 80 && break; done; while true; do nc -z db 80 && break; done",
            "a:80 db:80",
        ),
        ("until nc -z a 80; do while :; do nc -z db 80 && break; done; done", "a:80 db:80"),
        # With these options, curl connects to another address than the one in its URL.
        ("until curl --connect-to db:80:db:5433 http://db/; do :; done", "db:80?"),
        ("until curl 'http://db/?a=1&b=2' --resolve db:80:10.0.0.1; do :; done", "db:80?"),
        ("until curl --unix-socket /run/s http://db/; do :; done", "db:80?"),
        ("until curl -sfx 10.0.0.1:3128 http://db/; do :; done", "db:80?"),
        ("until curl http://db/ --proxy $P && curl http://a; do :; done", "db:80? a:80"),
        ("until curl -X GET --noproxy '*' http://db/ | grep -x ok; do :; done", "db:80"),
        # These loops end when the host is gone.
        ("while nc -z a 80; do :; done", "a:80?"),
        ("until ! curl http://a; do :; done", "a:80?"),
        ("while (echo > /dev/tcp/a/80); do :; done", "a:80?"),
    ],
)
def test_only_the_target_of_a_client_is_sure(script: str, targets: str) -> None:
    """Other addresses in the same command are guesses, even in a container that waits."""
    assert waits_of(shell(script, "wait")) == targets


@pytest.mark.parametrize("start", ["1=1 " * 60, "wait-for " + "10.0.0.1:80 " * 35])
def test_many_arguments(start: str) -> None:
    """The search does not try each way to read them, which would take years."""
    assert waits_of(shell(f"{start}serve http://db", "wait")) == "db:80?"


def test_a_main_container_keeps_its_guesses() -> None:
    """They cause no findings, but `why` uses them."""
    main = shell("until nc -z db 80; do :; done; exec serve --peer a:80")
    graph = graph_of(with_pod(workload("a"), containers=[main]), service("a"), *OTHERS)
    (waits, *_) = graph.waits.values()
    assert [(str(wait.node), wait.is_sure) for wait in waits] == [("db:80", True), ("a:80", False)]
    assert list(findings(graph)) == []


@pytest.mark.parametrize(
    ("container", "targets"),
    [
        (shell("until nc -z $HOST $PORT; do :; done", HOST="db", PORT="80"), "db:80"),
        (shell("until nc -z db 80; do :; done", CACHE="cache:6379"), "db:80"),
        # A proxy may know other hosts than the pod does.
        (shell("until curl http://db && nc -z a 80; do :; done", http_proxy="p"), "db:80? a:80"),
        (shell("until wget -q db:80; do :; done", HTTP_PROXY="p"), "db:80?"),
        (shell("export https_proxy=$P; until curl https://db; do :; done"), "db:443?"),
        (shell("until curl http://db; do :; done", no_proxy="db"), "db:80"),
        (shell("./migrate", URL="postgres://u:p@db:80/x"), "db:80?"),
        (shell("./migrate", HOST="db"), "db?"),
        (shell("./migrate", OWN_URL="http://a", DB_USER="db", PASSWORD="db:1234"), ""),
        (shell("./check", "wait-for-db", PGHOST="gone", PGPORT="5432"), "gone:5432?"),
        (shell("until pg_isready; do :; done", PGHOST="gone", PGPORT="5432"), "gone:5432"),
        (shell("until pg_isready -h db.example.com; do :; done", PGHOST="db"), "db?"),
        (shell("/wait; ./seed $URL", WAIT_HOSTS="db:80", URL="http://a"), "a:80? db:80"),
        ({"name": "x", "image": "tools/dockerize:1", "args": ["-wait", "tcp://db:80"]}, "db:80"),
        (shell("./check", "wait", A="db:80", B="my-db:80"), "db:80? my-db:80?"),
        (shell("/wait", WAIT_HOSTS="db:80, gone:5432"), "db:80 gone:5432"),
        (
            shell("entrypoint", DEPENDENCY_SERVICE="other:x,db", DEPENDENCY_JOBS="seed"),
            "kube://other/service/x kube://service/db kube://job/seed",
        ),
        ({"name": "x", "image": "k8s-wait-for:2", "args": ["job-wr", "gone"]}, "kube://job/gone"),
    ],
)
def test_variables(container: Json, targets: str) -> None:
    """A variable that the command does not use is usually only a guess."""
    assert waits_of(container) == targets


@pytest.mark.parametrize(
    ("start", "targets"),
    [
        ("P=81;", "db:81"),
        ("export P=81\n", "db:81"),
        ("P=$(cat /port);", "db"),
        ("P+=80;", "db"),
        ('[ -n "$P" ] || P=81;', "db"),
        ("read -r name P < /port;", "db"),
        ("unset P;", "db"),
        ("for P in $PORTS; do :; done;", "db"),
        ('H="${H}-rw";', "db-rw:80"),
        ('H="$H"-rw;', "db-rw:80"),
        # These keep the values.
        ('H="${H:-other}"; P=80;', "db:80"),
        ('echo "H=$H, P=${P}"; MY_P=81;', "db:80"),
    ],
)
def test_a_script_changes_its_variables(start: str, targets: str) -> None:
    """The value in the manifest does not count if the script may replace it."""
    script = f"{start} until nc -z $H ${{P:-82}}; do :; done"
    assert waits_of(shell(script, H="db", P="80")) == targets


def test_variables_that_the_shell_does_not_insert() -> None:
    """Kubernetes replaces `$(NAME)` before the script runs, but a client reads PGHOST
    afterwards."""
    assert waits_of(shell("H=x; until nc -z $(H) 80; do :; done", H="db")) == "db:80"
    assert waits_of(shell("PGHOST=$1; until pg_isready; do :; done", PGHOST="db")) == "db?"


@pytest.mark.parametrize(
    ("script", "targets"),
    [
        (". /vault/env; until nc -z $H 80; do :; done", "db:80?"),
        ("set -a\n  source /vault/env\nuntil nc -z ${OTHER:-db} 80; do :; done", "db:80?"),
        ('eval "$(settings)"; until pg_isready; do :; done', "db?"),
        ("export $(cat .env); until nc -z $H 80; do :; done", "db:80?"),
        (". /lib.sh; until nc -z db 80 && nc -z $(H) 81; do :; done", "db:80 db:81"),
        ("cp -r . /to; until nc -z $H 80; do echo no source yet; done", "db:80"),
    ],
)
def test_a_script_loads_variables(script: str, targets: str) -> None:
    """A file may set any variable, so a wait that depends on one is only a guess."""
    assert waits_of(shell(script, H="db", PGHOST="db")) == targets


@pytest.mark.parametrize(
    "source",
    [
        {"env": [{"name": "P", "valueFrom": {"secretKeyRef": {"name": "s", "key": "port"}}}]},
        {"envFrom": [{"secretRef": {"name": "s"}}]},
    ],
)
def test_a_secret_may_replace_a_default(source: Json) -> None:
    """The default in `${NAME:-default}` counts only if the manifest cannot set the variable."""
    assert waits_of(shell("until nc -z db ${P:-81}; do :; done") | source) == "db"


@pytest.mark.parametrize(
    ("script", "targets"),
    [
        ("until curl -k https://db:8443/ || curl http://db/; do :; done", "db:8443? db:80?"),
        ("until nc -z db 81 ||\n  nc -z db 80; do :; done", "db:81? db:80?"),
        ("until (echo > /dev/tcp/db/80) || (echo > /dev/tcp/a/80); do :; done", "db:80? a:80?"),
        ("while ! nc -z db 81 && ! nc -z db 80; do :; done", "db:81? db:80?"),
        ("until nc -z db 80 || [ $n = 9 ]; do :; done", "db:80?"),
        ("kubectl wait job/x || kubectl wait job/seed", "kube://job/x? kube://job/seed?"),
        ("nc -z db 81 || nc -z db 80; until nc -z db 82; do :; done", "db:81? db:80? db:82"),
        # These need every target.
        ("until nc -z db 81 && nc -z db 80; do :; done", "db:81 db:80"),
        ("nc -z db 80 || exit 1", "db:80"),
        ("nc -z db 80 || { echo down >&2; exit 1; }", "db:80"),
    ],
)
def test_alternatives(script: str, targets: str) -> None:
    """If one of several commands is enough, none of their targets is certain."""
    assert waits_of(shell(script)) == targets


def test_config_maps() -> None:
    """Scripts and variables can come from ConfigMaps in the stack."""
    data = {"run.sh": "until nc -z $HOST $PORT; do :; done", "HOST": "db", "number": "80"}
    settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": data}
    container = shell("/scripts/run.sh") | {
        "envFrom": [{"configMapRef": {"name": "c"}}],
        "env": [{"name": "PORT", "valueFrom": {"configMapKeyRef": {"name": "c", "key": "number"}}}],
        "volumeMounts": [{"name": "v", "mountPath": "/scripts"}],
    }
    volumes = [{"name": "v", "configMap": {"name": "c"}}]
    assert waits_of(container, settings, volumes=volumes) == "db:80"
    assert waits_of(container, volumes=volumes) == ""


GATE = {"name": "main", "image": "x", "command": ["/bin/service-precheck", "b:80", "--", "serve"]}
SIDECAR = GATE | {"name": "proxy", "restartPolicy": "Always"}
OWN_PORT = {"tcpSocket": {"port": 80}}


def probed(field: str, **probe: object) -> Json:
    return {"containers": [{"name": "main", "image": "x", field: probe}]}


@pytest.mark.parametrize(
    ("pod", "is_cycle"),
    [
        ({"containers": [GATE]}, True),
        ({"containers": [GATE, shell("serve")]}, False),
        ({"containers": [GATE | {"command": ["precheck", "wait", "b:80", "--", "serve"]}]}, True),
        ({"containers": [GATE | {"command": ["precheck", "monitor", "b:80"]}]}, False),
        ({"containers": [shell("until nc -z b 80; do :; done; serve")]}, True),
        ({"containers": [shell("serve --peer b:80")]}, False),
        ({"initContainers": [SIDECAR]}, False),
        ({"initContainers": [SIDECAR | {"startupProbe": OWN_PORT}]}, True),
        ({"initContainers": [shell("./render", PEER="http://b:80")]}, False),
        ({"initContainers": [shell("until pg_isready -h b; do :; done")]}, True),
        ({"initContainers": [shell("until nslookup b; do :; done")]}, False),
        (probed("readinessProbe", httpGet={"host": "b", "port": 80}), True),
        (probed("startupProbe", tcpSocket={"host": "b", "port": 80}), True),
        (probed("readinessProbe", exec={"command": ["precheck", "check", "b:80"]}), True),
        (probed("readinessProbe", **OWN_PORT), False),
    ],
)
def test_places_to_wait(pod: Json, is_cycle: bool) -> None:
    """While `b` waits for `a`, there is a cycle if a wait for `b` holds `a` back."""
    manifests = with_pod(workload("a"), **pod), workload("b", "a:80"), service("a"), service("b")
    assert any(finding.rule == "cycle" for finding in findings(graph_of(*manifests))) == is_cycle


def test_the_first_pod_may_skip_its_wait() -> None:
    """The other pods of a StatefulSet often wait for the first."""
    script = "if [ $HOSTNAME != zk-0 ]; then until nc -z zk-0.zk 80; do :; done; fi"
    peers = with_pod(three(), initContainers=[shell(script)])
    assert list(findings(graph_of(peers, headless("zk")))) == []


def test_a_container_that_prints_the_version_is_not_a_gate() -> None:
    """With targets, `--version` is an error of a gate, or it belongs to the command."""
    assert not is_gate(Container(command=("service-precheck", "--version")))
    assert is_gate(Container(command=("service-precheck", "db:80", "node", "--version")))
    assert is_gate(Container(command=("service-precheck", "db:80", "--", "node", "--version")))
