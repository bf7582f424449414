"""Targets and probes for the servers that `discovery` finds, for `auto` and `env(NAME)`.

| module | what it does |
|---|---|
| `expand` | replaces `auto` with the servers in this process's settings |
| `files` | reads the files that `#file=` names |
| `found_targets` | builds the servers' targets, with the options of `auto` |
| `login_targets` | decides whether a server gets the password, and builds the targets for that |
| `written_targets` | decides what the user's own targets replace |
| `host_lists` | decides whether a list of hosts replaces a variable with one of them |
| `writers` | decides whether the application writes to a server |
| `inherited_writes` | keeps that question for a written target that replaces a guess |
| `localhost` | decides what a closed port at `localhost` means |
| `rejections` | decides whether the findings are an error |
| `monitored`, `lockouts` | adapt the targets to the monitor |
| `warnings`, `hints` | explain a login that the gate does not check, and the ways out of a wait |
| `login_probe` | probes such a target |
| `certificates` | decides whether a certificate would stop the application, too |
| `anonymous_probe`, `anonymous_targets` | probe a server without credentials |
| `ports` | gives a written `HOST:PORT` that probe, too |
| `one_minute` | lists the states in which the gate goes on without a server |
"""
