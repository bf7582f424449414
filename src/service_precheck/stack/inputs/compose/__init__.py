"""Read the projects of Docker Compose. See "Compose file reference" in Docker's documentation.

| module | what it knows |
|---|---|
| `projects` | which files form a project |
| `cleaning` | what Compose may see of these files |
| `variables` | how `${NAME}` works, and which texts may contain a password |
| `render` | how to run `docker compose config` |
| `translation` | which objects of the model its output means |
"""
