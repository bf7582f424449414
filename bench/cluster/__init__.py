"""The benchmark on a Kubernetes cluster, which `make bench-cluster` runs.

Single pods show how long a start takes. Stories apply an example with and without its gates.
Airflow runs with our gates, and with the init containers of its chart. A fleet of 200 gates shows
the load on CoreDNS. A namespace of a hundred workloads shows how long `precheck why` takes.
"""

from __future__ import annotations

from bench.pages import Pages

TITLES = {
    "start": "The start of a pod with a gate",
    "mysql": "MySQL: two apps wait for a primary and its replicas",
    "hdfs": "HDFS with automatic failover: every daemon waits",
    "airflow": "Apache Airflow: our gates, and the init containers of its chart",
    "fleet": "A fleet waits for names: CoreDNS as kubeadm configures it",
    "fleet-cached": "A fleet waits for names: CoreDNS remembers missing names for 30 s",
    "why": "Why is a namespace of a hundred workloads not up?",
}
DRAWN = (
    "time",
    "writes",
    "few-seen",
    "few-last",
    "many-each",
    "many-last",
    "many-rate",
    "many-coredns",
)
PAGES = Pages("cluster", "Results on a cluster", TITLES, DRAWN)
