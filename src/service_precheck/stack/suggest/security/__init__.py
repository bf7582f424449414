"""Read the security settings with which a container reaches one server.

The gate must be as careful as the application, but a stricter gate might never open. So a setting
becomes a demand only if its server and its meaning are clear. Any other one prevents the login.

| module | what it knows |
|---|---|
| `conditions` | whether the gate can honour the settings exactly; start here |
| `own_settings` | the settings that clearly belong to the server |
| `doubts` | the places that may contain further ones |
| `scope` | which server a name refers to |
| `vocabulary` | what the names and values of settings mean |
"""
