"""The benchmarks, which compare the gate with other programs. README.md describes them."""
