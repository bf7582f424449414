"""Try URLs of databases with the drivers of applications, and with the gate.

Both must get the same result.
"""

import asyncio
import gc
import os
import subprocess
import warnings
from pathlib import Path

import pytest
import sqlalchemy
from sqlalchemy.ext.asyncio import create_async_engine

from harness.attempts import Ask, ask_with
from harness.process import need
from service_precheck.reading import parse
from service_precheck.targets.groups import Node
from service_precheck.targets.target import Target
from tools.servers import maven, npm
from tools.servers.paths import cache

PASSWORD = "kettle of+fish"


def java(urls: list[str]) -> dict[str, bool]:
    """Return for each URL whether its driver in Java can run a query."""
    jars = maven.folder("jdbc") / "libs"
    if not jars.exists():
        pytest.skip("needs the drivers for Java (python -m tools.install services)")
    source = Path(__file__).with_name("Jdbc.java")
    done = subprocess.run(
        [need("java", "default-jdk-headless"), "-cp", f"{jars}/*", str(source)],
        input="".join(f"{url}\n" for url in urls),
        capture_output=True,
        text=True,
        env={**os.environ, "HOME": "/nowhere"},
    )
    lines = done.stdout.splitlines()
    assert len(lines) == len(urls), done.stderr
    return {url: line == "ready" for url, line in zip(urls, lines, strict=True)}


def node_postgres_works(url: str) -> bool:
    """Return True if node-postgres can log in."""
    if not npm.folder().exists():
        pytest.skip("needs node-postgres (python -m tools.install services)")
    script = (
        "const client = new (require('pg').Client)(process.argv[1]);"
        "client.connect().then(() => 'ready', String).then(console.log).then(() => client.end())"
    )
    words = [str(cache() / "bin/node"), "-e", script, url]
    done = subprocess.run(words, capture_output=True, text=True, cwd=npm.folder(), check=True)
    return done.stdout == "ready\n"


def sqlalchemy_works(url: str) -> bool:
    """Return True if SQLAlchemy can run a query with the driver that a URL names."""
    # After a refused login, asyncpg may still be closing its socket when the event loop ends.
    # Collect this socket now, or its warning would fail a later test.
    with warnings.catch_warnings(action="ignore", category=ResourceWarning):
        works = _query_works(url)
        gc.collect()
    return works


def _query_works(url: str) -> bool:
    try:
        if "+asyncpg" in url:
            asyncio.run(_ask(url))
        else:
            engine = sqlalchemy.create_engine(url, poolclass=sqlalchemy.NullPool)
            with engine.connect() as connection:
                connection.execute(sqlalchemy.text("SELECT 1"))
    except sqlalchemy.exc.DBAPIError, OSError:
        return False
    return True


async def _ask(url: str) -> None:
    engine = create_async_engine(url, poolclass=sqlalchemy.NullPool)
    async with engine.connect() as connection:
        await connection.execute(sqlalchemy.text("SELECT 1"))


def opens(text: str, ask: Ask) -> bool:
    """Return True if the gate would open for a target or group now."""
    return _is_ready(parse(text), ask)


def outcome(url: str, **variables: str) -> str:
    """Return the cause, "skipped" or "logged in". Each form of target must have the same."""
    outcomes = set()
    for target in ("auto", "env(DATABASE_URL)", url):
        verdict = ask_with(target, DATABASE_URL=url, **variables)
        outcomes.add(verdict.cause or ("skipped" if verdict.login_unchecked else "logged in"))
    (only,) = outcomes
    return only


def _is_ready(node: Node, ask: Ask) -> bool:
    if isinstance(node, Target):
        return ask(node.spelled()).ready
    return sum(_is_ready(member, ask) for member in node.members) >= node.need
