"""Text from the cluster can neither show a secret nor control the answer."""

from urllib.parse import quote

import pytest

from tests.stack.snapshot import Snapshot
from tests.stack.why.situations import with_log


def test_text_from_the_cluster_is_escaped() -> None:
    """A log cannot run commands of a terminal or of a CI system."""
    snapshot = Snapshot.of("crash-with-last-words")
    snapshot.logs = dict.fromkeys(snapshot.logs, "error \x1b]0;title\x07 ##vso[task.complete]\n")
    assert r"error \x1b]0;title\x07 \x23\x23vso[task.complete]" in snapshot.text("web")


@pytest.mark.slow
@pytest.mark.parametrize(
    "log",
    [
        '{"v":1,"event":"change","ready":false,"name":"a","seen":"x","cause":"x; evil"}',
        '{"v":1,"event":' + "[" * 100_000,
        "2026-12-25T03:00:00Z waiting: jdbc:db://db/x?password=hunter2 refused [refused]",
        "".join(f"cannot connect to a.n{number}:80 " for number in range(500)),
    ],
    ids=["cause", "nested", "name", "namespaces"],
)
def test_hostile_logs(log: str) -> None:
    """A log can neither write the next step, nor show a secret, nor cause any number of
    requests."""
    snapshot = with_log(Snapshot.of("somebody-elses-wait-loop"), "cart", log)
    snapshot.manifest("Pod", "cart")["spec"]["initContainers"][0]["command"] = ["/setup"]
    assert "hunter2" not in snapshot.text("cart") + str(snapshot.document("cart"))
    assert "evil" not in snapshot.answer("cart").explanations[0].cause.command
    assert len(set(snapshot.requests)) < 200


def test_secrets_in_events() -> None:
    """Kubernetes may repeat a secret, too."""
    snapshot = Snapshot.of("daemonset-lacks-a-host-path")
    for event in (
        resource for resource in snapshot.objects if resource.get("reason") == "FailedMount"
    ):
        event["message"] = "mount -t cifs -o username=a,password=hunter2 failed"
    assert "mount -t cifs -o username=a,password=*** failed" in snapshot.text("shop")


@pytest.mark.parametrize(
    "log",
    ["error: {VALKEY_HOST} refuses {DB_PW}", "error: VALKEY_HOST={VALKEY_HOST} DB_PW={DB_PW}"],
)
def test_the_values_of_variables_in_a_log(log: str) -> None:
    """The name of a variable decides, with or without that name in the log."""
    variables = {"DB_PW": "Tulip7Rose9", "VALKEY_HOST": "sessions"}
    snapshot = with_log(Snapshot.of("crash-with-last-words"), "", log.format(**variables))
    env = [{"name": name, "value": value} for name, value in variables.items()]
    for pod in (resource for resource in snapshot.objects if resource["kind"] == "Pod"):
        pod["spec"]["containers"][0]["env"] = env
    assert log.format(DB_PW="***", VALKEY_HOST="sessions") in snapshot.text("web")


START, END = "Kq7mWx2RbT", "tulip4rose9"
PASSWORD = f"{START}/p9&z@{END}"


def variable(name, value):
    return {"env": [{"name": name, "value": value}]}


def answer_with(fields, log):
    """Return both forms of the answer about a container that has crashed."""
    snapshot = with_log(Snapshot.of("crash-with-last-words"), "", log)
    for pod in (resource for resource in snapshot.objects if resource["kind"] == "Pod"):
        pod["spec"]["containers"][0] |= fields
    return snapshot.text("web") + str(snapshot.document("web"))


