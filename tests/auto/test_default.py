"""Without a target, the gate runs `auto`. It exits with status 2 rather than check nothing."""

from unittest.mock import patch

import pytest

from harness.process import call
from service_precheck import UsageError, check, wait
from service_precheck.cli import gate
from service_precheck.reading import expanded, parse_all
from tests.discovery.examples import nodes, variables

REDIS = "REDIS_URL=redis://cache"
POD = "KUBERNETES_SERVICE_HOST=10.96.0.1"
MANY = " | ".join(f"URL_{number}=redis://kv{number}" for number in range(51))


def awaited(words, settings=REDIS):
    """Return the names of the targets that the gate would wait for, or its exit status."""
    with patch.object(gate, "wait") as waiting, patch.object(gate, "execute"):
        status = gate.run(words, variables(settings))
    return [node.name for node in waiting.call_args.args[0].members] if waiting.called else status


@pytest.mark.parametrize("words", [[], ["--", "my-app"], ["--timeout=5m"], ["auto#login#required"]])
def test_no_target_means_auto(words):
    """An init container without `args` has the first form."""
    assert awaited(words) == ["redis://cache:6379/"]


@pytest.mark.parametrize(
    ("words", "more", "expected"),
    [
        (["api:80"], "A=1", ["api:80"]),
        ([], "PRECHECK_TARGETS=api:80", ["api:80"]),
        (["auto"], "PRECHECK_TARGETS=api:80", ["api:80", "redis://cache:6379/"]),
        ([], "PRECHECK_TARGETS=", 2),
        (["--from=/dev/null"], "A=1", 2),
        (["--allow-empty"], "A=1", []),
    ],
)
def test_a_list_never_implies_auto(words, more, expected):
    """An empty one is more likely an accident."""
    assert awaited(words, f"{REDIS} | {more}") == expected


def test_an_empty_annotation_never_implies_auto(tmp_path):
    """The Component adds its gate to pods without the annotation, too."""
    (tmp_path / "wait-for").touch()
    assert awaited([f"--annotations={tmp_path}"]) == []


def test_the_subcommands():
    """`rbac` runs elsewhere than the application, so it still needs targets."""
    assert "redis://cache:6379/" in call("explain", env=variables(REDIS)).stdout
    assert "[refused]" in call("check", env={"REDIS_URL": "redis://127.0.0.1:1"}).stdout
    assert "there is no target" in call("rbac", env=variables(REDIS)).stderr


@pytest.mark.parametrize(
    "settings",
    [
        "A=1",
        "DB_HOST=",
        "DATABASE_URL=changeme",
        "API_URL=http://api",
        "S3_ENDPOINT=http://minio:9000",
        "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092",
        "SQLITE_VERSION=3.45 | TOOLS=sqlite3",
    ],
)
def test_no_server_is_an_error(settings):
    """It is not one beside another target, or if the user wants a start in any case."""
    with pytest.raises(UsageError, match="auto found no database"):
        nodes(settings, "auto")
    assert len(nodes(settings, "auto", "api:80")) == 1
    assert [node.name for node in nodes(settings, "auto#timeout=3m")] == ["auto"]
    assert not nodes(settings, "auto#optional")


@pytest.mark.parametrize(
    ("words", "settings", "expected"),
    [
        (["--allow-empty", "auto", "--", "my-app"], "TZ=UTC", []),
        (["auto", "--", "my-app"], "PRECHECK_ALLOW_EMPTY=true", []),
        (["--allow-empty", "auto#timeout=1m"], "TZ=UTC", []),
        (["--allow-empty", "auto", "--", "my-app"], REDIS, ["redis://cache:6379/"]),
        (["--allow-empty", "auto#required"], "TZ=UTC", 2),
        (["--allow-empty", "auto"], "DB_HOST=$(PG_HOST)", 2),
    ],
)
def test_auto_may_find_nothing(words, settings, expected):
    """An image for others must start before its setup wizard, but not with a broken address."""
    assert awaited(words, settings) == expected


def test_the_note_about_nothing():
    """The gate says that it protects nothing."""
    root = expanded(parse_all([("auto", "")]), {}, may_be_empty=True)
    assert "found no database" in root.notes[0]


@pytest.mark.parametrize("has_command", [True, False])
def test_the_advice_for_no_server(has_command, capfd):
    """A command gets the gate's own variables, so none can be missing."""
    assert awaited(["--", "my-app"] if has_command else [], "TZ=UTC") == 2
    error = " ".join(capfd.readouterr().err.split())
    assert ("write --allow-empty auto" in error) == has_command
    assert ("give the gate the application's variables" in error) != has_command


def test_no_advice_hides_a_wrong_setting(capfd):
    """With `--allow-empty`, the application would start without its database."""
    assert awaited(["--", "my-app"], "DB_HOST= | DB_PASSWORD=pw") == 2
    assert "--allow-empty" not in capfd.readouterr().err


def test_a_command_without_a_target(capfd):
    """`--allow-empty` alone is for an empty list, so the gate says what is missing."""
    assert awaited(["--allow-empty", "--", "my-app"]) == []
    assert "add auto" in " ".join(capfd.readouterr().err.split())


