"""Find out why the workloads in a cluster are not up.

The search starts at a workload, and follows each wait to the next workload, until it finds
something to fix.

| module | what it knows |
|---|---|
| `search` | how to get from a question to its causes |
| `question` | which workloads a question is about |
| `findings` | which causes are one thing to fix, and which steps lead to it |
| `cycles` | which waits form a cycle |
| `workloads` | what keeps one workload from being up |
| `gates`, `monitors`, `programs` | what a gate, a monitor or another program waits for right now |
| `dependencies` | how to follow one target or group |
| `services`, `kube_targets` | what the objects of the cluster show to be in the way of a target |
| `routes` | why traffic cannot pass a Service or an Ingress |
| `operators` | whether an operator's object is ready, and which workloads it owns |
| `flux` | why Flux has not applied a release, or still waits for it |
| `releases` | which releases and sources Flux has, and where their objects go |
| `calls` | which broken Services an application's own addresses lead to |
| `client_errors` | what is in the way if the objects show nothing |
| `settings` | which ConfigMaps and Secrets may contain a wrong setting |
| `pending_pods` | why a pod's containers cannot start, from the messages of Kubernetes |
| `started_pods` | why containers that have started crash, or are not ready |
| `explainer` | the words that the explanations of a pod share |
| `cluster` | how the objects of the cluster belong together |
| `requests` | what kubectl has returned so far, and what to request next |
| `pods` | the states of pods and containers, and events |
| `gate_log` | how to read the log of a gate |
| `quotes` | which lines of a log matter |
| `answer` | the result: causes, and the steps that lead to them |
| `show` | the result as text, JSON or a diagram |
"""
