"""The benchmark of the monitor in two public applications, which `make bench-outages` runs."""
