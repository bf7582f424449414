# Tests of deploy/alerts.yaml for `promtool test rules`. `test_alerts.py` runs them.
rule_files: [../../deploy/alerts.yaml]
tests:
  - name: a gate that waits, fails and backs off has one alert
    interval: 1m
    input_series:
      - series: kube_pod_status_phase{namespace="shop", pod="a", phase="Pending"}
        values: 1+0x15
      - series: kube_pod_init_container_status_running{namespace="shop", pod="a", container="precheck-injected"}
        values: 1+0x3 0+0x11
      - series: kube_pod_init_container_status_terminated_reason{namespace="shop", pod="a", container="precheck-injected", reason="Error"}
        values: _ _ _ _ 1 stale
      - series: kube_pod_init_container_status_waiting_reason{namespace="shop", pod="a", container="precheck-injected", reason="CrashLoopBackOff"}
        values: _ _ _ _ _ 1+0x10
    alert_rule_test:
      - {alertname: GateBlocksPod, eval_time: 9m, exp_alerts: []}
      - alertname: GateBlocksPod
        eval_time: 10m
        exp_alerts:
          - exp_labels: {namespace: shop, severity: warning}
            exp_annotations:
              summary: Gates have blocked 1 pod in the namespace shop for 10 minutes.
              description: To find the cause, run `precheck why -n shop`.
  - name: a wait of three minutes has an alert, and a short wait has none
    interval: 30s
    input_series:
      - series: kube_pod_init_container_status_running{namespace="shop", pod="a", container="precheck"}
        values: 0 1+0x5 0+0x5
      - series: kube_pod_init_container_status_running{namespace="shop", pod="short", container="precheck"}
        values: 0 0 0 1 1 0+0x7
    alert_rule_test:
      - alertname: GateDelaysPod
        eval_time: 2m
        exp_alerts:
          - exp_labels: {namespace: shop, severity: info}
            exp_annotations:
              summary: Gates have delayed 1 pod in the namespace shop for more than a minute.
              description: Run `precheck why -n shop`, even if the pods have started.
      - {alertname: GateDelaysPod, eval_time: 4m, exp_alerts: []}
  - name: each namespace has its own alert, and a pod with two gates counts once
    interval: 1m
    input_series:
      - series: kube_pod_status_phase{namespace="shop", pod="a", phase="Pending"}
        values: 1+0x15
      - series: kube_pod_init_container_status_running{namespace="shop", pod="a", container="precheck"}
        values: 1+0x4 0+0x10
      - series: kube_pod_init_container_status_running{namespace="shop", pod="a", container="precheck-injected"}
        values: 0+0x4 1+0x10
      - series: kube_pod_status_phase{namespace="blog", pod="a", phase="Pending"}
        values: 1+0x15
      - series: kube_pod_init_container_status_waiting_reason{namespace="blog", pod="a", container="precheck", reason="ImagePullBackOff"}
        values: 1+0x15
    alert_rule_test:
      - alertname: GateBlocksPod
        eval_time: 10m
        exp_alerts:
          - exp_labels: {namespace: shop, severity: warning}
            exp_annotations:
              summary: Gates have blocked 1 pod in the namespace shop for 10 minutes.
              description: To find the cause, run `precheck why -n shop`.
          - exp_labels: {namespace: blog, severity: warning}
            exp_annotations:
              summary: Gates have blocked 1 pod in the namespace blog for 10 minutes.
              description: To find the cause, run `precheck why -n blog`.
  - name: other init containers and a monitor's sidecar have none
    interval: 1m
    input_series:
      - series: kube_pod_status_phase{namespace="shop", pod="before", phase="Pending"}
        values: 1+0x15
      - series: kube_pod_init_container_status_running{namespace="shop", pod="before", container="migrate"}
        values: 1+0x15
      - series: kube_pod_init_container_status_waiting_reason{namespace="shop", pod="before", container="precheck", reason="PodInitializing"}
        values: 1+0x15
      - series: kube_pod_status_phase{namespace="shop", pod="after", phase="Pending"}
        values: 1+0x15
      - series: kube_pod_init_container_status_terminated_reason{namespace="shop", pod="after", container="precheck", reason="Completed"}
        values: 1+0x15
      - series: kube_pod_status_phase{namespace="shop", pod="sidecar", phase="Pending"}
        values: 1+0x15
      - series: kube_pod_init_container_info{namespace="shop", pod="sidecar", container="precheck", restart_policy="Always"}
        values: 1+0x15
      - series: kube_pod_init_container_status_running{namespace="shop", pod="sidecar", container="precheck"}
        values: 1+0x15
    alert_rule_test:
      - {alertname: GateBlocksPod, eval_time: 15m, exp_alerts: []}
      - {alertname: GateDelaysPod, eval_time: 15m, exp_alerts: []}
