"""Find an application's connections in its settings, for `auto` and `env(NAME)`. This does no I/O.

    settings/  ->  servers/  ->  logins/  ->  tls_doubts/  ->  for_auto, for_variable

| part | what it knows |
|---|---|
| `files` | which settings the text of a configuration file contains |
| `settings/` | what the name of a setting means, and which settings belong together |
| `servers/` | which servers the settings name |
| `logins/` | the whole connection to one server, with its credentials |
| `tls_doubts/` | when other settings may protect a password better than a connection does |
| `for_auto` | which logins `auto` uses for a server |
| `for_variable` | which server `env(NAME)` means |
| `second_account` | whether the application can prepare its own login or schema |
"""
