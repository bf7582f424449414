"""The benchmark of `precheck suggest` on public Compose files. `labels.toml` has the sample."""
