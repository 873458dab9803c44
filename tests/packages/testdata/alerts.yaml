# For "promtool test rules". Each fault is in one cluster. The other cluster is near the same limits, and has no alert.
rule_files: [../../../deploy/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="troupe-good",instance="good"}', values: 1x90}
      - {series: 'up{job="troupe-bad",instance="bad"}', values: 0x90}
      - {series: 'troupe_ready{job="troupe-good",instance="good"}', values: 1x85 0 0 0 1 1}
      - {series: 'troupe_ready{job="troupe-bad",instance="bad"}', values: 0x90}
      - {series: 'troupe_active_controller{job="troupe-good",instance="good"}', values: 1x90}
      - {series: 'troupe_active_controller{job="troupe-bad",instance="bad"}', values: 0x90}
      - {series: 'troupe_leaderless_partitions{job="troupe-good",instance="good"}', values: 0x90}
      - {series: 'troupe_leaderless_partitions{job="troupe-bad",instance="bad"}', values: 2x90}
      - {series: 'troupe_under_min_isr_partitions{job="troupe-good",instance="good"}', values: 0x90}
      - {series: 'troupe_under_min_isr_partitions{job="troupe-bad",instance="bad"}', values: 3x90}
      - {series: 'troupe_under_replicated_partitions{job="troupe-good",instance="good"}', values: 0x84 4x5}
      - {series: 'troupe_under_replicated_partitions{job="troupe-bad",instance="bad"}', values: 4x90}
      - {series: 'troupe_disk_full{job="troupe-good",instance="good"}', values: 0x90}
      - {series: 'troupe_disk_full{job="troupe-bad",instance="bad"}', values: 1x90}
      - {series: 'troupe_disk_size_bytes{job="troupe-good",instance="good"}', values: 10000x90}
      - {series: 'troupe_disk_size_bytes{job="troupe-bad",instance="bad"}', values: 10000x90}
      - {series: 'troupe_disk_free_bytes{job="troupe-good",instance="good"}', values: 1100x90}
      - {series: 'troupe_disk_free_bytes{job="troupe-bad",instance="bad"}', values: 990-5x90}
      - {series: 'troupe_disk_sync_seconds_bucket{job="troupe-good",instance="good",le="0.5"}', values: 0+995x90}
      - {series: 'troupe_disk_sync_seconds_bucket{job="troupe-bad",instance="bad",le="0.5"}', values: 0+900x90}
      - {series: 'troupe_disk_sync_seconds_bucket{job="troupe-good",instance="good",le="1"}', values: 0+1000x90}
      - {series: 'troupe_disk_sync_seconds_bucket{job="troupe-bad",instance="bad",le="1"}', values: 0+1000x90}
      - {series: 'troupe_disk_sync_seconds_bucket{job="troupe-good",instance="good",le="+Inf"}', values: 0+1000x90}
      - {series: 'troupe_disk_sync_seconds_bucket{job="troupe-bad",instance="bad",le="+Inf"}', values: 0+1000x90}
      - series: 'troupe_disk_sync_seconds_bucket{job="troupe-bad",instance="bad",way="journal",le="0.5"}'
        values: 0+100000x90
      - series: 'troupe_disk_sync_seconds_bucket{job="troupe-bad",instance="bad",way="journal",le="1"}'
        values: 0+100000x90
      - series: 'troupe_disk_sync_seconds_bucket{job="troupe-bad",instance="bad",way="journal",le="+Inf"}'
        values: 0+100000x90
      - {series: 'troupe_partition_damaged_ranges{job="troupe-good",instance="good",topic="orders",partition="0"}', values: 0x90}
      - {series: 'troupe_partition_damaged_ranges{job="troupe-bad",instance="bad",topic="orders",partition="0"}', values: 1x90}
      - {series: 'troupe_set_aside_records{job="troupe-good",instance="good"}', values: 0x90}
      - {series: 'troupe_set_aside_records{job="troupe-bad",instance="bad"}', values: 5x90}
      - {series: 'troupe_compaction_uncleanable_partitions{job="troupe-good",instance="good"}', values: 0x90}
      - {series: 'troupe_compaction_uncleanable_partitions{job="troupe-bad",instance="bad"}', values: 1x90}
      - {series: 'process_max_fds{job="troupe-good",instance="good"}', values: 100x90}
      - {series: 'process_max_fds{job="troupe-bad",instance="bad"}', values: 100x90}
      - {series: 'process_open_fds{job="troupe-good",instance="good"}', values: 80x90}
      - {series: 'process_open_fds{job="troupe-bad",instance="bad"}', values: 81x90}
      - {series: 'troupe_certificate_expiry_timestamp_seconds{job="troupe-good",instance="good",source="SSL",role="presented",sha256="a"}', values: 1296000x90}
      - {series: 'troupe_certificate_expiry_timestamp_seconds{job="troupe-good",instance="good",source="SSL",role="presented",sha256="b"}', values: 9000x90}
      - {series: 'troupe_certificate_lifetime_seconds{job="troupe-good",instance="good",source="SSL",role="presented",sha256="b"}', values: 7200x90}
      - {series: 'troupe_certificate_expiry_timestamp_seconds{job="troupe-bad",instance="bad",source="SSL",role="presented",sha256="a"}', values: 1123200x90}
      - {series: 'troupe_certificate_lifetime_seconds{job="troupe-bad",instance="bad",source="SSL",role="presented",sha256="a"}', values: 7776000x90}
      - {series: 'troupe_certificate_expiry_timestamp_seconds{job="troupe-bad",instance="bad",source="SSL",role="presented",sha256="b"}', values: 6000x90}
      - {series: 'troupe_certificate_lifetime_seconds{job="troupe-bad",instance="bad",source="SSL",role="presented",sha256="b"}', values: 7200x90}
      - {series: 'troupe_certificate_expiry_timestamp_seconds{job="troupe-good",instance="good",source="SSL",role="trusted",sha256="c"}', values: 9000x90}
      - {series: 'troupe_certificate_expiry_timestamp_seconds{job="troupe-good",instance="good",source="SSL",role="trusted",sha256="d"}', values: 2678400x90}
      - {series: 'troupe_certificate_expiry_timestamp_seconds{job="troupe-bad",instance="bad",source="SSL",role="trusted",sha256="c"}', values: 2505600x90}
      - {series: 'troupe_certificate_connections{job="troupe-good",instance="good",source="SSL",role="trusted",sha256="d"}', values: 1x90}
      - {series: 'troupe_certificate_expiry_timestamp_seconds{job="troupe-bad",instance="bad",source="PARTNERS",role="trusted",sha256="c"}', values: 2505600x90}
      - {series: 'troupe_certificate_expiry_timestamp_seconds{job="troupe-bad",instance="bad",source="PARTNERS",role="trusted",sha256="d"}', values: 26784000x90}
      - {series: 'troupe_certificate_connections{job="troupe-bad",instance="bad",source="PARTNERS",role="trusted",sha256="c"}', values: 1x90}
      - {series: 'troupe_certificate_problems{job="troupe-good",instance="good",kind="files"}', values: 0x85 1 1 1 0 0}
      - {series: 'troupe_certificate_problems{job="troupe-bad",instance="bad",kind="files"}', values: 1x90}
      - {series: 'troupe_group_lag{job="troupe-good",instance="good",group="billing",topic="orders"}', values: 10000x90}
      - {series: 'troupe_group_lag{job="troupe-bad",instance="bad",group="billing",topic="orders"}', values: 10001x90}
      - {series: 'troupe_group_lag{job="troupe-good",instance="good",group="nightly",topic="orders"}', values: 50000x90}
      - {series: 'troupe_group_progress{job="troupe-good",instance="good",group="nightly",topic="orders",progress="paused"}', values: 1x90}
      - {series: 'troupe_group_progress{job="troupe-good",instance="good",group="billing",topic="orders",progress="overdue"}', values: 1x90}
      - {series: 'troupe_group_progress{job="troupe-bad",instance="bad",group="billing",topic="orders",progress="stuck"}', values: 1x90}
      - {series: 'troupe_group_progress{job="troupe-bad",instance="bad",group="kpis",topic="clicks",progress="losing-records"}', values: 1x90}
      - {series: 'troupe_queue_oldest_seconds{job="troupe-good",instance="good",group="workers",topic="jobs"}', values: 900x90}
      - {series: 'troupe_queue_oldest_seconds{job="troupe-bad",instance="bad",group="workers",topic="jobs"}', values: 901x90}
      - {series: 'troupe_queue_deleted_total{job="troupe-good",instance="good",group="workers",topic="jobs"}', values: 7x90}
      - {series: 'troupe_queue_deleted_total{job="troupe-bad",instance="bad",group="workers",topic="jobs"}', values: 0+1x90}
      - {series: 'troupe_queue_records{job="troupe-good",instance="good",group="workers",topic="jobs",state="dead"}', values: 0x85 3x4}
      - {series: 'troupe_queue_records{job="troupe-bad",instance="bad",group="workers",topic="jobs",state="dead"}', values: 3x90}
      - {series: 'troupe_queue_paused{job="troupe-good",instance="good",group="mail"}', values: 0x60 1x29}
      - {series: 'troupe_queue_paused{job="troupe-bad",instance="bad",group="mail"}', values: 1x90}
      - {series: 'troupe_queue_held_bytes{job="troupe-good",instance="good",group="workers",topic="jobs"}', values: 0x90}
      - {series: 'troupe_queue_held_bytes{job="troupe-bad",instance="bad",group="workers",topic="jobs"}', values: 2000000000x90}
      - {series: 'troupe_queue_dead_total{job="troupe-good",instance="good",group="workers",topic="jobs",reason="evicted"}', values: 7x90}
      - {series: 'troupe_queue_dead_total{job="troupe-bad",instance="bad",group="workers",topic="jobs",reason="evicted"}', values: 0+1x90}
      - {series: 'troupe_queue_full_indexes{job="troupe-good",instance="good",group="workers",topic="jobs"}', values: 0x90}
      - {series: 'troupe_queue_full_indexes{job="troupe-bad",instance="bad",group="workers",topic="jobs"}', values: 1x90}
      - {series: 'troupe_store_failing_seconds{job="troupe-good",instance="good"}', values: 30x90}
      - {series: 'troupe_store_failing_seconds{job="troupe-bad",instance="bad"}', values: 0+60x90}
      - {series: 'troupe_store_refused{job="troupe-good",instance="good"}', values: 0x90}
      - {series: 'troupe_store_refused{job="troupe-bad",instance="bad"}', values: 1x90}
      - {series: 'troupe_store_waiting_seconds{job="troupe-good",instance="good"}', values: 900x90}
      - {series: 'troupe_store_waiting_seconds{job="troupe-bad",instance="bad"}', values: 901x90}
      - {series: 'troupe_store_damaged_ranges{job="troupe-good",instance="good"}', values: 0x90}
      - {series: 'troupe_store_damaged_ranges{job="troupe-bad",instance="bad"}', values: 1x90}
      - {series: 'troupe_backup_last_timestamp_seconds{job="troupe-good",instance="good"}', values: -604800x90}
      - {series: 'troupe_backup_last_timestamp_seconds{job="troupe-bad",instance="bad"}', values: -691200x90}
      - {series: 'troupe_store_upload_interval_seconds{job="troupe-good",instance="good"}', values: 600x90}
      - {series: 'troupe_store_upload_interval_seconds{job="troupe-bad",instance="bad"}', values: 600x90}
      - {series: 'troupe_mirror_source_up{job="troupe-good",instance="good",mirror="old"}', values: 1x85 0 0 0 1 1}
      - {series: 'troupe_mirror_source_up{job="troupe-bad",instance="bad",mirror="old"}', values: 0x90}
      - {series: 'troupe_mirror_lag_seconds{job="troupe-good",instance="good",mirror="old"}', values: 9000x90}
      - {series: 'troupe_mirror_lag_seconds{job="troupe-bad",instance="bad",mirror="old"}', values: 301x90}
      - {series: 'troupe_mirror_lag_records{job="troupe-good",instance="good",mirror="old"}', values: 100000-1000x90}
      - {series: 'troupe_mirror_lag_records{job="troupe-bad",instance="bad",mirror="old"}', values: 5000+10x90}
      - {series: 'troupe_budget_used{job="troupe-good",instance="good",prefix="pay.",resource="bytes"}', values: 79x90}
      - {series: 'troupe_budget_limit{job="troupe-good",instance="good",prefix="pay.",resource="bytes"}', values: 100x90}
      - {series: 'troupe_budget_used{job="troupe-bad",instance="bad",prefix="pay.",resource="bytes"}', values: 80x90}
      - {series: 'troupe_budget_limit{job="troupe-bad",instance="bad",prefix="pay.",resource="bytes"}', values: 100x90}
      - {series: 'troupe_budget_full{job="troupe-good",instance="good",prefix="pay."}', values: 0x90}
      - {series: 'troupe_budget_full{job="troupe-bad",instance="bad",prefix="search."}', values: 1x90}
      - {series: 'troupe_mirror_stopped_topics{job="troupe-good",instance="good",mirror="old"}', values: 0x90}
      - {series: 'troupe_mirror_stopped_topics{job="troupe-bad",instance="bad",mirror="old"}', values: 1x90}
      - {series: 'troupe_mirror_gaps{job="troupe-good",instance="good",mirror="old"}', values: 0x90}
      - {series: 'troupe_mirror_gaps{job="troupe-bad",instance="bad",mirror="old"}', values: 2x90}
      - {series: 'troupe_mirror_late_records{job="troupe-good",instance="good",mirror="old"}', values: 0x90}
      - {series: 'troupe_mirror_late_records{job="troupe-bad",instance="bad",mirror="old"}', values: 12x90}
      # Other programs are not Troupe's concern.
      - {series: 'up{job="other",instance="a"}', values: 0x90}
      - {series: 'process_max_fds{job="other",instance="b"}', values: 100x90}
      - {series: 'process_open_fds{job="other",instance="b"}', values: 99x90}
    promql_expr_test:
      - expr: sum by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 88m
        exp_samples:
          - {labels: '{alertname="TroupeNodeDown",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeNodeNotReady",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeNoController",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeLeaderlessPartitions",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeUnderMinISR",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeUnderReplicated",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeDiskFull",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeDiskNearlyFull",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeDiskFillsUp",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeDiskFullSoon",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeSlowDisk",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeDamagedLog",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeRecordsSetAside",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeCompactionStuck",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeFileDescriptors",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeCertificateExpires",job="troupe-bad"}', value: 2}
          - {labels: '{alertname="TroupeAuthorityExpires",job="troupe-bad"}', value: 2}
          - {labels: '{alertname="TroupeCertificateRefused",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeGroupLag",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeGroupStuck",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeGroupLosesRecords",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeStoreFails",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeStoreRefused",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeUploadsBehind",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeDamagedObject",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeOldBackup",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeQueueWaits",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeQueueLosesRecords",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeDeadLettersWait",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeQueueIndexFull",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeQueuePaused",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeQueueHoldsRetention",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeQueueGivesUpJobs",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeBudgetNearlyFull",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeBudgetFull",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeMirrorSourceDown",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeMirrorBehind",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeMirrorTopicStopped",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeMirrorNotReady",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeMirrorLateRecords",job="troupe-bad"}', value: 1}
    alert_rule_test:
      - alertname: TroupeGroupLag
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: troupe-bad, group: billing, topic: orders}
            exp_annotations:
              summary: consumers fall behind
              description: Group billing has not read 10001 records of orders. 'troupe explain group' shows why.
  # Incidents with runbooks.
  - interval: 1m
    input_series:
      - {series: 'up{job="troupe-good",instance="good"}', values: 1x20}
      - {series: 'up{job="troupe-bad",instance="bad"}', values: 1x20}
      - {series: 'troupe_disk_size_bytes{job="troupe-good",instance="good"}', values: 30000x20}
      - {series: 'troupe_disk_size_bytes{job="troupe-bad",instance="bad"}', values: 30000x20}
      - {series: 'troupe_disk_free_bytes{job="troupe-good",instance="good"}', values: 9000-30x20}
      - {series: 'troupe_disk_free_bytes{job="troupe-bad",instance="bad"}', values: 6000-60x20}
      - {series: 'troupe_disk_reserve_bytes{job="troupe-good",instance="good"}', values: 1500x20}
      - {series: 'troupe_disk_reserve_bytes{job="troupe-bad",instance="bad"}', values: 1500x20}
      - {series: 'troupe_disk_topic_growth_bytes{job="troupe-good",instance="good",topic="orders"}', values: 9x20}
      - {series: 'troupe_disk_topic_growth_bytes{job="troupe-bad",instance="bad",topic="clicks"}', values: 2048x20}
      - {series: 'troupe_disk_other_growth_bytes{job="troupe-good",instance="good"}', values: 9x20}
      - {series: 'troupe_disk_other_growth_bytes{job="troupe-bad",instance="bad"}', values: 0x20}
      - {series: 'troupe_disk_stall_seconds{job="troupe-good",instance="good"}', values: 2x20}
      - {series: 'troupe_disk_stall_seconds{job="troupe-bad",instance="bad"}', values: 0+60x20}
      - {series: 'troupe_node_probation{job="troupe-good",instance="good",node="3",reason="disk_hangs"}', values: _x19 1 1}
      - {series: 'troupe_node_probation{job="troupe-bad",instance="bad",node="3",reason="disk_hangs"}', values: 1x20}
      - {series: 'troupe_link_up{job="troupe-good",instance="good",peer="2",link="cluster",address="n2:6222"}', values: 1x19 0}
      - {series: 'troupe_link_up{job="troupe-bad",instance="bad",peer="2",link="cluster",address="n2:6222"}', values: 0x20}
      - {series: 'troupe_link_up{job="troupe-good",instance="good",peer="2",link="bulk",address="n2:6223"}', values: 1x19 0}
      - {series: 'troupe_link_up{job="troupe-bad",instance="bad",peer="2",link="bulk",address="n2:6223"}', values: 0x20}
      - {series: 'troupe_link_up{job="troupe-good",instance="good",peer="2",link="nats",address="n2:6224"}', values: 1x19 0}
      - {series: 'troupe_link_up{job="troupe-bad",instance="bad",peer="2",link="nats",address="n2:6224"}', values: 0x20}
      - {series: 'troupe_link_up{job="troupe-bad",instance="bad",peer="3",link="cluster",address="n3:6222"}', values: 1x20}
      - {series: 'troupe_link_up{job="troupe-bad",instance="bad",peer="3",link="bulk",address="n3:6223"}', values: 1x20}
      - {series: 'troupe_link_up{job="troupe-bad",instance="bad",peer="3",link="nats",address="n3:6224"}', values: 0x20}
      - {series: 'troupe_link_resets_total{job="troupe-good",instance="good",peer="3",link="bulk"}', values: 0x11 2x8}
      - {series: 'troupe_link_resets_total{job="troupe-bad",instance="bad",peer="3",link="bulk"}', values: 0+1x20}
      - {series: 'troupe_link_round_trip_seconds{job="troupe-good",instance="good",peer="3",link="bulk"}', values: 0.3x20}
      - {series: 'troupe_shared_addresses{job="troupe-good",instance="good"}', values: 0x20}
      - {series: 'troupe_shared_addresses{job="troupe-bad",instance="bad"}', values: 1x20}
      - {series: 'troupe_client_state_bytes{job="troupe-good",instance="good",kind="transactional_ids"}', values: 80x20}
      - {series: 'troupe_client_state_bytes{job="troupe-bad",instance="bad",kind="transactional_ids"}', values: 81x20}
      - {series: 'troupe_client_state_max_bytes{job="troupe-good",instance="good",kind="transactional_ids"}', values: 100x20}
      - {series: 'troupe_client_state_max_bytes{job="troupe-bad",instance="bad",kind="transactional_ids"}', values: 100x20}
      - {series: 'troupe_client_state_refusals_total{job="troupe-good",instance="good",kind="transactional_ids"}', values: 4x20}
      - {series: 'troupe_client_state_refusals_total{job="troupe-bad",instance="bad",kind="transactional_ids"}', values: 0+1x20}
      - {series: 'troupe_expired_on_arrival_records_total{job="troupe-good",instance="good",topic="clicks"}', values: 7x20}
      - {series: 'troupe_expired_on_arrival_records_total{job="troupe-bad",instance="bad",topic="clicks"}', values: _x15 7x5}
      # The links to a dead node have no alert.
      - {series: 'up{job="troupe-dead",instance="b"}', values: 0x20}
      - {series: 'troupe_link_up{job="troupe-dead",instance="a",peer="2",link="cluster"}', values: 0x20}
    promql_expr_test:
      - expr: sum by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TroupeNodeDown",job="troupe-dead"}', value: 1}
          - {labels: '{alertname="TroupeDiskFullSoon",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeDiskHangs",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeNodeOnProbation",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeLinkDown",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeNATSRouteDown",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeLinkUnstable",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeSharedAddress",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeClientStateNearLimit",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeClientStateRefused",job="troupe-bad"}', value: 1}
          - {labels: '{alertname="TroupeRecordsExpireOnArrival",job="troupe-bad"}', value: 1}
    alert_rule_test:
      - alertname: TroupeDiskFullSoon
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: troupe-bad, instance: bad}
            exp_annotations:
              summary: a disk will be full within two hours
              description: The disk of bad will be full in 55m 0s. Topic clicks has recently grown most, by 2kiB.
              runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#disk-filling
      - alertname: TroupeClientStateRefused
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: troupe-bad, instance: bad, kind: transactional_ids}
            exp_annotations:
              summary: new producers, groups or transactional IDs are refused
              description: bad refuses new transactional_ids. 'troupe doctor' names the client.
              runbook_url: https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md#transactional-id-flood
  - interval: 1m
    input_series:
      - {series: 'troupe_connect_task_state{job="good",connector="a",state="FAILED"}', values: _x17 1 1}
      - {series: 'troupe_connect_task_state{job="good",connector="b",state="RUNNING"}', values: 1x20}
      - {series: 'troupe_connect_task_failures_total{job="good",connector="b"}', values: 7x14 8x5}
      - {series: 'troupe_connect_task_state{job="bad",connector="a",state="FAILED"}', values: 1x20}
      - {series: 'troupe_connect_task_failures_total{job="bad",connector="b"}', values: 0+1x20}
      - {series: 'troupe_connect_task_loss{job="bad",connector="a",detail="lost"}', values: 1x20}
      - {series: 'troupe_connect_sync_tables{job="good",connector="a",phase="following"}', values: 9x20}
      - {series: 'troupe_connect_sync_tables{job="good",connector="a",phase="stopped"}', values: 0x20}
      - {series: 'troupe_connect_sync_tables{job="bad",connector="a",phase="blocked"}', values: 1x20}
      - {series: 'troupe_connect_retained_wal_bytes{job="good",connector="a"}', values: 5e9x20}
      - {series: 'troupe_connect_retained_wal_bytes{job="bad",connector="a"}', values: 6e9x20}
    promql_expr_test:
      - expr: sum by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TroupeConnectorFailed",job="bad"}', value: 2}
          - {labels: '{alertname="TroupeConnectorLoss",job="bad"}', value: 1}
          - {labels: '{alertname="TroupeSyncTableStopped",job="bad"}', value: 1}
          - {labels: '{alertname="TroupeSlotRetainsWAL",job="bad"}', value: 1}
