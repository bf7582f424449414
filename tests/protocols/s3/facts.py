"""Facts about S3 and compatible stores, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.helpers.facts import Facts, Lie

FACTS = Facts(
    tested=("MinIO 2025", "SeaweedFS 4.09"),
    speaks="http",
    lies={"s3": (Lie(b"<Key>", b"<Kex>", "missing-object"),)},
    uses_path=True,
)
