"""Find mistakes about waiting in manifests, by playing through the start of the stack.

| module | what it knows |
|---|---|
| `rules` | which mistakes `precheck lint` reports |
| `rights` | whether the roles of a stack let a gate read its objects |
"""
