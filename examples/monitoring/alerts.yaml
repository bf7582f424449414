# Alerts for Prometheus about applications and their dependencies. See docs/guides/monitor.md.
#
# An outage can block or close the monitor's port, and each lost scrape would reset `for: 5m`. So most alerts use
# `count_over_time(CONDITION[7m:15s]) > 20`: one replica has met the condition for 5 of the last 7 minutes.
groups:
  - name: service-precheck
    interval: 15s
    rules:
      # The last known state counts while scrapes fail. `up` ends when the pod is gone.
      - record: instance:precheck_dependency_down
        expr: last_over_time(precheck_dependency_up[1h]) == 0 and on (namespace, pod, instance) up
      - record: instance:precheck_dependency_degraded
        expr: last_over_time(precheck_dependency_state{state="degraded"}[1h]) == 1 and on (namespace, pod, instance) up

      # A restarted worker reports no problem at first. Only a successful request shows that the problem is over.
      - record: instance:precheck_requests_succeeding
        expr: sum without (result) (rate(precheck_requests_total{result="ok"}[2m])) > 0
      - record: instance:precheck_requests_failing
        expr: >-
          (last_over_time(precheck_requests_failing[1h]) == 1 and up)
          or (max_over_time(precheck_requests_failing[2m]) == 1 and up unless instance:precheck_requests_succeeding)
      - record: instance:precheck_silent
        expr: >-
          up{job="precheck"} == 0
          or (min_over_time(up{job="precheck"}[1m]) == 0 and up
            and last_over_time(instance:precheck_requests_succeeding[1h]) unless instance:precheck_requests_succeeding)

      - record: instance:precheck_severe
        expr: max without (severity) (last_over_time(precheck_severity{severity=~"outage|major"}[1h])) == 1 and up
      - record: instance:precheck_severe_or_silent
        expr: instance:precheck_severe or instance:precheck_requests_failing or instance:precheck_silent

      # Only this alert needs to wake somebody. Use #urgency= to choose the dependencies that can cause it.
      # A replica that cannot be scraped counts only if it has also reported a severe problem.
      - alert: SevereProblem
        expr: >-
          count by (namespace) (
            count_over_time(instance:precheck_severe_or_silent[7m:15s]) > 20
            and count_over_time(instance:precheck_severe[15m])
          )
        labels: {severity: critical}
        annotations:
          summary: "Requests or an important dependency fail in the namespace {{ $labels.namespace }}"
          description: "Replicas with the severity major or outage: {{ $value }}."

      - alert: RequestsFailing
        expr: count by (namespace) (count_over_time(instance:precheck_requests_failing[7m:15s]) > 20)
        labels: {severity: warning}
        annotations:
          summary: "Requests or tasks fail or stall in the namespace {{ $labels.namespace }}"
          description: "Affected replicas: {{ $value }}. The monitor's status page shows whether a probe fails, too."

      # Occasional failures do not raise the severity.
      - alert: SomeRequestsFailing
        expr: >-
          sum by (namespace) (rate(precheck_requests_total{result="failed"}[5m]))
          / sum by (namespace) (rate(precheck_requests_total[5m])) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests and tasks in the namespace {{ $labels.namespace }} fail"

      # There is one alert for each dependency, even if a hundred replicas report it. The value is their number.
      - alert: DependencyDown
        expr: count by (namespace, dependency) (count_over_time(instance:precheck_dependency_down[7m:15s]) > 20)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dependency }} is down"
          description: >-
            Replicas in the namespace {{ $labels.namespace }} that cannot use it: {{ $value }}. Causes:
            {{- range query (printf "count by (cause) (last_over_time(precheck_dependency_cause{namespace=%q,dependency=%q}[7m]) == 1)" $labels.namespace $labels.dependency) }}
            {{ .Labels.cause }} ({{ .Value }})
            {{- end }}. To learn what to do, run `precheck help CAUSE`.
          runbook_url: >-
            {{ with query (printf "last_over_time(precheck_dependency_info{namespace=%q,dependency=%q,runbook!=''}[1h])" $labels.namespace $labels.dependency) }}
            {{- (first .).Labels.runbook }}{{ end }}

      - alert: DependencyDegraded
        expr: count by (namespace, dependency) (count_over_time(instance:precheck_dependency_degraded[7m:15s]) > 20)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dependency }} is degraded"
          description: >-
            Replicas in the namespace {{ $labels.namespace }} whose calls or new connections fail: {{ $value }}.
            The monitor's status page and the log show the reason.
          runbook_url: >-
            {{ with query (printf "last_over_time(precheck_dependency_info{namespace=%q,dependency=%q,runbook!=''}[1h])" $labels.namespace $labels.dependency) }}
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

      # Each replica counts after its own 10 minutes. `for:` would also fire for a stream of replicas that start slowly.
      - record: instance:precheck_not_ready
        expr: last_over_time(precheck_ready[1h]) == 0 and up
      - record: namespace:precheck_not_ready:count
        expr: >-
          count by (namespace) (
            count_over_time(instance:precheck_not_ready[10m:15s]) >= 40
            and instance:precheck_not_ready offset 10m and instance:precheck_not_ready
          )
      # If those replicas are replaced while others are not ready, the alert keeps the last count.
      - alert: ReplicaNotReady
        expr: >-
          namespace:precheck_not_ready:count
          or last_over_time(namespace:precheck_not_ready:count[11m])
            and on (namespace) instance:precheck_not_ready
            and on (namespace) ALERTS{alertname="ReplicaNotReady"}
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value }} {{ if gt $value 1.0 }}replicas are{{ else }}replica is{{ end }} not ready
            in the namespace {{ $labels.namespace }}
          description: >-
            Replicas that are not ready cannot use these dependencies:
            {{- range query (printf "count by (dependency) (instance:precheck_dependency_down{namespace=%q} and on (namespace, pod, instance) instance:precheck_not_ready)" $labels.namespace) | sortByLabel "dependency" }}
            {{ .Labels.dependency }}
            {{- end }}.

      - record: job:precheck_absent
        expr: absent(up{job="precheck"})
      # The alert has the label `job` only if Prometheus knows of no monitor at all.
      - alert: MonitorNotScraped
        expr: >-
          count by (namespace) (count_over_time(instance:precheck_silent[7m:15s]) > 20)
          or count_over_time(job:precheck_absent[7m:15s]) > 20
        labels: {severity: warning}
        annotations:
          summary: >-
            Prometheus gets few or no metrics from
            {{ if $labels.job }}any monitor
            {{- else }}{{ $value }} replica{{ if gt $value 1.0 }}s{{ end }} in the namespace {{ $labels.namespace }}
            {{- end }}
          description: >-
            This can be an outage, because blocked or restarting workers cannot answer.
            {{- if not $labels.job }} To list the replicas, query `instance:precheck_silent`.{{ end }}
