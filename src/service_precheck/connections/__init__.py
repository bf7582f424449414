"""Read URLs and connection strings as their drivers do. Nothing here knows of targets or probes.

Each string is read once, in three steps. `reader.read` takes them:

    Text  -- kinds -->  Kind  -- formats/ -->  Parts  -- services/ -->  Connection

| module | what it knows |
|---|---|
| `text` | which characters of a string are syntax, and which came from a variable |
| `kinds` | which format a string has, and which service it is for |
| `connectors` | which schemes and parameters make a driver ignore the host |
| `formats/` | where the credentials, the hosts and the parameters are, and how to decode them |
| `services/` | what the parameters mean to the drivers of one service |
| `connection` | the two results: `Parts` and `Connection` |

To support a driver's parameter, take it from the `Parameters` in the service's module, and store
it in a field of `Connection`. The scheme's `follow` then turns this field into an option. If the
parameter was in `HARMLESS`, remove it there. For .NET, add its keyword to `dotnet_keywords`.

A reader raises UsageError only if it cannot tell which hosts a string names. Any other problem goes
into `Connection.unsupported`, so that `auto` still finds the hosts. No message quotes a value,
because any word may be a part of a password.
"""
