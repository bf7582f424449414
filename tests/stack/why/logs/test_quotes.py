"""`why` quotes the lines of a log that matter, without their secrets."""

import time

import pytest

from service_precheck.kubernetes.masking import masked
from service_precheck.stack.why.logs.quotes import last_message, log_excerpt


@pytest.mark.parametrize(
    "line",
    [
        "cannot open postgres://app:hunter2@db:5432/shop",
        "cannot open postgres://app:a@b/hunter2@db:5432/shop",
        "cannot open postgres://app:my hunter2@db:5432/shop",
        "cannot open https://hunter2@git.example/repo",
        "cannot open app:hunter2@tcp(db:3306)/shop",
        "jdbc:mysql://db/shop?user=app&password=hunter2&ssl=true",
        "host=db password='a hunter2' dbname=shop",
        "Server=db;Pwd=hunter2;",
        "DB_PASSWORD=hunter2",
        "AWS_SECRET_ACCESS_KEY: hunter2",
        '{"apiKey": "a \\" hunter2", "level": "fatal"}',
        '{"msg": "bad config {\\"password\\":\\"hunter2\\"}"}',
        '{:password=>"hunter2"}',
        "DB_PASSWORD2=hunter2",
        "MAPS_API_KEY_SERVER=hunter2",
        '{"secretValue":"hunter2"}',
        '{\\"password\\":\\"a b hunter2\\"}',
        "<password>hunter2</password>",
        "[('user', 'app'), ('password', 'hunter2')]",
        "password -> hunter2",
        "password := hunter2",
        "password set to hunter2",
        "wrong password for user bob: hunter2",
        "http://api/login?user=a&password=hunter2",
        'Readiness probe failed: Get "http://10.0.0.1:81/h?auth=hunter2&x[0]=hunter2": EOF',
        "https://blob.example/a?sig=hunter2",
        "/etc/key:password=hunter2",
        "bad API key hunter2",
        "signing key: Get-hunter2",
        "api_key: Key-hunter2 (expired)",
        "index api_key: hunter2 key",
        "index api_key: duplicate-hunter2 key",
        "index api_key: duplicate key=hunter2",
        "index api_key: duplicate key hunter2",
        "settings_key: Key (password)=(x), token=hunter2",
        'load key: Get "http://app:hunter2@vault/jwt?token=hunter2": EOF',
        "Authorization: hunter2",
        "shop:hunter2@db/shop",
        "+ mysql -h db -phunter2",
        "+ curl -u app:hunter2 http://api",
        "CREATE USER app IDENTIFIED BY 'hunter2'",
        "MIIEvQIBADANBgkqhkiG9w0BAQEFAASChunter2BKcwggSjAgEAAoIBAQC7",
        "invalid token hunter2",
        'invalid secret "hunter2"',
        'secret "db-password": hunter2',
        'volume "smtp-credentials" : password=hunter2',
        "VALKEY_AUTH=hunter2",
        'service "db-password": hunter2',
        "the server refused the credentials [hunter2]",
        "add #password-file=hunter2",
        "add #password-file=PATH#password=hunter2",
        "add #password-file=PATH,password=hunter2",
        "https://app.example/#key=PATH-hunter2",
        "the password is hunter2",
        "unknown option --password hunter2",
        "Authorization: Basic hunter2",
        "rejected Bearer hunter2",
        "expired: eyJhbGciOiJIUzI1NiJ9.hunter2.c2ln",
        f"{'x ' * 985}postgres://app:hunter2-and-a-very-long-rest@db",
    ],
    ids=lambda line: line[-50:],
)
def test_secrets_are_masked(line: str) -> None:
    """A secret is masked in each of the usual spellings, even where a long line is cut."""
    assert "hunter2" not in masked(line)


@pytest.mark.parametrize(
    "line",
    [
        'FATAL: password authentication failed for user "app"',
        "Access denied for user 'app'@'10.0.0.1' (using password: YES)",
        'duplicate key value violates unique constraint "users_pkey"',
        "could not create unique index users_email_key: Key (email) is duplicated",
        "could not create unique index users_email_key: duplicate key",
        'violates unique constraint "users_email_key": duplicate key value',
        "KeyError: 'DATABASE_URL'",
        "SECRET_KEY is not set",
        "GET http://api:8080/health failed for admin@example.com",
        "the token has expired",
        "the server refused the credentials [auth-refused]",
        "the server refused the credentials [auth-refused] {host=db:5432}",
        'failed to fetch token: serviceaccounts "default" is forbidden',
        "open /etc/tls/tls.key: permission denied",
        'panic: load signing key: Get "http://vault:8200/v1/jwt": context deadline exceeded',
        "refresh token: dial tcp 10.0.0.1:80: connect: connection refused",
        "load key: open /etc/jwt.pem: no such file or directory",
        "required key DB_HOST missing value",
        "dial tcp token-service:8080: connect: connection refused",
        'violates foreign key constraint "fk_a"',
        "Public Key Retrieval is not allowed",
        "WRONGPASS invalid username-password pair or user is disabled.",
        "SECRET_KEY environment variable is not set",
        "cannot reach keycloak:8080",
        "cannot reach valkey:6379",
        'SetUp failed for volume "smtp-credentials" : secret "mailer-login" not found',
        'SetUp failed for volume "api-keys" : hostPath type check failed',
        "failed to load credentials: permission denied",
        "failed to sync secret cache: timed out waiting for the condition",
        "unknown keyspace: orders",
        "token refresh failed",
        "Secret db does not exist",
        "failed to get token: 401 Unauthorized",
        "Unexpected token < in JSON",
        "add #password-file=PATH, and #user=NAME if the server has users (ACL)",
        "to check both, add #user=NAME#password-env=VARIABLE",
        (
            "log in with #user= and #password-file= (Basic), or with #token-file= (Bearer); "
            "if the healthy endpoint returns this status, add #status=401"
        ),
        "log in with #user=ACCESS_KEY and #password-env= or #password-file=",
        "add #cert=PATH and #key=PATH (#cert-key=PATH if the scheme uses #key= for something else)",
        "cannot pull registry.example/app:1@sha256:0123",
    ],
)
def test_messages_stay_readable(line: str) -> None:
    """Ordinary messages about passwords and keys contain no secret, and stay as they are."""
    assert masked(line) == line


