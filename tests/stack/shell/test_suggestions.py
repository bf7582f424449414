"""The targets that a message suggests in place of a command."""

import shlex

import pytest

from harness.command_line import understand
from service_precheck.core.errors import UsageError, suggestion
from service_precheck.stack.shell.suggestions import suggest
from tests.protocols.kube.documented import TRANSLATIONS


@pytest.mark.parametrize(
    ("command", "targets"),
    [
        *TRANSLATIONS,
        ("kubectl get secret tls", "kube://secret/tls#exists"),
        ("oc -n shop wait pod/a pod/b", "kube://shop/pod/a kube://shop/pod/b"),
        ("for h in a b; do until nc -z $h 80; do echo no; sleep 1; done; done", "a:80 b:80"),
        ("while ! nc -z $(HOST) $PORT; do :; done", "env(HOST):env(PORT)"),
        ("while nc -z db 80; do :; done", "not(db:80)"),
        ("while !</dev/tcp/db/80; do :; done", "db:80"),
        ("while ! > /dev/tcp/db/80; do :; done", "db:80"),
        ("nslookup db.$(cat /run/secrets/kubernetes.io/serviceaccount/namespace).svc", "db"),
        ("while [ ! -e /done ]; do :; done", "file:///done"),
        ("until psql $DATABASE_URL; do :; done", "env(DATABASE_URL)"),
        ("curl -fkL https://api", "https://api#insecure#redirects=any"),
        ("redis-cli -a word ping", "redis://localhost#password-file=PATH"),
        ("mongosh --host db --quiet", "mongodb://db"),
        ("cqlsh db 9042", "cassandra://db:9042"),
        ("etcdctl --endpoints http://db:2379 endpoint health", "etcd://db:2379"),
        ("grpc_health_probe -addr=api:50051", "grpc://api:50051"),
        ("wait-on tcp:3000", "localhost:3000"),
        ("npx wait-on tcp:db:5432 tcp:$PORT", "db:5432 localhost:env(PORT)"),
        ("wait-on http-get://api/up https://web", "http://api/up https://web"),
        ("wait-on socket:/run/a file:/done /built", "unix:///run/a file:///done file:///built"),
        ("wait-on -r tcp:3000", "not(localhost:3000)"),
        ("wait-port 3000", "localhost:3000"),
        ("wait-port :3000", "localhost:3000"),
        ("nc -z tcp 80", "tcp://tcp:80"),
        ("nslookup demo", "dns://demo"),
    ],
)
def test_targets(command: str, targets: str) -> None:
    """These suggestions leave nothing out."""
    translation, _, _ = str(suggest([command])).partition("; but in a long-running pod")
    assert translation.endswith(suggestion(*targets.split()))


@pytest.mark.parametrize(
    ("command", "part"),
    [
        ("pg_isready -h db -d shop", "the database"),
        ("curl -X PUT http://api", "the option -X"),
        ("curl --new-option value http://api", "the option --new-option"),
        ("curl http://api | grep ok", "the test of the output"),
        ("curl http://api/?a=1", "the credentials or the query in the URL"),
        ("psql -h db -c 'select * from t'", "the query"),
        ("wait-for-it db:80 -- serve", "other commands"),
        ("nc -z a 80 || nc -z b 80", "the script's conditions and alternatives"),
        ("nc -z a 80; nc -z $(find-host) 80", "other commands, a wait"),
        ("nc -z db ${PORT:-80}", "the defaults of variables"),
    ],
)
def test_omissions(command: str, part: str) -> None:
    """A suggestion names what it leaves out."""
    assert str(suggest([command])).endswith(f"(this suggestion leaves out {part})")


@pytest.mark.parametrize(
    "command",
    [
        "curl -u hunter2: http://api",
        "curl -H 'Authorization: Bearer hunter2' http://api",
        "curl --oauth2-bearer hunter2 api",
        "curl http://hunter2@api/?token=hunter2",
        "curl http://app:a/hunter2,hunter2@api",
        "curl http://api:80/?token=a@hunter2",
        "curl http://api | grep hunter2",
        "TOKEN=hunter2; curl http://api/$TOKEN",
        "mysql -h db -u app -p hunter2",
        "mysql -h db -u app -pa;hunter2",
        "mysql -h db -u app '-p$hunter2' --passwordhunter2",
        "PGPASSWORD=hunter2 psql 'host=db password=hunter2'",
        "redis-cli -u redis://hunter2@cache auth hunter2",
        "wait4x mysql 'app:hunter2@tcp(db:3306)/shop'",
        "wait-for-it db:80 -- serve hunter2",
        "kubectl wait --token hunter2 job a",
        "kubectl wait secret/a --for=jsonpath={.data.a}=hunter2",
    ],
)
def test_no_secrets(command: str) -> None:
    """No suggestion shows a secret, whether the command is one argument or several."""
    assert "hunter2" not in f"{suggest([command])} {suggest(shlex.split(command))}"


@pytest.mark.parametrize(
    "arguments",
    [
        "",
        "db:x",
        "service db:80",
        "http db:80",
        "mysql redis --bad",
        "'any(a, b'",
        "http://api/sh --bad",
        "http://a/curl db:80",
        "mongo db:80 --bad",
        "waiter db:80 --bad",
        "exec:///bin/sh",
    ],
)
def test_targets_are_not_commands(arguments: str) -> None:
    """An error in ordinary arguments keeps its own message."""
    assert suggest(shlex.split(arguments)) is None


@pytest.mark.parametrize(
    "start",
    [
        "while nc -z db 80; [ $? != 0 ]; do :; done",
        "while nslookup db | grep NXDOMAIN; do :; done",
        "while true; do if [ ! -f /done ]; then sleep 1; else break; fi; done",
        "if [ -f /extra ]; then cat /extra; fi",
        "[ -d /data ] || mkdir /data",
    ],
)
def test_unclear_goals(start: str) -> None:
    """A suggestion contains neither the opposite of a wait nor an optional file."""
    error = suggest([f"{start}; until nc -z db 80; do :; done"])
    assert "write db:80 (this suggestion leaves out" in str(error)


def test_a_loop_with_an_unknown_program() -> None:
    """The message refers to the documentation."""
    assert "guides/charts" in str(suggest(["until ./check; do sleep 1; done"]))


@pytest.mark.parametrize(
    "arguments",
    [
        "alembic upgrade head",
        "db:5432 alembic upgrade head",
        "python manage.py migrate",
        "db:5432 python manage.py migrate",
        "npm start",
        "db:5432 npm start",
        "airflow db check",
        "bundle exec rake",
        "npx prisma migrate deploy",
        "rabbitmqctl status",
        "kubectl version",
        "CMD redis-cli ping",
        "ping db",
    ],
)
def test_a_command_that_consists_of_valid_targets(arguments: str) -> None:
    """A forgotten `--` is an error, and not an endless wait for DNS names."""
    with pytest.raises(UsageError, match="this is a command"):
        understand(arguments.split(), {})


@pytest.mark.parametrize(
    "arguments",
    ["airflow db", "flask db redis", "ping db:80", "db ping", "dns://npm start", "db -- npm start"],
)
def test_hosts_with_the_names_of_programs(arguments: str) -> None:
    """Services often have the name of their program."""
    assert understand(arguments.split(), {}).root.members
