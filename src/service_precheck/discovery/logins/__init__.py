"""The whole connection to one server, with its credentials.

| module | what it knows |
|---|---|
| `credentials` | which settings supply the user, the password and the database |
| `connection` | the whole connection to which a setting belongs |
"""
