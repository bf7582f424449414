"""The benchmark of the monitor in ten outages, which `make bench-outages` runs."""
