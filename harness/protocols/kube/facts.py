"""Facts about Kubernetes, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    tested=("Kubernetes 1.34",),
    mutated_replies={
        "kube": (MutatedReply(b'"type":"Complete"', b'"type":"Complexe"', "not-ready"),)
    },
)
