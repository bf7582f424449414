"""The benchmarks on a Kubernetes cluster, which `make bench SUITE=cluster` runs."""
