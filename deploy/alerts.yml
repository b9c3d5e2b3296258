# Alerts about DLog itself. `dlog --observe --alerts-rules builtin` evaluates them, and so can a
# Prometheus that scrapes /metrics of each node. docs/alerts.md says more.
groups:
- name: dlog-nodes
  interval: 30s
  rules:
  - alert: DLogNodeDown
    expr: min by (job, node) (dlog_peer_up) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: Other nodes do not hear node {{ $labels.node }}.
      description: Start it, or mend the network. `dlog cluster status` shows what it holds.
  - alert: DLogNodeAbsent
    expr: present_over_time(dlog_partitions[1h]) unless present_over_time(dlog_partitions[2m])
    for: 3m
    labels: {severity: warning}
    annotations:
      summary: The metrics of {{ $labels.instance }} have stopped.
      description: No other alert can fire for this node. This one ends after an hour.
  - alert: DLogMetricsAbsent
    expr: absent(dlog_partitions)
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: There are no metrics of any node, so no other alert can fire.
      description: Start the nodes with --observe, or have Prometheus scrape them.
  - alert: DLogDiskFilling
    expr: |
      dlog_disk_free_bytes / dlog_disk_size_bytes < 0.3
        and predict_linear(dlog_disk_free_bytes[1h], 6 * 3600) < 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: The disk of {{ $labels.instance }} will be full within six hours.
      description: "{{ $value | humanizePercentage }} of it is free. Shorten retention, or add space."
  - alert: DLogDiskAlmostFull
    expr: dlog_disk_free_bytes / dlog_disk_size_bytes < 0.05
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: Only {{ $value | humanizePercentage }} of the disk of {{ $labels.instance }} is free.
      description: A full disk refuses records, and also the samples that alerts need.
  - alert: DLogWritesFailing
    expr: increase(dlog_log_write_failures_total[5m]) > 0
    labels: {severity: critical}
    annotations:
      summary: The disk of {{ $labels.instance }} refuses writes.
      description: It is full or failing. The node still serves old records.
  - alert: DLogDataDamaged
    expr: dlog_log_damaged_ranges > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} has {{ $value }} damaged pieces of logs."
      description: The node's log names each file and position.

- name: dlog-partitions
  interval: 30s
  rules:
  - alert: DLogPartitionsWithoutLeader
    expr: max by (job) (dlog_partitions_leaderless) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $value }} partitions have no leader."
      description: Nobody can write or read them. `dlog cluster status` shows the nodes that are missing.
  - alert: DLogPartitionsUnderReplicated
    expr: sum by (job) (dlog_partitions_under_replicated) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value }} partitions have replicas that are not in sync."
      description: One more failure may stop them. `dlog cluster status` shows which node is behind.
  - alert: DLogProduceErrors
    expr: |
      rate(dlog_produce_errors_total[5m])
        / (rate(dlog_produce_errors_total[5m]) + rate(dlog_produce_batches_total[5m])) > 0.05
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} refuses {{ $value | humanizePercentage }} of the batches."
      description: The producers are told why. Conditional records that lose a race count too.
  - alert: DLogProduceSlow
    expr: |
      histogram_quantile(0.99, rate(dlog_request_latency_seconds_bucket{api="Produce"}[5m])) > 0.5
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: One produce request in a hundred takes over {{ $value | humanizeDuration }} on {{ $labels.instance }}.
      description: A request waits for the syncs of its replicas, so a disk or the network is slow.
  - alert: DLogGroupLagGrowing
    expr: |
      sum by (job, group, topic) (dlog_group_lag_records) > 10000
        and sum by (job, group, topic) (deriv(dlog_group_lag_records[10m])) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: The group {{ $labels.group }} is {{ $value | humanize }} records behind in {{ $labels.topic }}, and falls further behind.
      description: "`dlog group describe` shows its members and partitions."
  - alert: DLogLiveViewBroken
    expr: sum by (job) (dlog_live_views_broken) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value }} live views have stopped."
      description: "`dlog view list` says which, and `dlog view describe` says why."

- name: dlog-telemetry
  interval: 30s
  rules:
  - alert: DLogTelemetryDropped
    expr: sum by (job, signal, reason) (rate(dlog_telemetry_dropped_total[5m])) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.signal | title }} are dropped, {{ $value | humanize }} a second: {{ $labels.reason }}."
  - alert: DLogTelemetryRefused
    expr: sum by (job, reason) (rate(dlog_telemetry_refused_requests_total[5m])) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "Requests with telemetry are refused, {{ $value | humanize }} a second: {{ $labels.reason }}."
  - alert: DLogRulesFailing
    expr: increase(dlog_alerts_evaluation_failures_total[5m]) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Rules cannot be evaluated on {{ $labels.instance }}.
      description: /api/v1/rules has the error of each.
  - alert: DLogRuleFilesRefused
    expr: dlog_alerts_files_refused > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A file of rules on {{ $labels.instance }} has a mistake, and the node will not start with it.
      description: "`dlog alerts check FILE` shows the line."
  - alert: DLogAlertsNotDelivered
    expr: increase(dlog_alerts_send_failures_total[5m]) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: A receiver does not take the alerts of {{ $labels.instance }}.
      description: The node's log says which, and why.
