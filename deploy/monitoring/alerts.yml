# Alert rules for Prometheus. Give each cluster a job of its own; see docs/operations/monitoring.md.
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
        expr: (gossamer_node_can_store == 0)
          * on (job, instance, node) group_left (machine) gossamer_node_machine_info
        for: 1m
        labels: {severity: critical}
        annotations: {summary: 'The disk of node {{ $labels.node }} ({{ $labels.machine }}) is full, hangs or fails'}
      - alert: GossamerNodeSilent
        expr: max by (job, node, machine) (gossamer_node_machine_info)
          and on (job, node) max by (job, node) (gossamer_node_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: 'No queue server hears node {{ $labels.node }} ({{ $labels.machine }})'}
      - alert: GossamerCopiesMissing
        expr: (gossamer_node_endangered_chunks > 0)
          * on (job, instance, node) group_left (machine) gossamer_node_machine_info
        for: 15m
        labels: {severity: warning}
        annotations: {summary: 'Node {{ $labels.node }} ({{ $labels.machine }}) lacks chunks'}
      - alert: GossamerNodeBehind
        expr: (gossamer_node_lag_entries > 1000)
          * on (job, instance, node) group_left (machine) gossamer_node_machine_info
        for: 5m
        labels: {severity: warning}
        annotations: {summary: 'Node {{ $labels.node }} ({{ $labels.machine }}) is behind the log'}
      - alert: GossamerDiskFills
        expr: ((gossamer_node_disk_free_bytes + gossamer_node_releasable_bytes) / gossamer_node_disk_size_bytes < 0.1)
          * on (job, instance, node) group_left (machine) gossamer_node_machine_info
        for: 5m
        labels: {severity: warning}
        annotations: {summary: 'Less than a tenth of the disk of node {{ $labels.node }} ({{ $labels.machine }}) is free'}
      - alert: GossamerDiskOut
        expr: (gossamer_node_disks_out > 0)
          * on (job, instance, node) group_left (machine) gossamer_node_machine_info
        for: 1m
        labels: {severity: warning}
        annotations: {summary: 'Node {{ $labels.node }} ({{ $labels.machine }}) does without one of its disks'}
      - alert: GossamerDiskForgets
        expr: (increase(gossamer_node_bad_found_total[1d]) > 0)
          * on (job, instance, node) group_left (machine) gossamer_node_machine_info
        labels: {severity: warning}
        annotations: {summary: 'The disk of node {{ $labels.node }} ({{ $labels.machine }}) has returned damaged data'}
      - alert: GossamerNotReread
        expr: (time() - gossamer_node_last_scrub_timestamp_seconds > 60 * 86400)
          * on (job, instance, node) group_left (machine) gossamer_node_machine_info
        labels: {severity: warning}
        annotations: {summary: 'Node {{ $labels.node }} ({{ $labels.machine }}) has not checked its data for 60 days'}
      - alert: GossamerBackupAtRisk
        expr: max by (job) (gossamer_cluster_concerns{about="backup"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: 'A backup is overdue, keeps failing or needs attention: see `gossamer status`'}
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
