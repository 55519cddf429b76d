# Alert rules for Prometheus. Give each cluster a job of its own; see docs/monitoring.md.
groups:
  - name: gossamer
    rules:
      - alert: GossamerDown
        expr: gossamer_cluster_ready == 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: 'Clients of {{ $labels.instance }} cannot {{ $labels.operation }} files'}
      - alert: GossamerDegraded
        expr: gossamer_cluster_healthy == 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: 'The cluster has a problem; `gossamer status` says what to do'}
      - alert: GossamerUnreachable
        expr: up == 0 and on (job, instance) max_over_time(gossamer_queue_info[1d])
        for: 5m
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }} does not answer Prometheus'}
      - alert: GossamerWarns
        expr: gossamer_cluster_concerns{severity="warning",about!="spare"} > 0
        for: 1h
        labels: {severity: warning}
        annotations: {summary: '`gossamer status` has a warning ({{ $labels.about }})'}
      - alert: GossamerCannotStore
        expr: gossamer_node_can_store == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: 'The disk of node {{ $labels.node }} is full, hangs or fails'}
      - alert: GossamerNodeSilent
        expr: max by (job, node) (gossamer_node_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: 'No queue server hears node {{ $labels.node }}'}
      - alert: GossamerCopiesMissing
        expr: gossamer_node_missing_chunks > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: 'Node {{ $labels.node }} lacks chunks'}
      - alert: GossamerNodeBehind
        expr: gossamer_node_lag_entries > 1000
        for: 5m
        labels: {severity: warning}
        annotations: {summary: 'Node {{ $labels.node }} is behind the log'}
      - alert: GossamerDiskFills
        expr: gossamer_node_disk_free_bytes / gossamer_node_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: 'Less than a tenth of the disk of node {{ $labels.node }} is free'}
      - alert: GossamerDiskForgets
        expr: increase(gossamer_node_bad_found_total[1d]) > 0
        labels: {severity: warning}
        annotations: {summary: 'The disk of node {{ $labels.node }} has returned damaged data'}
      - alert: GossamerNotReread
        expr: time() - gossamer_node_last_scrub_timestamp_seconds > 14 * 86400
        labels: {severity: warning}
        annotations: {summary: 'Node {{ $labels.node }} has not checked its data for two weeks'}
      - alert: GossamerDiskSlow
        expr: histogram_quantile(0.99, rate(gossamer_disk_sync_duration_seconds_bucket[5m])) > 1
        for: 15m
        labels: {severity: warning}
        annotations: {summary: 'Some fsyncs of {{ $labels.instance }} take more than a second'}
      - alert: GossamerS3Fails
        expr: sum by (job, instance) (rate(gossamer_s3_requests_total{status=~"500|503"}[5m]))
          / sum by (job, instance) (rate(gossamer_s3_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations: {summary: 'More than 5 % of the S3 requests to {{ $labels.instance }} fail'}
