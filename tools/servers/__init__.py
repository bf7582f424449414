"""Install the servers and other programs that the tests need. The make targets do this for you.

`python -m tools.servers base services` installs everything that is missing from these two sets. It
is quick if nothing is missing.

| set        | contains                                                                     |
|------------|------------------------------------------------------------------------------|
| `base`     | for the suite `system`: web and DNS servers, Helm, Chromium and more |
| `python`   | for the suite `newest`: the newest Python                                    |
| `services` | databases, caches, message queues and migration tools                        |
| `cluster`  | Kubernetes, containerd, Helm, kustomize and images                           |
| `go`       | the parts of these sets that take the longest to build                       |
| `image`    | registries and container tools, also for `make release-dry-run`              |
| `docker`   | Docker, Compose, and the files of base images                                |

As root on Debian, this installs packages from Debian. Their services do not start, not even at the
next boot. Other programs come from conda-forge, npm or Maven's repository, are built from Go
modules, or are installed into a separate Debian (`chroot`). These are all in `cache()`.
"""
