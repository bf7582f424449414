"""When other settings keep a password back. Start to read in `rules`.

| module | what it knows |
|---|---|
| `rules` | the cases in which a server gets a doubt |
| `own_options` | what the parameters in `DB_OPTIONS` would demand in a URL |
| `variants` | which text may change the settings, such as a profile or JSON in a variable |
| `same_server` | which settings name the same server |
| `stray_settings` | which settings may demand TLS, whatever their prefixes are |
"""
