"""Facts about Kubernetes, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    mutated_replies={
        "kube": (MutatedReply(b'"type":"Complete"', b'"type":"Complexe"', "not-ready"),)
    },
)
