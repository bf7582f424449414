"""Facts about S3 and compatible stores, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.bed.facts import Facts, Lie, load

FACTS = Facts(
    tested=("MinIO 2025", "SeaweedFS 4.09"),
    loads={
        "s3": load(
            "net.digests",
            "net.http1",
            "targets.credentials",
            "protocols.s3.client",
            "protocols.s3.login",
            "protocols.s3.options",
            builtin=("_sha2",),
        )
    },
    lies={"s3": (Lie(b"<Key>", b"<Kex>", "missing-object"),)},
    uses_path=True,
)
