"""Find an application's connections in its settings, for `auto` and `env(NAME)`. This does no I/O.

| module | what it knows |
|---|---|
| `search` | the servers for `auto`, with their evidence, and the skipped settings |
| `choices` | which logins `auto#login` uses for one of these servers |
| `named` | which server `env(NAME)` means |
| `tls_doubts` | when other settings may protect a password better than a connection does |
| `mentions` | which settings name the same server |
| `unassigned` | which settings may demand TLS, whatever their prefixes are |
| `parameters` | what the parameters in `DB_OPTIONS` would demand in a URL |
| `logins` | the whole connection to which a setting belongs |
| `partners` | which settings supply its user, password and database, and when that is unclear |
| `placeholders` | which values only refer to a password |
| `tls` | what separate settings such as `DB_SSLMODE` demand |
| `servers` | which kind of server a setting names, and its port |
| `values` | which hosts a value contains |
| `prefixes` | which settings belong to the same connection |
| `keys` | what the name of a setting says; the stack's commands use it, too |
| `words` | which products and categories the words of a name mean |
| `settings` | how to find a setting in any spelling |
| `formats` | which settings the text of a configuration file contains |
"""
