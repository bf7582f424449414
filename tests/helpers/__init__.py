"""The test helpers: real servers, networks and processes for all tests.

| module        | contains                                                                 |
|---------------|--------------------------------------------------------------------------|
| `sockets`     | scripted TCP and Unix socket servers                                     |
| `ports`       | free ports and loopback addresses                                        |
| `tls`         | a certificate authority, good and bad certificates, TLS for any server   |
| `names`       | `ScriptedDNS`, a DNS server with exact answers that counts its queries   |
| `nameservers` | BIND, Knot, Unbound, dnsmasq, CoreDNS                                    |
| `http_servers`| a scripted HTTP server, a proxy                                          |
| `webservers`  | nginx, an ASGI server                                                    |
| `keycloak`    | an identity provider that issues tokens                                  |
| `attempts`    | functions that make one attempt on a target                              |
| `process`     | the gate as a child process: output, status, signals, /proc, CPU, memory |
| `opening`     | a check that the gate opens at the right moment                          |
| `lateness`    | the output of a gate that a busy machine has made late                   |
| `limits`      | limited memory, CPU time and processes; running as process 1             |
| `daemon`      | any server program, which a test can pause and stop                      |
| `netns`       | a network namespace with its own addresses, faults and /etc files        |
| `mesh`        | a pod in a service mesh, with a real proxy                               |
| `recording`   | recorded exchanges with real servers                                     |
| `facts`       | facts about each protocol, for the tests that all protocols share        |
| `suites`      | the suite of each test, and what the suite may need                      |
| `guard`       | the rules that keep fast tests independent of the machine's load         |
| `fixtures`    | pytest fixtures for all of these                                         |

Each server, network and process is a context manager that cleans up after itself. If the machine
lacks a program or a permission, pytest skips the tests that need it, and prints the reason.
"""
