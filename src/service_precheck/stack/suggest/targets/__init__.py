"""Write the target for one address.

| module | what it knows |
|---|---|
| `choice` | whether to use the whole URL, the protocol or the port; start here |
| `address` | how to write a host without showing a Secret |
| `connection` | which other variables give the same connection credentials or TLS |
| `sharing` | which variables and mounts the gate can get from the application |
| `check` | the result |
"""
