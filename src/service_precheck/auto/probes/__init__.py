"""Take the steps of a plan. Each step runs a scheme's probe on an ordinary target.

| module | what it does |
|---|---|
| `procedure` | attaches a plan to a target |
| `steps` | takes its steps |
| `confirmation` | confirms a server's protocol before it gets the password |
| `anonymous`, `anonymous_targets` | probe a server without credentials |
| `certificates` | decides whether a certificate would stop the application, too |
| `hints` | adapts a hint to a target that nobody has written |
"""
