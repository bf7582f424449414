"""Find out how far a commit has come in Flux's releases.

`tree` walks them. For each, the other modules return a hold or None, in the order in which Flux
works: it fetches the source, waits for `dependsOn`, reads the inputs, and applies the objects.
"""
