"""Why a container cannot use a host, although its route has no fault.

The gate's log shows what only a client can see, such as a refused login. Other programs report no
cause, so only suspicions remain for them: a port that no container has, or a host outside the
cluster.
"""
