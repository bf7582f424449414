"""Download servers from Maven's repository into `cache()`, unless that version is already there."""

import os
import shutil
import subprocess
import tempfile
import zipfile
from pathlib import Path

from .paths import cache

# A server, its version, and its artifacts. Maven also downloads the artifacts that they depend on.
JARS = (
    ("cassandra", "5.0.9", ("org.apache.cassandra:cassandra-all:5.0.9",)),
    (
        "kafka",
        "4.4.0",
        # Kafka writes a log only with one of slf4j's backends.
        ("org.apache.kafka:kafka_2.13:4.4.0", "org.slf4j:slf4j-simple:1.7.36"),
    ),
    (
        "hadoop",
        "3.4.1",
        (
            "org.apache.hadoop:hadoop-common:3.4.1",
            "org.apache.hadoop:hadoop-hdfs:3.4.1",
            "org.apache.hadoop:hadoop-hdfs-client:3.4.1",
            # This must have the same version as Hadoop's jackson-databind. The default is older.
            "com.fasterxml.jackson.core:jackson-core:2.12.7",
        ),
    ),
    # Both versions run on Java 17. Maven's repository does not have Elasticsearch's security
    # module.
    (
        "elasticsearch7",
        "7.17.29",
        (
            "org.elasticsearch:elasticsearch:7.17.29",
            "org.elasticsearch.plugin:transport-netty4-client:7.17.29",
        ),
    ),
    (
        "elasticsearch8",
        "8.19.5",
        (
            "org.elasticsearch:elasticsearch:8.19.5",
            "org.elasticsearch.plugin:transport-netty4:8.19.5",
        ),
    ),
    (
        "opensearch",
        # The newest version for which the repository has the security plugin.
        "2.19.4",
        (
            "org.opensearch:opensearch:2.19.4",
            "org.opensearch.plugin:transport-netty4-client:2.19.4",
            # This must have the same version as OpenSearch's log4j-api.
            "org.apache.logging.log4j:log4j-core:2.21.0",
        ),
    ),
    # These are clients: the drivers for PostgreSQL, MySQL and MariaDB.
    (
        "jdbc",
        "1",
        (
            "org.postgresql:postgresql:42.7.4",
            "com.mysql:mysql-connector-j:9.1.0",
            "org.mariadb.jdbc:mariadb-java-client:3.5.1",
        ),
    ),
    ("mongodb-driver", "5.5.1", ("org.mongodb:mongodb-driver-sync:5.5.1",)),
    # These migration tools use the JDBC drivers.
    (
        "flyway",
        "13.13.0",
        ("org.flywaydb:flyway-database-postgresql:13.13.0", "org.flywaydb:flyway-mysql:13.13.0"),
    ),
    (
        "liquibase",
        # The last version with an open-source licence. Its command line needs picocli.
        "4.33.0",
        ("org.liquibase:liquibase-core:4.33.0", "info.picocli:picocli:4.7.7"),
    ),
    # This is a framework, for an application that the tests start after the gate.
    (
        "spring-boot",
        "3.5.16",
        (
            "org.springframework.boot:spring-boot-starter-jdbc:3.5.16",
            "org.postgresql:postgresql:42.7.4",
        ),
    ),
    (
        "zookeeper",
        "3.9.3",
        (
            "org.apache.zookeeper:zookeeper:3.9.3",
            # A ZooKeeper server needs the next two artifacts, but the ZooKeeper artifact does not
            # depend on them.
            "io.dropwizard.metrics:metrics-core:4.1.12.1",
            "org.xerial.snappy:snappy-java:1.1.10.5",
            "org.slf4j:slf4j-simple:1.7.30",
        ),
    ),
)
# A server, its version, and the artifact of its archive.
ARCHIVES = (
    ("elasticsearch", "5.6.16", "org.elasticsearch.distribution.zip:elasticsearch:5.6.16:zip"),
    ("keycloak", "26.7.0", "org.keycloak:keycloak-quarkus-dist:26.7.0:zip"),
    (
        "opensearch-security",
        "2.19.4.0",
        "org.opensearch.plugin:opensearch-security:2.19.4.0:zip",
    ),
)

_POM = """<project xmlns="http://maven.apache.org/POM/4.0.0">
<modelVersion>4.0.0</modelVersion><groupId>wanted</groupId><artifactId>wanted</artifactId>
<version>1</version><dependencies>{}</dependencies></project>
"""
_DEPENDENCY = """<dependency><groupId>{}</groupId><artifactId>{}</artifactId>
<version>{}</version></dependency>"""


def folder(name: str) -> Path:
    """Return the folder of a server. It contains `libs/*.jar` or the unpacked archive."""
    return cache() / f"{name}-{version(name)}"


def version(name: str) -> str:
    """Return the version of a server."""
    return {server: version for server, version, _ in (*JARS, *ARCHIVES)}[name]


def install(*wanted: str) -> None:
    """Download these servers if they are missing. Raise CalledProcessError if a download fails."""
    mvn = shutil.which("mvn")
    for name, version, artifacts in JARS:
        if name in wanted and not folder(name).exists():
            print(f"downloading {name} {version} (takes some seconds)", flush=True)
            _jars(mvn, name, artifacts)
    for name, version, artifact in ARCHIVES:
        if name in wanted and not folder(name).exists():
            print(f"downloading {name} {version} (takes some seconds)", flush=True)
            _archive(mvn, name, artifact)


def _jars(mvn: str | None, name: str, artifacts: tuple[str, ...]) -> None:
    if mvn is None:
        print(f"not installed, because this needs Maven: {name}")
        return
    cache().mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=cache()) as work:
        wanted = (_DEPENDENCY.format(*artifact.split(":")) for artifact in artifacts)
        Path(work, "pom.xml").write_text(_POM.format("".join(wanted)))
        words = [
            "dependency:copy-dependencies",
            "-DincludeScope=runtime",
            "-DoutputDirectory=made/libs",
        ]
        _run(mvn, work, words)
        Path(work, "made").rename(folder(name))


def _archive(mvn: str | None, name: str, artifact: str) -> None:
    if mvn is None:
        print(f"not installed, because this needs Maven: {name}")
        return
    cache().mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=cache()) as work:
        words = ["dependency:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={work}"]
        _run(mvn, work, words)
        (packed,) = Path(work).glob("*.zip")
        with zipfile.ZipFile(packed) as archive:
            archive.extractall(Path(work, "made"))
        inside = list(Path(work, "made").iterdir())
        # Some archives have a single folder at the top, which contains all files.
        (inside[0] if len(inside) == 1 else Path(work, "made")).rename(folder(name))


def _run(mvn: str, work: str, words: list[str]) -> None:
    # In such a short run, Java's optimising compiler would use most of the CPU time.
    options = f"-XX:TieredStopAtLevel=1 {os.environ.get('MAVEN_OPTS', '')}"
    env = os.environ | {"MAVEN_OPTS": options}
    command = [mvn, "-q", "-B", *words]
    subprocess.run(command, cwd=work, env=env, stdin=subprocess.DEVNULL, check=True)
