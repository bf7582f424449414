# `make docs` generates this file in the repository of service-precheck.
# A rule file for Prometheus, which needs the series of kube-state-metrics.
#
# Each alert fires once for a namespace. `for:` would time the whole namespace, so a stream of short waits would
# fire the alert. Instead, three rules work together, in this order:
#
# 1. The first rule times each pod. It starts at 0, and adds the time since its previous sample.
# 2. The second rule counts the pods that have waited long enough.
# 3. The alert fires for that count. If those pods are replaced while others still wait, it keeps the last count
#    until the others have waited long enough, too. It ends as soon as no pod waits.
---
groups:
  - name: service-precheck-gates
    rules:
      # The gate waits.
      - record: pod:precheck_gate_delayed:seconds
        expr: |
          max by (namespace, pod) (
            pod:precheck_gate_delayed:seconds + (time() - timestamp(pod:precheck_gate_delayed:seconds))
            or 0 * kube_pod_init_container_status_running{container=~"precheck.*"}
          )
          and on (namespace, pod) (
            kube_pod_init_container_status_running{container=~"precheck.*"} == 1
              unless on (namespace, pod, container) kube_pod_init_container_info{restart_policy="Always"}
          )
      - record: namespace:precheck_gate_delayed:count
        expr: count by (namespace) (pod:precheck_gate_delayed:seconds >= 60)
      - alert: GateDelaysPod
        # An early sign of an outage, or of a server that auto has guessed wrongly.
        expr: |
          namespace:precheck_gate_delayed:count
          or last_over_time(namespace:precheck_gate_delayed:count[2m])
            and on (namespace) pod:precheck_gate_delayed:seconds
            and on (namespace) ALERTS{alertname="GateDelaysPod"}
        labels: {severity: info}
        annotations:
          summary: >-
            Gates have delayed {{ $value }} pod{{ if gt $value 1.0 }}s{{ end }}
            in the namespace {{ $labels.namespace }} for more than a minute.
          description: Run `precheck why -n {{ $labels.namespace }}`, even if the pods have started.

      # The gate waits, cannot start, or has failed.
      - record: pod:precheck_gate_blocked:seconds
        expr: |
          max by (namespace, pod) (
            pod:precheck_gate_blocked:seconds + (time() - timestamp(pod:precheck_gate_blocked:seconds))
            or 0 * kube_pod_status_phase{phase="Pending"}
          )
          and on (namespace, pod) (
            kube_pod_init_container_status_running{container=~"precheck.*"} == 1
              unless on (namespace, pod, container) kube_pod_init_container_info{restart_policy="Always"}
            or kube_pod_init_container_status_waiting_reason{container=~"precheck.*", reason!="PodInitializing"} == 1
            or kube_pod_init_container_status_terminated_reason{container=~"precheck.*", reason!="Completed"} == 1
          )
          and on (namespace, pod) kube_pod_status_phase{phase="Pending"} == 1
      - record: namespace:precheck_gate_blocked:count
        expr: count by (namespace) (pod:precheck_gate_blocked:seconds >= 600)
      - alert: GateBlocksPod
        expr: |
          namespace:precheck_gate_blocked:count
          or last_over_time(namespace:precheck_gate_blocked:count[11m])
            and on (namespace) pod:precheck_gate_blocked:seconds
            and on (namespace) ALERTS{alertname="GateBlocksPod"}
        labels: {severity: warning}
        annotations:
          summary: >-
            Gates have blocked {{ $value }} pod{{ if gt $value 1.0 }}s{{ end }}
            in the namespace {{ $labels.namespace }} for 10 minutes.
          description: To find the cause, run `precheck why -n {{ $labels.namespace }}`.
