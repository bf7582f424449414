# A rule file for Prometheus, which needs the series of kube-state-metrics.
---
groups:
  - name: service-precheck-gates
    rules:
      - alert: GateDelaysPod
        # An early sign of an outage, or of a server that auto has guessed wrongly.
        expr: |
          max by (namespace, pod) (
            kube_pod_init_container_status_running{container=~"precheck.*"} == 1
              unless on (namespace, pod, container) kube_pod_init_container_info{restart_policy="Always"}
          )
        for: 1m
        labels: {severity: info}
        annotations:
          summary: A gate has delayed the pod {{ $labels.pod }} for more than a minute.
          description: Run `precheck why -n {{ $labels.namespace }}`, even if the pod has started.
      - alert: GateBlocksPod
        # The gate waits, cannot start, or has failed.
        expr: |
          max by (namespace, pod) (
            kube_pod_init_container_status_running{container=~"precheck.*"} == 1
              unless on (namespace, pod, container) kube_pod_init_container_info{restart_policy="Always"}
            or kube_pod_init_container_status_waiting_reason{container=~"precheck.*", reason!="PodInitializing"} == 1
            or kube_pod_init_container_status_terminated_reason{container=~"precheck.*", reason!="Completed"} == 1
          )
          and on (namespace, pod) kube_pod_status_phase{phase="Pending"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A gate has blocked the pod {{ $labels.pod }} for 10 minutes.
          description: To find the cause, run `precheck why -n {{ $labels.namespace }}`.
