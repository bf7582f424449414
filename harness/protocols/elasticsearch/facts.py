"""Facts about Elasticsearch, used by the tests that run for every protocol."""

from harness.facts import Facts, MutatedReply

FACTS = Facts(
    speaks="http",
    mutated_replies={
        "elasticsearch": (
            MutatedReply(b'"status":"green"', b'"status":"red"  ', "not-ready"),
            MutatedReply(b'"number_of_nodes":1', b'"number_of_nodes":0', "too-few"),
            MutatedReply(b'"state":"open"', b'"state":"close"', "protocol"),
        )
    },
    uses_path=True,
)
