"""Facts about Kubernetes, used by the tests that run for every protocol."""

from __future__ import annotations

from tests.helpers.facts import Facts, Lie

FACTS = Facts(
    tested=("Kubernetes 1.34",),
    lies={"kube": (Lie(b'"type":"Complete"', b'"type":"Complexe"', "not-ready"),)},
)
