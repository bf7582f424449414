"""A real Kubernetes cluster for the tests, with two nodes on this machine.

It starts within seconds.

    python -m tools.cluster up        start it, and return when it is ready
    python -m tools.cluster down      stop it, and remove everything it created

All its programs share one PID namespace and one mount namespace, and each node has its own network
namespace. If the first process in the PID namespace ends, the kernel ends all other processes
there, including containers. Their mounts and networks then disappear. A cleanup process waits for
this and removes the control groups.

Each checkout of the project has its own cluster, and several can run at the same time. A cluster
changes no file and no kernel setting of the machine, except as `tools.cgroups.prepare` describes.

The cluster needs root, and the programs that `python -m tools.install cluster` installs.
"""
