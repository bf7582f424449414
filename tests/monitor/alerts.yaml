# Tests of examples/monitoring/alerts.yaml for `promtool test rules`. `test_prometheus.py` runs them.
rule_files: [../../examples/monitoring/alerts.yaml]
evaluation_interval: 15s
tests:
  # One of two dependencies is down for both replicas. The cause changes in between.
  - interval: 1m
    input_series:
      - {series: 'up{namespace="shop",pod="a",instance="a:8081"}', values: 1x30}
      - {series: 'up{namespace="shop",pod="b",instance="b:8081"}', values: 1x30}
      - {series: 'precheck_dependency_up{namespace="shop",pod="a",instance="a:8081",dependency="db"}', values: 1x3 0x20}
      - {series: 'precheck_dependency_up{namespace="shop",pod="b",instance="b:8081",dependency="db"}', values: 1x3 0x20}
      - {series: 'precheck_dependency_up{namespace="shop",pod="a",instance="a:8081",dependency="cache"}', values: 1x30}
      - series: 'precheck_dependency_cause{namespace="shop",pod="a",instance="a:8081",dependency="db",cause="refused"}'
        values: _x3 1x3 0x20
      - series: 'precheck_dependency_cause{namespace="shop",pod="a",instance="a:8081",dependency="db",cause="no-reply"}'
        values: _x6 1x20
      - series: 'precheck_dependency_cause{namespace="shop",pod="b",instance="b:8081",dependency="db",cause="refused"}'
        values: _x3 1x20
    alert_rule_test:
      - {alertname: DependencyDown, eval_time: 8m}
      - alertname: DependencyDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, dependency: db}
            exp_annotations:
              summary: db is down
              runbook_url: ""
              description: >-
                Replicas in the namespace shop that cannot use it: 2. Causes: refused (1) no-reply (1). To learn what
                to do, run `precheck help CAUSE`.
  # A quarter of the calls fail. A minor problem in another namespace wakes nobody.
  - interval: 1m
    input_series:
      - {series: 'up{namespace="shop"}', values: 1x20}
      - {series: 'up{namespace="blog"}', values: 1x20}
      - {series: 'precheck_requests_total{namespace="shop",result="failed"}', values: 0+10x20}
      - {series: 'precheck_requests_total{namespace="shop",result="ok"}', values: 0+90x20}
      - {series: 'precheck_requests_total{namespace="blog",result="failed"}', values: 0+2x20}
      - {series: 'precheck_requests_total{namespace="blog",result="ok"}', values: 0+98x20}
      - {series: 'precheck_dependency_state{namespace="shop",dependency="db",state="degraded"}', values: 1x20}
      - {series: 'precheck_dependency_state{namespace="shop",dependency="cache",state="degraded"}', values: 0x20}
      - {series: 'precheck_dependency_info{namespace="shop",dependency="db",runbook="https://wiki/db"}', values: 1x20}
      - {series: 'precheck_dependency_calls_total{namespace="shop",dependency="db",result="failed"}', values: 0+25x20}
      - {series: 'precheck_dependency_calls_total{namespace="shop",dependency="db",result="ok"}', values: 0+75x20}
      - {series: 'precheck_dependency_calls_total{namespace="shop",dependency="cache",result="failed"}', values: 0+2x20}
      - {series: 'precheck_dependency_calls_total{namespace="shop",dependency="cache",result="ok"}', values: 0+98x20}
      - {series: 'precheck_severity{namespace="shop",severity="major"}', values: 1x20}
      - {series: 'precheck_severity{namespace="blog",severity="major"}', values: 0x20}
      - {series: 'precheck_severity{namespace="blog",severity="minor"}', values: 1x20}
    alert_rule_test:
      - {alertname: DependencyDegraded, eval_time: 4m}
      - alertname: DependencyDegraded
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, dependency: db}
            exp_annotations:
              summary: db is degraded
              description: >-
                Replicas in the namespace shop whose calls or new connections fail: 1. The monitor's status page
                and the log show the reason.
              runbook_url: https://wiki/db
      - alertname: DependencyCallsFailing
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, dependency: db}
            exp_annotations: {summary: 25% of the calls to db fail}
      - alertname: SomeRequestsFailing
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop}
            exp_annotations: {summary: 10% of the requests and tasks in the namespace shop fail}
      - alertname: SevereProblem
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop}
            exp_annotations:
              summary: Requests or an important dependency fail in the namespace shop
              description: "Replicas with the severity major or outage: 1."
  # A replica that is not ready because of its own volume.
  - interval: 1m
    input_series:
      - {series: 'up{namespace="shop",pod="a",instance="a:8081"}', values: 1x30}
      - {series: 'up{namespace="shop",pod="b",instance="b:8081"}', values: 1x30}
      - {series: 'precheck_ready{namespace="shop",pod="a",instance="a:8081"}', values: 0x20}
      - {series: 'precheck_ready{namespace="shop",pod="b",instance="b:8081"}', values: 1x20}
      - {series: 'precheck_dependency_up{namespace="shop",pod="a",instance="a:8081",dependency="volume"}', values: 0x20}
      - {series: 'precheck_dependency_up{namespace="shop",pod="a",instance="a:8081",dependency="db"}', values: 1x20}
      - {series: 'precheck_dependency_up{namespace="shop",pod="b",instance="b:8081",dependency="volume"}', values: 1x20}
    alert_rule_test:
      - {alertname: ReplicaNotReady, eval_time: 9m}
      - alertname: ReplicaNotReady
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop}
            exp_annotations:
              summary: 1 replica is not ready in the namespace shop
              description: "Replicas that are not ready cannot use these dependencies: volume."
  # A dead database keeps two replicas from becoming ready. Both are replaced in turn, and then it recovers.
  - interval: 1m
    input_series:
      - {series: 'up{namespace="shop",pod="a"}', values: 1x11 stale}
      - {series: 'up{namespace="shop",pod="b"}', values: 1x13 stale}
      - {series: 'up{namespace="shop",pod="c"}', values: _x13 1x20}
      - {series: 'precheck_ready{namespace="shop",pod="a"}', values: 0x11 stale}
      - {series: 'precheck_ready{namespace="shop",pod="b"}', values: 0x13 stale}
      - {series: 'precheck_ready{namespace="shop",pod="c"}', values: _x13 0x12 1x5}
      - {series: 'precheck_dependency_up{namespace="shop",pod="a",dependency="db"}', values: 0x11 stale}
      - {series: 'precheck_dependency_up{namespace="shop",pod="b",dependency="db"}', values: 0x13 stale}
    alert_rule_test:
      - alertname: ReplicaNotReady
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop}
            exp_annotations:
              summary: 2 replicas are not ready in the namespace shop
              description: "Replicas that are not ready cannot use these dependencies: db."
      - {alertname: ReplicaNotReady, eval_time: 26m}
    promql_expr_test:
      # The alert has fired at each of the 64 evaluations in these 16 minutes.
      - expr: count_over_time(ALERTS{alertname="ReplicaNotReady"}[1h])
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="ReplicaNotReady",alertstate="firing",namespace="shop",severity="warning"}', value: 64}
  # Some replica is not ready for 21 minutes, but each one for only 9.
  - interval: 1m
    input_series:
      - {series: 'up{namespace="shop",pod="a"}', values: 1x30}
      - {series: 'up{namespace="shop",pod="b"}', values: _x6 1x24}
      - {series: 'up{namespace="shop",pod="c"}', values: _x12 1x18}
      - {series: 'precheck_ready{namespace="shop",pod="a"}', values: 0x8 1x21}
      - {series: 'precheck_ready{namespace="shop",pod="b"}', values: _x6 0x8 1x15}
      - {series: 'precheck_ready{namespace="shop",pod="c"}', values: _x12 0x8 1x9}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertname="ReplicaNotReady"}[1h])', eval_time: 30m}
  # Two of three monitors do not answer.
  - interval: 1m
    input_series:
      - {series: 'up{job="precheck",namespace="shop",pod="a",instance="a:8081"}', values: 1x2 0x20}
      - {series: 'up{job="precheck",namespace="shop",pod="b",instance="b:8081"}', values: 1x20}
      - {series: 'up{job="precheck",namespace="shop",pod="c",instance="c:8081"}', values: 1x2 0x20}
    alert_rule_test:
      - {alertname: MonitorNotScraped, eval_time: 7m}
      - alertname: MonitorNotScraped
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop}
            exp_annotations:
              summary: Prometheus gets few or no metrics from 2 replicas in the namespace shop
              description: >-
                This can be an outage, because blocked or restarting workers cannot answer. To list the replicas,
                query `instance:precheck_silent`.
  # Prometheus does not even know of a monitor.
  - interval: 1m
    input_series:
      - {series: 'up{job="other"}', values: 1x20}
    alert_rule_test:
      - {alertname: MonitorNotScraped, eval_time: 4m}
      - alertname: MonitorNotScraped
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: precheck}
            exp_annotations:
              summary: Prometheus gets few or no metrics from any monitor
              description: This can be an outage, because blocked or restarting workers cannot answer.
