"""The benchmark of the monitor in two public applications: `make bench SUITE=outages`."""
