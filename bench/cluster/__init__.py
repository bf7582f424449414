"""The benchmark on a Kubernetes cluster, which `make bench SUITE=cluster` runs.

Single pods show how long a start takes. Stories apply an example with and without its gates.
Airflow runs with our gates, and with the init containers of its chart. A namespace of a hundred
workloads shows how long `precheck why` takes. Five releases with migrations show which gates open
too early, and which block a pod.
"""
