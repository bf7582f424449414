"""Download Keycloak, build it, and create its database, so that tests can start it quickly."""

import os
import subprocess
from pathlib import Path

from . import maven

ADMIN, PASSWORD = "admin", "keycloak-admin-password"
# These options shorten the start.
JAVA_OPTS = "-Xms256m -Xmx512m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xverify:none"


def command(*words: str) -> list[str]:
    """Return the command that runs Keycloak with these arguments."""
    return ["sh", str(maven.folder("keycloak") / "bin/kc.sh"), *words]


def database() -> Path:
    """Return the folder of a database that contains only the administrator."""
    return maven.folder("keycloak") / "new-database"


def install() -> None:
    """Install Keycloak if it is missing. Raise CalledProcessError if a step fails."""
    maven.install("keycloak")
    if database().exists() or not maven.folder("keycloak").exists():
        return
    print("building keycloak (takes a minute)", flush=True)
    env = os.environ | {"JAVA_OPTS": JAVA_OPTS, "PASSWORD": PASSWORD}
    for step in (
        "build --db=dev-file",
        f"bootstrap-admin user --optimized --username={ADMIN} --password:env=PASSWORD",
    ):
        subprocess.run(command(*step.split()), env=env, stdin=subprocess.DEVNULL, check=True)
    (maven.folder("keycloak") / "data/h2").rename(database())