@pytest.mark.parametrize(
    "fields",
    [
        variable("DB_PASSWORD", PASSWORD),
        variable("DATABASE_URL", f"postgres://app:{PASSWORD}@db/shop"),
        variable("DATABASE_URL", f"postgres://app:{quote(PASSWORD, safe='')}@db/shop"),
        variable("DSN", f"app:{PASSWORD}@tcp(db:3306)/shop"),
        variable("STORE", f"Host=db;Password='{PASSWORD}';Database=shop"),
        variable("SETTINGS", f'{{"db": {{"password": "{PASSWORD}"}}}}'),
        {"args": ["--db-password", f"'{PASSWORD}'"]},
    ],
    ids=["variable", "url", "encoded", "go", "dotnet", "json", "argument"],
)
@pytest.mark.parametrize(
    "line",
    [
        f"ValueError: Port could not be cast to integer value as '{START}'",
        f"Error: cannot log in with app and {quote(PASSWORD, safe='')}",
        f'{{"level":"error","text":"no login with {START}/p9\\u0026z@{END}"}}',
        f"Error: getaddrinfo ENOTFOUND {END}",
    ],
    ids=["start", "percent", "json", "host"],
)
def test_a_changed_password_from_the_spec(fields, line):
    """Programs cut and encode a password that they cannot parse."""
    answer = answer_with(fields, line)
    assert "***" in answer
    assert START not in answer
    assert END not in answer


@pytest.mark.parametrize(
    ("fields", "word"),
    [
        (variable("DB_PASSWORD", "/run/secrets/db"), "/run/secrets/db"),
        (variable("DATABASE_URL", "postgres://app:$(DB_PW)@db/shop"), "$(DB_PW)"),
        ({"args": ["sh", "-c", "PGPASSWORD=$DB_PW psql -h db-0.shop"]}, "db-0.shop"),
        (variable("MAIL_FROM", "no-reply@shop.example"), "no-reply"),
    ],
)
def test_other_values_stay(fields, word):
    """They often show what is wrong."""
    assert f"cannot use {word}" in answer_with(fields, f"error: cannot use {word}")


def test_a_password_from_the_spec_in_an_event():
    """An event has no label before it."""
    snapshot = Snapshot.of("daemonset-lacks-a-host-path")
    for resource in snapshot.objects:
        if resource.get("reason") == "FailedMount":
            resource["message"] = f"mount //app%25{START}@files failed"
        elif resource["kind"] in ("Pod", "DaemonSet"):
            spec = resource["spec"].get("template", resource)["spec"]
            spec["containers"][0] |= variable("SMB_PASS", START)
    assert "***@files failed" in snapshot.text("shop")


@pytest.mark.parametrize("password", ["--Xk29sLq7", "$ECRETWORD", "/Xk2/9sLq7"])
def test_a_password_that_resembles_something_else(password):
    """Only a command has flags and a shell's variables."""
    assert password not in answer_with(variable("DB_PASSWORD", password), f"error: {password}")


def test_the_name_of_a_secret_stays():
    """It may be the object that is missing."""
    fields = {
        "args": ["--tls-secret", "web-certs"],
        "envFrom": [{"secretRef": {"name": "web-certs"}}],
    }
    assert "cannot read web-certs" in answer_with(fields, "error: cannot read web-certs")


@pytest.mark.parametrize(
    "variables",
    [
        {"DATABASE_URL": "postgres://keycloak:keycloak@keycloak-db/shop"},
        {"DB_HOST": "keycloak-db", "DB_PASSWORD": "keycloak"},
        {"DB_HOST": "keycloak-db", "DB_PASSWORD": "keycloak-db-secret"},
    ],
)
def test_a_password_that_resembles_the_host(variables):
    """The answer still names the server."""
    env = [{"name": name, "value": value} for name, value in variables.items()]
    answer = answer_with({"env": env}, "Error: getaddrinfo ENOTFOUND keycloak-db")
    assert "cannot reach keycloak-db" in answer


@pytest.mark.parametrize(
    "other", [f"https://{START}:@api/v1", f"https://app:pw@api/{START}", f"{START}_production"]
)
def test_a_token_that_another_variable_repeats(other):
    """Only a host is public."""
    env = [{"name": "API_TOKEN", "value": START}, {"name": "DB_NAME", "value": other}]
    assert START not in answer_with({"env": env}, f"error: 401 for {START}")
