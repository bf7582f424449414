"""The cost of the extras: one successful attempt in the image `full`, with and without each."""

import sqlite3
import tempfile
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

from tests.bed.aws import ISOLATED
from tests.bed.tls import Authority
from tests.protocols.s3.server import PASSWORD, USER, MinIO

from .cost import measured
from .launch import Launcher
from .results import Row
from .rivals import GATE, Field

WITHOUT = "without the extra"
NOTE = "The memory is that of the largest process. With an extra, there are two."


def cost(field: Field, *, quick: bool) -> Iterator[Row]:
    """Measure the CPU time and peak memory that SQLAlchemy and botocore add."""
    program = f"{field.image('full')}/./usr/bin/{GATE}"
    keys = ISOLATED | {"AWS_ACCESS_KEY_ID": USER, "AWS_SECRET_ACCESS_KEY": PASSWORD}
    with (
        tempfile.TemporaryDirectory() as folder,
        Authority() as authority,
        MinIO(authority.issue()) as store,
        Launcher() as launcher,
    ):
        # With one drive, each folder is a bucket.
        store.wait_until(lambda: "API:" in store.log)
        (store.folder / "data/uploads").mkdir()
        file = Path(folder, "shop.db")
        with closing(sqlite3.connect(file)) as database:
            database.execute("CREATE TABLE orders (id)")
        bucket = f"{store.place}/uploads#ca={authority.file}"
        for extra, subject, target, plain in (
            ("sql", "a SQLite file", f"sqlite:///{file}#table=orders", f"file://{file}"),
            ("aws", "a bucket", f"s3s://{bucket}#aws-iam", f"s3s://{USER}:{PASSWORD}@{bucket}"),
        ):
            commands = {GATE: [program, target], WITHOUT: [program, plain]}
            cpu, peak = measured(launcher, commands, {GATE: keys}, 5 if quick else 25)
            title = f"to check {subject} with the extra {extra}"
            yield Row(f"extras-cpu/{extra}", f"CPU time {title}", "ms", cpu)
            yield Row(f"extras-memory/{extra}", f"peak memory {title}", "MiB", peak, note=NOTE)
