"""Print suggestions as a kustomize `component`, as values for `helm`, or as a `policy`.

`patches` and `container` write their parts.
`report` prints JSON, and `summary` the totals.
`policy_conditions` and `cel` write the expressions of a policy.
The other modules assemble text, because PyYAML cannot write comments.
"""
