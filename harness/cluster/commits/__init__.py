"""Commits under the real Flux and Argo CD, for the tests and the benchmark of `--revision`."""