@pytest.mark.parametrize("function", [wait, check])
def test_no_server_in_the_library(function):
    """An empty list of targets does not mean `auto` there."""
    with patch.dict("os.environ", clear=True):
        with pytest.raises(UsageError, match="found no database"):
            function("auto")
        with pytest.raises(UsageError, match="no target"):
            function()


@pytest.mark.parametrize(
    "settings",
    [
        "DATABASE_URL=sqlite:///data/app.db",
        "DATABASE_URL=file:./dev.db",
        "DATABASE_URL=shop.sqlite3",
        "DB_CONNECTION=sqlite",
        "DB_SQLITE_POOL_SIZE=2",
        "DB_TYPE=sqlite | DB_HOST=db",
        "DB_ENGINE=django.db.backends.sqlite3",
        "DB_PATH=/data/shop.db",
        "ConnectionStrings__Shop=Data Source=shop.db;Cache=Shared",
        "SPRING_DATASOURCE_URL=jdbc:h2:mem:shop",
        "DB_HOST=/var/run/postgresql",
        "DATABASE_URL=postgres:///shop",
        "DATABASE_URL=postgres://app@:5432/shop?host=/cloudsql/a:b:c",
        "DATABASE_URL=mysql://db/shop?socketPath=/run/mysqld.sock",
        "REDIS_URL=unix:///run/redis.sock",
        f"DB_HOST=localhost | {POD}",
        "DB_HOST=${PG_HOST}",
        "DB_HOST=$PG_HOST",
        "DB_HOST=db | DB_PORT=${PG_PORT}",
        "DATABASE_URL=jdbc:postgresql://${DB_SERVICE}/shop",
        "DATABASE_URL=vault:secret/data/shop#url",
        "DATABASE_URL=op://shop/db/url",
        "DATABASE_URL=libsql://shop.example",
        "CACHE_HOST=cache",
        "REDIS_HOST=$(OLD) | REDIS_ENABLED=false",
        "REDIS_HOST=old\n | REDIS_ENABLED=false",
    ],
)
def test_a_healthy_application_without_a_server_to_check(settings):
    """The gate opens, and its note names the setting."""
    assert awaited([], settings) == []
    explained = call("explain", env=variables(settings)).stdout
    assert "skipped" in explained
    assert "status 2" not in explained


@pytest.mark.parametrize(
    ("settings", "words"),
    [
        ("DB_HOST=$(PG_HOST)", "DB_HOST: it has a $(NAME) that nothing has replaced"),
        ("DB_HOST=db | DB_PORT=$(PG_PORT)", "DB_HOST: DB_PORT has a $(NAME)"),
        ("DATABASE_URL=$(URL)", "$(NAME)"),
        ("DB_HOST=db\n", "DB_HOST: its host ends with a line break"),
        ("REDIS_HOST=Cache.shop\r", "REDIS_HOST: its host ends with a line break"),
        ("STORE=postgres://app:tulip7@$(PG_HOST):5432/shop", "$(NAME)"),
        ("DATABASE_URL=postgres://app:tulip7@:5432/shop", "it has no host before its port"),
        ("DATABASE_URL=postgres://app:tulip7@:/shop", "it has no host"),
        ("DATABASE_URL=postgres://app:tulip7@db:99999/shop", "it has a port above 65535"),
        ("DB_HOST=db | DB_PORT=543200", "DB_PORT has a port above 65535"),
        ("DB_HOST=-postgresql", "its host begins with"),
        ("DATABASE_URL=postgres://app:tulip7@.shop.svc/shop", "its host begins with"),
        ("DB_HOST=<no value>", "it contains <no value>"),
    ],
)
def test_a_broken_address_is_an_error(settings, words):
    """Another server does not hide it, and the error shows a way out that works."""
    with pytest.raises(UsageError) as error:
        nodes(f"{settings} | {REDIS}", "auto", "api:80")
    way_out = f"auto#ignore={settings.partition('=')[0]}"
    assert words in str(error.value)
    if not settings.startswith(("DB_", "DATABASE_")):
        assert way_out in str(error.value)
    assert "tulip7" not in str(error.value)
    assert len(nodes(f"{settings} | {REDIS}", "auto", way_out)) == 1
    assert not nodes(settings, way_out)
    assert len(nodes(f"{settings} | {REDIS}", "auto#timeout=3m")) == 2
    assert "exits with status 2" in call("explain", env=variables(settings)).stdout


@pytest.mark.parametrize(
    ("more", "is_offered"),
    [(REDIS, False), ("PGHOST=db", True), ("DATABASE_URL=sqlite:///shop.db", True)],
)
def test_no_error_proposes_to_ignore_the_only_database(more, is_offered):
    """The application would start without any."""
    with pytest.raises(UsageError) as error:
        nodes(f"DB_HOST=$(PG_HOST) | {more}", "auto")
    assert ("auto#ignore=DB_HOST" in str(error.value)) == is_offered


def test_too_many_servers_are_an_error():
    """The gate would open without checking the last ones."""
    with pytest.raises(UsageError, match="at most 50"):
        nodes(MANY, "auto")


def test_a_file_may_have_placeholders_of_any_form(tmp_path):
    """Only Kubernetes would have replaced `$(NAME)` in a variable."""
    (tmp_path / "app.yaml").write_text("db: {host: $(PG_HOST)}")
    assert not nodes("A=1", f"auto#file={tmp_path}/app.yaml")
