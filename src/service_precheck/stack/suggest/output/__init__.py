"""Print suggestions as a kustomize `component`, as values for `helm`, or as an `annotation`.

`patches` and `container` write their parts.
`report` prints JSON, and `summary` the totals.
The other modules assemble text, because PyYAML cannot write comments.
"""
