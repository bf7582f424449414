"""`python -m tests.laptop.under_wine [ARG...]`: run this folder's tests with Python for Windows."""

import os
import subprocess
import sys

from harness.protocols.mysql.mariadb import MariaDB
from harness.protocols.postgresql.server import PostgreSQL
from harness.protocols.redis.server import Redis
from tools.servers.wine import FOLDER


def wine(*words: str, **variables: str) -> None:
    """Run a program for Windows, and exit if it fails."""
    variables |= {"WINEPREFIX": f"{FOLDER}/wine", "WINEDEBUG": "-all"}
    variables |= {"WINEPATH": f"Z:{FOLDER};Z:{FOLDER}/Library/bin"}
    # Under Wine, Python cannot start with a Linux file as one of its standard streams.
    done = subprocess.run(
        ["wine", *words],
        env=os.environ | variables,
        input=b"",
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )
    sys.stdout.buffer.write(done.stdout)
    if done.returncode:
        sys.exit(done.returncode)


def main() -> None:
    """Install the package, start the servers on Linux, and run pytest."""
    python = f"{FOLDER}/python.exe", "-m"
    wine("winecfg", "-v", "win10")
    wine(*python, "ensurepip")
    wine(*python, "pip", "install", "-q", "--no-deps", "--no-build-isolation", "--no-index", ".")
    rules = "local all postgres trust", "host all all all scram-sha-256"
    with (
        PostgreSQL(hba=rules) as postgresql,
        MariaDB() as mariadb,
        Redis("--requirepass", "tulip7") as redis,
    ):
        postgresql.sql("CREATE USER app PASSWORD 'tulip7'")
        mariadb.sql("CREATE USER app IDENTIFIED BY 'tulip7'")
        urls = (
            f"postgresql://app:tulip7@localhost:{postgresql.port}/postgres",
            f"mysql://app:tulip7@localhost:{mariadb.port}",
            f"redis://:tulip7@localhost:{redis.port}",
        )
        wine(*python, "pytest", "tests/laptop", *sys.argv[1:], TEST_SERVERS=" ".join(urls))


if __name__ == "__main__":
    main()
