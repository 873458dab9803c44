# Alert rules for Prometheus. Scrape each cluster with a job of its own that has "troupe" in its name.
groups:
  - name: troupe
    rules:
      - alert: TroupeNodeDown
        expr: up{job=~".*troupe.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: a node does not answer
          description: "Prometheus cannot scrape {{ $labels.instance }}. Start the node, or look at its log."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#node-down
      - alert: TroupeNodeNotReady
        expr: troupe_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: a node accepts no writes
          description: "/readyz of {{ $labels.instance }} has the reason."
      - alert: TroupeNoController
        expr: sum by (job) (troupe_active_controller) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: no controller is active, or several are
          description: "'troupe cluster status' names the nodes that are missing."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#lost-quorum
      - alert: TroupeLeaderlessPartitions
        expr: max by (job) (troupe_leaderless_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: partitions have no leader
          description: "{{ $value }} partitions can be neither read nor written. 'troupe partition list' shows them."
      - alert: TroupeUnderMinISR
        expr: sum by (job) (troupe_under_min_isr_partitions) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: writes with acks=all are refused
          description: "{{ $value }} partitions have fewer in-sync replicas than min.insync.replicas. 'troupe partition list' shows them."
      - alert: TroupeUnderReplicated
        expr: sum by (job) (troupe_under_replicated_partitions) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: partitions have replicas that are not in sync
          description: "{{ $value }} partitions lack a replica. 'troupe partition list' shows them."
      - alert: TroupeDiskFull
        expr: troupe_disk_full > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: a disk is full
          description: "Make room on {{ $labels.instance }}, or lower retention.ms or retention.bytes."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#disk-full
      - alert: TroupeDiskNearlyFull
        expr: troupe_disk_free_bytes / troupe_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: a disk is nearly full
          description: "{{ $value | humanizePercentage }} of the disk of {{ $labels.instance }} is free."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#disk-filling
      - alert: TroupeDiskFillsUp
        expr: clamp_min((troupe_disk_free_bytes - troupe_disk_reserve_bytes) or troupe_disk_free_bytes, 0) / (-deriv(troupe_disk_free_bytes[6h]) > 0) < 86400 and troupe_disk_free_bytes / troupe_disk_size_bytes < 0.4
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: a disk will be full within a day
          description: >-
            The disk of {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}.
            {{- $node := printf "{job=%q,instance=%q}" $labels.job $labels.instance }}
            {{- range printf "troupe_disk_topic_growth_bytes%s > 0" $node | query }}
            Topic {{ .Labels.topic }} has recently grown most, by {{ .Value | humanize1024 }}B.{{ end }}
            {{- range printf "troupe_disk_other_growth_bytes%s > 0" $node | query }}
            Other files have grown by {{ .Value | humanize1024 }}B.{{ end }}
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#disk-filling
      - alert: TroupeDiskFullSoon
        expr: clamp_min((troupe_disk_free_bytes - troupe_disk_reserve_bytes) or troupe_disk_free_bytes, 0) / (-deriv(troupe_disk_free_bytes[30m]) > 0) < 7200 and troupe_disk_free_bytes / troupe_disk_size_bytes < 0.4
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: a disk will be full within two hours
          description: >-
            The disk of {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}.
            {{- $node := printf "{job=%q,instance=%q}" $labels.job $labels.instance }}
            {{- range printf "troupe_disk_topic_growth_bytes%s > 0" $node | query }}
            Topic {{ .Labels.topic }} has recently grown most, by {{ .Value | humanize1024 }}B.{{ end }}
            {{- range printf "troupe_disk_other_growth_bytes%s > 0" $node | query }}
            Other files have grown by {{ .Value | humanize1024 }}B.{{ end }}
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#disk-filling
      - alert: TroupeDiskHangs
        expr: troupe_disk_stall_seconds > 5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: a disk hangs
          description: "A sync or write on {{ $labels.instance }} has not returned for {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#slow-or-hanging-disk
      - alert: TroupeSlowDisk
        expr: max by (job, instance) (histogram_quantile(0.99, rate(troupe_disk_sync_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: syncs are slow
          description: "One sync in a hundred takes {{ $value | humanizeDuration }} on {{ $labels.instance }}. Producers wait for them."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#slow-or-hanging-disk
      - alert: TroupeNodeOnProbation
        expr: max by (job, node, reason) (troupe_node_probation) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: a node is on probation
          description: "Node {{ $labels.node }} has stepped aside: {{ $labels.reason }}. Do not restart other nodes."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#node-on-probation
      # A node that is down has no links either, and an alert of its own.
      - alert: TroupeLinkDown
        expr: (troupe_link_up{link="cluster"} == 0 or on (job, instance, peer) troupe_link_up{link="bulk"} == 0) unless on (job) up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: a link between nodes is down
          description: "{{ $labels.instance }} has no {{ $labels.link }} link to node {{ $labels.peer }} at {{ $labels.address }}."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#cut-link
      - alert: TroupeNATSRouteDown
        expr: troupe_link_up{link="nats"} == 0 and on (job, instance, peer) troupe_link_up{link="bulk"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: a route between NATS listeners is down
          description: "{{ $labels.instance }} has no route to node {{ $labels.peer }} at {{ $labels.address }} (nats.cluster.listen)."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#blocked-nats-route
      - alert: TroupeLinkUnstable
        expr: max by (job, instance, peer) (increase(troupe_link_resets_total[10m]) > 5 or troupe_link_round_trip_seconds > 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: a link between nodes is congested or unstable
          description: "The link from {{ $labels.instance }} to node {{ $labels.peer }} is slow, or keeps breaking."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#congested-link
      - alert: TroupeSharedAddress
        expr: troupe_shared_addresses > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: two nodes advertise one address
          description: "Another node advertises an address of {{ $labels.instance }}. 'troupe doctor' names it."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#shared-address
      - alert: TroupeClientStateNearLimit
        expr: troupe_client_state_bytes / (troupe_client_state_max_bytes > 0) > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: producers, groups or transactional IDs are near their limit
          description: "The {{ $labels.kind }} on {{ $labels.instance }} use {{ $value | humanizePercentage }} of their memory. 'troupe doctor' names the client."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#{{ $labels.kind | reReplaceAll "s$" "-flood" | reReplaceAll "_" "-" }}
      - alert: TroupeClientStateRefused
        expr: rate(troupe_client_state_refusals_total[5m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: new producers, groups or transactional IDs are refused
          description: "{{ $labels.instance }} refuses new {{ $labels.kind }}. 'troupe doctor' names the client."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#{{ $labels.kind | reReplaceAll "s$" "-flood" | reReplaceAll "_" "-" }}
      # The series appears with its first record, which increase() does not count.
      - alert: TroupeRecordsExpireOnArrival
        expr: sum by (job, topic) (increase(troupe_expired_on_arrival_records_total[10m]) > 0 or (troupe_expired_on_arrival_records_total unless troupe_expired_on_arrival_records_total offset 10m))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: records are past their retention when they arrive
          description: "Records of {{ $labels.topic }} will be deleted within minutes. 'troupe doctor' names the client."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#expiring-records
      - alert: TroupeDamagedLog
        expr: sum by (job, instance) (troupe_partition_damaged_ranges) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: a damaged log is not repaired
          description: "No other replica has repaired the log on {{ $labels.instance }}. The node's log names the partition."
      - alert: TroupeRecordsSetAside
        expr: troupe_set_aside_records > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: committed records were set aside
          description: "Run 'troupe salvage list' on {{ $labels.instance }}."
      - alert: TroupeCompactionStuck
        expr: troupe_compaction_uncleanable_partitions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: logs cannot be compacted
          description: "The log of {{ $labels.instance }} has the reason."
      - alert: TroupeStoreFails
        expr: troupe_store_failing_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: the object store fails
          description: "Records stay on the disk of {{ $labels.instance }}. 'troupe doctor' has the error and the time until it is full."
      - alert: TroupeStoreRefused
        expr: troupe_store_refused > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: the cluster does not hold its object store
          description: "{{ $labels.instance }} uploads and deletes nothing. 'troupe doctor' has the reason."
      - alert: TroupeUploadsBehind
        expr: troupe_store_waiting_seconds - troupe_store_upload_interval_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: uploads to the object store are behind
          description: "An upload of {{ $labels.instance }} is {{ $value | humanizeDuration }} overdue. 'troupe doctor' names the partition."
      - alert: TroupeDamagedObject
        expr: troupe_store_damaged_ranges > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: an object in the store is damaged or missing
          description: "Consumers cannot read its records. 'troupe doctor' names the topic and the offsets."
      - alert: TroupeOldBackup
        expr: time() - max by (job) (troupe_backup_last_timestamp_seconds) > 8 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: the last backup is more than eight days old
          description: "It is {{ $value | humanizeDuration }} old. Check the job that runs 'troupe backup create'."
      - alert: TroupeFileDescriptors
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) troupe_ready
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: a node runs out of file descriptors
          description: "Raise LimitNOFILE on {{ $labels.instance }}."
      - alert: TroupeCertificateExpires
        # One that lives for less than a day is renewed by a program, and counts in its last quarter.
        expr: troupe_certificate_expiry_timestamp_seconds{role="presented"} - time() < 14 * 86400 unless (troupe_certificate_lifetime_seconds < 86400) / 4 < troupe_certificate_expiry_timestamp_seconds - time()
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: a certificate expires within two weeks
          description: "Renew the certificate of {{ $labels.source }} on {{ $labels.instance }}."
      - alert: TroupeAuthorityExpires
        expr: >-
          max by (job, instance, source) (troupe_certificate_expiry_timestamp_seconds{role="trusted"}) - time() < 30 * 86400
          or min by (job, instance, source) (troupe_certificate_expiry_timestamp_seconds and max_over_time(troupe_certificate_connections[1d])) - time() < 30 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: a trusted CA expires within 30 days, and has clients or no successor
          description: "Rotate the CA of {{ $labels.source }} on {{ $labels.instance }}: see docs/operate/security.md."
      - alert: TroupeCertificateRefused
        expr: troupe_certificate_problems > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: a restart or a new connection would fail for a certificate
          description: "Do not restart {{ $labels.instance }}. 'troupe doctor' or its log has the cause."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#refused-certificate
      - alert: TroupeGroupLag
        expr: sum by (job, group, topic) (troupe_group_lag) > 10000 unless on (job, group, topic) troupe_group_progress{progress=~"paused|mirrored|retired|unsubscribed"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: consumers fall behind
          description: "Group {{ $labels.group }} has not read {{ $value }} records of {{ $labels.topic }}. 'troupe explain group' shows why."
      - alert: TroupeGroupStuck
        expr: max by (job, group, topic) (troupe_group_progress{progress=~"stuck|falling-behind|expiring"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: a group is stuck, or its lag only grows
          description: "Group {{ $labels.group }} does not keep up with {{ $labels.topic }}. 'troupe explain group' shows why."
      - alert: TroupeGroupLosesRecords
        expr: max by (job, group, topic) (troupe_group_progress{progress="losing-records"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: records are deleted before a group reads them
          description: "Raise the retention of {{ $labels.topic }}. 'troupe explain group' shows why {{ $labels.group }} is behind."
      - alert: TroupeQueueWaits
        expr: max by (job, group, topic) (troupe_queue_oldest_seconds) > 900 unless on (job, group) troupe_queue_paused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: records of a queue wait
          description: "A record of {{ $labels.topic }} has been due for {{ $value | humanizeDuration }}. See 'troupe queue describe {{ $labels.group }}'."
      - alert: TroupeQueueLosesRecords
        expr: sum by (job, group, topic) (increase(troupe_queue_deleted_total[15m])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: records are deleted before a queue has finished them
          description: "Raise the retention of {{ $labels.topic }}, or add workers to {{ $labels.group }}."
      - alert: TroupeDeadLettersWait
        expr: max by (job, group, topic) (troupe_queue_records{state="dead"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: dead letters are not written
          description: "'troupe queue describe {{ $labels.group }}' has the reason."
      - alert: TroupeQueuePaused
        expr: max by (job, group) (troupe_queue_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: a queue has been paused for an hour
          description: "Its workers get no jobs until 'troupe queue resume {{ $labels.group }}'."
      - alert: TroupeQueueHoldsRetention
        expr: max by (job, group, topic) (troupe_queue_held_bytes) > on (job) group_left () clamp_max(min by (job) (troupe_disk_free_bytes) / 100, 1073741824)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: unfinished jobs hold back retention
          description: "{{ $labels.group }} keeps {{ $value | humanize1024 }}B of {{ $labels.topic }}. 'troupe doctor' names the jobs."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#queue-holds-retention
      - alert: TroupeQueueGivesUpJobs
        expr: sum by (job, group, reason) (increase(troupe_queue_dead_total{reason=~"evicted|unschedulable"}[15m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: jobs become dead letters without having failed
          description: "Jobs of {{ $labels.group }} are {{ $labels.reason }}. 'troupe queue redrive {{ $labels.group }} --dry-run' shows why."
      - alert: TroupeQueueIndexFull
        expr: max by (job, group, topic) (troupe_queue_full_indexes) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: the index of a queue is full
          description: "Later records of {{ $labels.topic }} wait, whatever their priority. Add workers, or raise group.share.index.max.bytes."
      - alert: TroupeBudgetNearlyFull
        expr: max by (job, prefix) (troupe_budget_used{resource="bytes"} / troupe_budget_limit) >= 0.8 unless on (job, prefix) troupe_budget_full == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: a budget of bytes is nearly used up
          description: "The topics that begin with {{ $labels.prefix }} have {{ $value | humanizePercentage }} of their budget, and refuse records at 100%."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#budget-full
      - alert: TroupeBudgetFull
        expr: max by (job, prefix) (troupe_budget_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: a budget of bytes is used up
          description: "The topics that begin with {{ $labels.prefix }} refuse records. Delete some, or raise the limit with 'troupe budget set'."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#budget-full
      - alert: TroupeMirrorSourceDown
        expr: min by (job, mirror) (troupe_mirror_source_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: a mirror cannot reach its source
          description: "'troupe mirror status {{ $labels.mirror }}' has the error."
      - alert: TroupeMirrorBehind
        expr: max by (job, mirror) (troupe_mirror_lag_seconds) > 300 and max by (job, mirror) (deriv(troupe_mirror_lag_records[10m])) >= 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: a mirror is behind, and its lag does not shrink
          description: "A failover of {{ $labels.mirror }} would lack {{ $value | humanizeDuration }} of records. 'troupe doctor' has the cause."
      - alert: TroupeMirrorTopicStopped
        expr: max by (job, mirror) (troupe_mirror_stopped_topics) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: a mirror does not copy some topics
          description: "'troupe mirror status {{ $labels.mirror }}' has the remedy for each."
      - alert: TroupeMirrorNotReady
        expr: max by (job, mirror) (troupe_mirror_gaps) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: a standby is not ready to take over
          description: "'troupe mirror status {{ $labels.mirror }}' lists what clients would miss after a failover."
      - alert: TroupeMirrorLateRecords
        expr: max by (job, mirror) (troupe_mirror_late_records) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: producers write to the source of promoted topics
          description: "This cluster lacks {{ $value }} records. 'troupe mirror status {{ $labels.mirror }}' names the topics."
      # Every worker reports all connectors of its group.
      - alert: TroupeConnectorFailed
        expr: max by (job, connector) (troupe_connect_task_state{state="FAILED"} or increase(troupe_connect_task_failures_total[10m]) > 2)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: a connector's task has failed, or keeps failing
          description: "'troupe connect status {{ $labels.connector }}' has the error."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#failed-connector
      - alert: TroupeConnectorLoss
        expr: max by (job, connector, detail) (troupe_connect_task_loss) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: a connector's target may differ from its source
          description: "'troupe connect status {{ $labels.connector }}' explains '{{ $labels.detail }}'."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#connector-loss
      - alert: TroupeSyncTableStopped
        expr: max by (job, connector) (troupe_connect_sync_tables{phase=~"stopped|blocked"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: tables of a sync are stopped or blocked
          description: "'troupe connect status {{ $labels.connector }}' has the cause for each table."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#stopped-table
      - alert: TroupeSlotRetainsWAL
        expr: max by (job, connector) (troupe_connect_retained_wal_bytes) > 5 * 2^30
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: a replication slot retains over 5 GiB of WAL
          description: "The slot of {{ $labels.connector }} retains {{ $value | humanize1024 }}B, and can fill the database's disk."
          runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#retained-wal
