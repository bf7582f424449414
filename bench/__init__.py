"""The benchmark, which `make bench` runs: it compares the gate with other programs on one
machine."""
