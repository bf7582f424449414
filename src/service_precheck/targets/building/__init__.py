"""Build targets and groups from a template and the values of its variables.

| module | what it builds |
|---|---|
| `tree` | groups; start to read here |
| `group_rules` | nothing; it checks the members of groups |
| `single` | one target, from its address and its options |
| `variables` | a text with the values in it |
| `secrets` | nothing; it rejects a secret variable in a place that the output shows |
| `options` | the typed values of options |
| `connections` | the targets that require the same as a `Connection` |
| `demands` | the options that honour its security demands |
| `checks` | the same targets, after their schemes have checked them |
| `unusable` | the stand-ins for the targets that `#on-timeout=start` skips |
| `own_errors` | nothing; it finds the errors that no value can correct |
"""
