# Alerting rules for DLog itself. `dlog --observe --alerts-rules builtin` evaluates them, and so can a Prometheus server
# that scrapes /metrics on each node. See docs/guides/telemetry/alerting.md.
groups:
- name: dlog-nodes
  interval: 30s
  rules:
  - alert: DLogNodeDown
    expr: min by (job, node) (dlog_peer_up) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: Node {{ $labels.node }} is unreachable from other nodes.
      description: Start the node or repair the network. `dlog cluster status` shows its replicas.
  - alert: DLogNodeUnhealthy
    expr: dlog_node_unhealthy > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} has a failed disk or a stalled replica, or cannot reach another node."
      description: The node's `/readyz` and its log say which. Check its disk and its network.
  - alert: DLogSiteLeaseExpired
    expr: dlog_site_lease_expired > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} rejects writes, because its site lease has expired."
      description: "`dlog mirror status` shows whether the standby has taken over. If not, check the network, the mirror and the guard."
  - alert: DLogNodeAbsent
    expr: present_over_time(dlog_partitions[1h]) unless present_over_time(dlog_partitions[2m])
    for: 3m
    labels: {severity: warning}
    annotations:
      summary: Metrics from {{ $labels.instance }} have stopped.
      description: No other alert can fire for this node. This alert resolves after an hour.
  - alert: DLogMetricsAbsent
    expr: absent(dlog_partitions)
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: No node is reporting metrics, so no other alert can fire.
      description: Start the nodes with --observe, or scrape them with Prometheus.
  - alert: DLogAutopilotBlocked
    expr: max by (job) (dlog_autopilot_problems) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: The autopilot has found a problem that it cannot solve.
      description: "`dlog autopilot` shows the problem and what to do."
  - alert: DLogDiskFilling
    expr: |
      dlog_disk_free_bytes / dlog_disk_size_bytes < 0.3
        and predict_linear(dlog_disk_free_bytes[1h], 6 * 3600) < 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: The disk on {{ $labels.instance }} will be full within six hours.
      description: "{{ $value | humanizePercentage }} of it is free. Shorten retention, or add space."
  - alert: DLogDiskAlmostFull
    expr: dlog_disk_free_bytes / dlog_disk_size_bytes < 0.05
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: Only {{ $value | humanizePercentage }} of the disk on {{ $labels.instance }} is free.
      description: A full disk rejects all writes, including the samples that alerts need.
  - alert: DLogWritesFailing
    expr: increase(dlog_log_write_failures_total[5m]) > 0
    labels: {severity: critical}
    annotations:
      summary: Disk writes are failing on {{ $labels.instance }}.
      description: The disk is full or faulty. The node still serves existing records.
  - alert: DLogDataDamaged
    expr: dlog_log_damaged_ranges > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} has {{ $value }} corrupt log ranges."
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
      description: They cannot be read or written. `dlog cluster status` shows which nodes are down.
  - alert: DLogPartitionsUnderReplicated
    expr: sum by (job) (dlog_partitions_under_replicated) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value }} partitions are under-replicated."
      description: One more failure may make them unavailable. `dlog cluster status` shows which node is lagging.
  - alert: DLogProduceErrors
    expr: |
      rate(dlog_produce_errors_total[5m])
        / (rate(dlog_produce_errors_total[5m]) + rate(dlog_produce_batches_total[5m])) > 0.05
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} rejects {{ $value | humanizePercentage }} of produced batches."
      description: Producers receive the error codes. Conflicts of conditional records are included.
  - alert: DLogProduceSlow
    expr: |
      histogram_quantile(0.99, rate(dlog_request_latency_seconds_bucket{api="Produce"}[5m])) > 0.5
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: The p99 produce latency is {{ $value | humanizeDuration }} on {{ $labels.instance }}.
      description: Produce requests wait for fsync on the replicas, so check for a slow disk or network.
  - alert: DLogTierUploadLagging
    expr: dlog_tier_upload_lag_seconds > 1800
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: Records on {{ $labels.instance }} have waited {{ $value | humanizeDuration }} for their upload to tiered storage.
      description: They stay on disk until they are uploaded, so the disk may fill. `dlog tier status` shows the cause.
  - alert: DLogBackupOverdue
    expr: max by (job) (dlog_backup_overdue) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: A scheduled backup is overdue.
      description: "`dlog backup status` shows the last attempts and their errors."
  - alert: DLogGroupLagGrowing
    expr: |
      sum by (job, group, topic) (dlog_group_lag_records) > 10000
        and sum by (job, group, topic) (deriv(dlog_group_lag_records[10m])) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: Consumer group {{ $labels.group }} is {{ $value | humanize }} records behind in {{ $labels.topic }}, and its lag is growing.
      description: "`dlog group describe` shows its members and partitions."
  - alert: DLogLiveViewBroken
    expr: sum by (job) (dlog_live_views_broken) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value }} live views have stopped."
      description: "`dlog view list` lists them, and `dlog view describe` shows the cause."
  - alert: DLogPipelineFailing
    expr: sum by (job) (dlog_pipelines_failing) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value }} functions or triggers are failing."
      description: "`dlog function list` and `dlog trigger list` show the cause."

- name: dlog-telemetry
  interval: 30s
  rules:
  - alert: DLogTelemetryDropped
    expr: sum by (job, signal, reason) (rate(dlog_telemetry_dropped_total[5m])) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.signal | title }} are being dropped, {{ $value | humanize }} per second: {{ $labels.reason }}."
  - alert: DLogTelemetryRefused
    expr: sum by (job, reason) (rate(dlog_telemetry_refused_requests_total[5m])) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "Telemetry requests are being rejected, {{ $value | humanize }} per second: {{ $labels.reason }}."
  - alert: DLogRulesFailing
    expr: increase(dlog_alerts_evaluation_failures_total[5m]) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Rule evaluation is failing on {{ $labels.instance }}.
      description: /api/v1/rules shows each rule's error.
  - alert: DLogRuleFilesRefused
    expr: dlog_alerts_files_refused > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: A rule file on {{ $labels.instance }} is invalid, and will prevent the node from restarting.
      description: "`dlog alerts check FILE` shows the line."
  - alert: DLogAlertsNotDelivered
    expr: increase(dlog_alerts_send_failures_total[5m]) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Alerts from {{ $labels.instance }} cannot be delivered.
      description: The node's log names the receiver and the error.
