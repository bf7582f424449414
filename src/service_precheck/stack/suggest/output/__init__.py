"""Print suggestions as a kustomize `component`, or as values for `helm`.

These modules assemble text, because PyYAML cannot write comments.
"""
