"""Decide how to probe each server, what it must do, and when the gate may go on without it.

| module | what it does |
|---|---|
| `expand` | replaces `auto` with the servers in this process's settings |
| `files` | reads the files that `#file=` names |
| `found_targets` | chooses the servers, builds their targets, and adds what only `auto` assumes |
| `for_variable` | chooses the server of a whole `env(NAME)` |
| `passwords` | decides whether a server gets the password |
| `login_targets` | builds the targets and their steps for that decision |
| `warnings` | explains a login that the gate does not check |
| `writers` | decides whether the application writes to a server |
| `one_minute` | lists the failures after which the gate goes on |
| `localhost` | decides what a closed port at `localhost` means |
| `replacements` | decides what a written target or a list of hosts replaces |
| `inherited_writes` | keeps the question about writes for such a written target |
| `ports` | gives a written `HOST:PORT` the protocol of its port |
| `rejections` | decides whether the findings are an error |
| `monitored` | adapts the targets to the monitor |
"""
