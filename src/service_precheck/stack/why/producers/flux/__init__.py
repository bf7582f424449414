"""Follow Flux's releases to the first real failure, in the order in which Flux works.

Flux fetches the source, waits for `dependsOn`, applies the objects, and checks their health. A
release is *blocked* if it does not get as far as the health checks.
"""