@pytest.mark.slow
@pytest.mark.parametrize(
    "piece", ["://", "key", "key ", "a:", '"', "password=\\", "a.", "key_", "/key:", "a.key:1 "]
)
def test_no_line_takes_long(piece: str) -> None:
    """A hostile line cannot keep the patterns busy."""
    # Linear patterns need a fifth of the limit for these lines, and quadratic ones far more.
    start = time.process_time()
    for line in (piece * 20_000, piece * (1999 // len(piece))):
        masked(log_excerpt(line)[0])
    assert time.process_time() - start < 1


@pytest.mark.parametrize(
    ("log", "words"),
    [
        ("starting\nlistening\n", ["starting", "listening"]),
        (
            "starting\n\x1b[31mFATAL: no config\x1b[0m\nbye\n",
            ["starting", "FATAL: no config", "bye"],
        ),
        ("error: no db\n" * 50, ["error: no db"]),
        (
            (
                'Traceback (most recent call last):\n  File "app.py", line 1\n    main()\n'
                "KeyError: 'URL'\n"
            ),
            ['File "app.py", line 1', "***", "KeyError: 'URL'"],
        ),
        (
            "java.lang.IllegalStateException: no pool\n"
            + "\tat a.B.d(B.java:2)\n\tat a.B.c(B.java:1)\n" * 40
            + "Caused by: java.net.ConnectException: refused\n\t... 12 more\n",
            [
                "java.lang.IllegalStateException: no pool",
                "...",
                "at a.B.c(B.java:1)",
                "Caused by: java.net.ConnectException: refused",
                "... 12 more",
            ],
        ),
        (
            "panic: no config\n\ngoroutine 1 [running]:\nmain.main()\n\t/app/main.go:9 +0x1d\n",
            ["panic: no config", "goroutine 1 [running]:", "main.main()", "/app/main.go:9 +0x1d"],
        ),
        ("starting\n  Error: no config\n", ["starting", "Error: no config"]),
        ("password:\nhunter2\n", ["password: hunter2"]),
        ("", []),
    ],
    ids=["no error", "colours", "repeated", "Python", "Java", "Go", "indented", "label", "empty"],
)
def test_log_excerpt(log: str, words: list[str]) -> None:
    """The excerpt has the last errors and the real last lines."""
    assert log_excerpt(log) == words


@pytest.mark.parametrize(
    "log",
    [
        "Error: bad config\n  password: |\n    hunter2",
        "  - name: DB_PASSWORD\n    value: hunter2",
        "args: [\n  '--password',\n  'hunter2'\n]",
        '  File "app.py", line 1\n    connect("root", "hunter2")\nOSError: no',
        '{"msg":"your password:"}\n{"msg":"hunter2"}',
    ],
)
def test_a_secret_below_its_label(log: str) -> None:
    """The line itself does not show that it contains one."""
    assert "hunter2" not in str(list(map(masked, (*log_excerpt(log), last_message(log)))))


def test_an_old_error_of_a_loop_is_not_quoted() -> None:
    """A loop prints its error in each round.

    If the error has changed, the first one would mislead.
    """
    log = "nc: Connection refused\nwaiting for db\n" + "nc: timed out\nwaiting for db\n" * 20
    assert log_excerpt(log) == ["waiting for db", "nc: timed out", "waiting for db"]


@pytest.mark.parametrize("quote", ["", '"', '\\"'])
def test_the_detail_of_a_constraint_is_not_a_secret(quote: str) -> None:
    """In PostgreSQL's errors, the word "Key" follows the name of a constraint."""
    line = f"index {quote}customers_email_key{quote}: Key (email)=(a@example.com) is duplicated"
    assert masked(line) == line
    assert "hunter2" not in masked(f"{quote}api_key{quote}: hunter2 (old)")
