# Alerts for Prometheus about the dependencies that monitors watch. See docs/reference/monitor.md.
groups:
  - name: service-precheck
    rules:
      # There is one alert for each dependency, even if a hundred replicas report it. The value is their number.
      - alert: DependencyDown
        expr: sum by (namespace, dependency) (precheck_dependency_up == bool 0) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dependency }} is down"
          description: >-
            Replicas in the namespace {{ $labels.namespace }} that cannot use it: {{ $value }}. Causes:
            {{- range query (printf "count by (cause) (precheck_dependency_cause{namespace=%q,dependency=%q} == 1)" $labels.namespace $labels.dependency) }}
            {{ .Labels.cause }} ({{ .Value }})
            {{- end }}. To learn what to do, run `precheck causes CAUSE`.
          runbook_url: >-
            {{ with query (printf "precheck_dependency_info{namespace=%q,dependency=%q,runbook!=''}" $labels.namespace $labels.dependency) }}
            {{- (first .).Labels.runbook }}{{ end }}

      - alert: DependencyDegraded
        expr: sum by (namespace, dependency) (precheck_dependency_state{state="degraded"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dependency }} is degraded"
          description: >-
            Replicas in the namespace {{ $labels.namespace }} whose calls or new connections fail: {{ $value }}.
            The monitor's page and the log show the reason.
          runbook_url: >-
            {{ with query (printf "precheck_dependency_info{namespace=%q,dependency=%q,runbook!=''}" $labels.namespace $labels.dependency) }}
            {{- (first .).Labels.runbook }}{{ end }}

      # Occasional failures do not make a dependency degraded.
      - alert: DependencyCallsFailing
        expr: >-
          sum by (namespace, dependency) (rate(precheck_dependency_calls_total{result="failed"}[5m]))
          / sum by (namespace, dependency) (rate(precheck_dependency_calls_total[5m])) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls to {{ $labels.dependency }} fail"

      # Only this alert needs to wake somebody. Use #urgency= to choose the dependencies that can cause it.
      - alert: SevereDependencyProblem
        expr: sum by (namespace) (precheck_severity{severity=~"outage|major"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "An important dependency in the namespace {{ $labels.namespace }} is down or degraded"
          description: "Replicas with the severity major or outage: {{ $value }}."

      - alert: ReplicaNotReady
        expr: precheck_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.pod }} is not ready"
          description: >-
            This replica gets no requests. It cannot use these dependencies:
            {{- range query (printf "precheck_dependency_up{instance=%q} == 0" $labels.instance) }}
            {{ .Labels.dependency }}
            {{- end }}.

      - alert: MonitorNotScraped
        expr: up{job="precheck"} == 0 or absent(up{job="precheck"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus gets no metrics from {{ or $labels.pod `any monitor` }}"
          description: While this lasts, no other alert reports a dependency that is down.
