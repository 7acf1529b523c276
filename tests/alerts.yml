# When the alerts of deploy/alerts.yml fire, and that they are silent while all is well: each test names all that fire then.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: three nodes at work
    interval: 30s
    input_series: &well
      - { series: 'up{job="merlion",instance="n1"}', values: 1x600 }
      - { series: 'up{job="merlion",instance="n2"}', values: 1x600 }
      - { series: 'up{job="merlion",instance="n3"}', values: 1x600 }
      - { series: 'merlion_has_leader{job="merlion",instance="n1"}', values: 1x600 }
      - { series: 'merlion_leader{job="merlion",instance="n1"}', values: 1x600 }
      - { series: 'merlion_voters{job="merlion",instance="n1"}', values: 3x600 }
      - { series: 'merlion_voters_reachable{job="merlion",instance="n1"}', values: 3x600 }
      - { series: 'merlion_ready{job="merlion",instance="n1"}', values: 1x600 }
      - { series: 'merlion_raft_commit_index{job="merlion",instance="n1"}', values: 0+50000x600 }
      - { series: 'merlion_raft_applied_index{job="merlion",instance="n1"}', values: 0+50000x600 }
      - { series: 'merlion_elections_total{job="merlion",instance="n1"}', values: 0x100 1x500 }
      - { series: 'merlion_clock_offset_seconds{job="merlion",instance="n1"}', values: -0.02x600 }
      - { series: 'merlion_clock_jump_seconds{job="merlion",instance="n1"}', values: 0x600 }
      - { series: 'merlion_replicas_differ{job="merlion",instance="n1"}', values: 0x600 }
      - { series: 'merlion_bodies_lost{job="merlion",instance="n1"}', values: 0x600 }
      - { series: 'merlion_blob_corrupt_total{job="merlion",instance="n1"}', values: 2x600 }
      - { series: 'merlion_scrub_age_seconds{job="merlion",instance="n1"}', values: 700000x600 }
      - { series: 'merlion_disk_full{job="merlion",instance="n1"}', values: 0x600 }
      - { series: 'merlion_disk_free_bytes{job="merlion",instance="n1"}', values: 500000000000-1000000x600 }
      - { series: 'merlion_commit_seconds_bucket{job="merlion",instance="n1",le="0.01"}', values: 0+1000x600 }
      - { series: 'merlion_commit_seconds_bucket{job="merlion",instance="n1",le="+Inf"}', values: 0+1000x600 }
      - { series: 'merlion_refusals_total{job="merlion",instance="n1",protocol="smtp",reason="recipient"}', values: 0+900x600 }
      - { series: 'merlion_queue_waiting{job="merlion",instance="n1"}', values: 5x600 }
      - { series: 'merlion_queue_oldest_seconds{job="merlion",instance="n1"}', values: 40000x600 }
      - { series: 'merlion_queue_attempts_total{job="merlion",instance="n1",outcome="delivered"}', values: 0+1x600 }
      - { series: 'merlion_logins_failed_total{job="merlion",instance="n1",reason="wrong password"}', values: 0+5x600 }
      - { series: 'merlion_tls_certificate_not_after_seconds{job="merlion",instance="n1"}', values: 7776000x600 }
      - { series: 'merlion_filter_silent{job="merlion",instance="n1"}', values: 0x50 1x4 0x546 }
      - { series: 'merlion_users_stopped{job="merlion",instance="n1"}', values: 2x600 }
      - { series: 'merlion_tls_certificate_ends_soon{job="merlion",instance="n1"}', values: 0x600 }
      - { series: 'merlion_certificates_lacking{job="merlion",instance="n1"}', values: 0x600 }
      - { series: 'process_start_time_seconds{job="merlion",instance="n1"}', values: 0x300 9000x300 }
      - { series: 'process_open_fds{job="merlion",instance="n1"}', values: 900x600 }
      - { series: 'process_max_fds{job="merlion",instance="n1"}', values: 262144x600 }
    promql_expr_test: [{ eval_time: 100m, expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', exp_samples: [] }]

  - name: problems without a rule of their own, once for the cluster
    interval: 30s
    input_series:
      - { series: 'merlion_problems{job="merlion",instance="n1",code="resolver-unavailable",grave="yes"}', values: 2x60 }
      - { series: 'merlion_problems{job="merlion",instance="n2",code="resolver-unavailable",grave="yes"}', values: 2x60 }
      - { series: 'merlion_problems{job="merlion",instance="n1",code="connection-limit",grave="yes"}', values: 0x60 }
      - { series: 'merlion_problems{job="merlion",instance="n1",code="disk-full",grave="yes"}', values: 1x60 }
      - { series: 'merlion_disk_full{job="merlion",instance="n1"}', values: 1x60 }
      - { series: 'merlion_problems{job="merlion",instance="n1",code="backup-node-removed",grave="no"}', values: 1x60 }
      - { series: 'merlion_problems{job="merlion",instance="n1",code="unreachable",grave="no"}', values: 1x60 }
    promql_expr_test:
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="MerlionGraveProblem"}', value: 1 }
          - { labels: '{alertname="MerlionProblem"}', value: 1 }
          - { labels: '{alertname="MerlionRefusesMail"}', value: 1 }

  - name: new codes, and a problem that its own rule misses, as when Prometheus reaches a node that the others do not
    interval: 30s
    input_series:
      - { series: 'merlion_problems{job="merlion",instance="n1",code="disk-full-soon",grave="yes"}', values: 1x60 }
      - { series: 'merlion_problems{job="merlion",instance="n1",code="unreachable-later",grave="no"}', values: 1x60 }
      - { series: 'merlion_problems{job="merlion",instance="n1",code="unreachable",grave="no"}', values: 1x60 }
    promql_expr_test:
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="MerlionGraveProblem"}', value: 1 }
          - { labels: '{alertname="MerlionProblem"}', value: 2 }

  - name: a tiebreaker is never ready, and a slow node, a bad link and a stalled disk are named
    interval: 30s
    input_series:
      - { series: 'merlion_ready{job="merlion",instance="n5"}', values: 0x60 }
      - { series: 'merlion_serves_clients{job="merlion",instance="n5"}', values: 0x60 }
      - { series: 'merlion_slow{job="merlion",instance="n1",cause="disk"}', values: 0x20 1x40 }
      - { series: 'merlion_disk_stalled{job="merlion",instance="n1"}', values: 0x20 1x40 }
      - { series: 'merlion_peer_link_slow{job="merlion",instance="n2",peer="n3"}', values: 0x20 1x40 }
      - { series: 'merlion_peer_body_link_stalled{job="merlion",instance="n2",peer="n4"}', values: 0x20 1x40 }
      - { series: 'merlion_peer_lag_seconds{job="merlion",instance="n2",peer="n4"}', values: 0x20 1000+30x40 }
    promql_expr_test:
      - { eval_time: 9m, expr: *firing, exp_samples: [] }
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="MerlionNodeSlow"}', value: 1 }
          - { labels: '{alertname="MerlionDiskStalled"}', value: 1 }
          - { labels: '{alertname="MerlionLinkSlow"}', value: 1 }
          - { labels: '{alertname="MerlionBodyLinkStalled"}', value: 1 }
          - { labels: '{alertname="MerlionPeerLags"}', value: 1 }

  - name: a worker hangs, and the log is not read
    interval: 30s
    input_series:
      - { series: 'merlion_workers_hung{job="merlion",instance="n1"}', values: 1x10 }
      - { series: 'merlion_log_dropped_lines_total{job="merlion",instance="n1"}', values: 0+5x10 }
    promql_expr_test:
      - eval_time: 3m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="MerlionWorkerHung"}', value: 1 }
          - { labels: '{alertname="MerlionLogLinesDropped"}', value: 1 }

  - name: the second zone is away, and after ten minutes one zone acknowledges mail
    interval: 30s
    input_series:
      - { series: 'merlion_second_zone_away{job="merlion",instance="n1"}', values: 1x60 }
      - { series: 'merlion_acknowledgement_degraded{job="merlion",instance="n1"}', values: 0x20 1x40 }
      - { series: 'merlion_one_zone_messages{job="merlion",instance="n1"}', values: 0x20 1+1x40 }
      - { series: 'merlion_one_zone_age_seconds{job="merlion",instance="n1"}', values: 0x20 600+30x40 }
    promql_expr_test:
      - { eval_time: 5m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionSecondZoneAway"}', value: 1 }] }
      - { eval_time: 20m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionMailInOneZone"}', value: 1 }] }

  - name: one of three nodes is gone
    interval: 30s
    input_series:
      - { series: 'up{job="merlion",instance="n1"}', values: 1x60 }
      - { series: 'up{job="merlion",instance="n3"}', values: 1x10 0x50 }
      - { series: 'merlion_has_leader{job="merlion",instance="n1"}', values: 1x60 }
      - { series: 'merlion_leader{job="merlion",instance="n1"}', values: 1x60 }
      - { series: 'merlion_voters{job="merlion",instance="n1"}', values: 3x60 }
      - { series: 'merlion_voters_reachable{job="merlion",instance="n1"}', values: 3x10 2x50 }
    promql_expr_test:
      - { eval_time: 5m, expr: *firing, exp_samples: [] }
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="MerlionNodeDown"}', value: 1 }
          - { labels: '{alertname="MerlionOneMoreLossStopsMail"}', value: 1 }

  - name: two of three are gone, and the third knows no leader
    interval: 30s
    input_series:
      - { series: 'up{job="merlion",instance="n1"}', values: 1x10 }
      - { series: 'merlion_has_leader{job="merlion",instance="n1"}', values: 1x4 0x6 }
    promql_expr_test:
      - { eval_time: 4m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionNoLeader"}', value: 1 }] }

  - name: nobody answers at all
    interval: 30s
    input_series:
      - { series: 'up{job="merlion",instance="n1"}', values: 0x10 }
      - { series: 'up{job="merlion",instance="n2"}', values: 0x10 }
    promql_expr_test:
      - { eval_time: 1m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionNoLeader"}', value: 1 }] }

  - name: a node that has trouble of its own
    interval: 30s
    input_series:
      - { series: 'up{job="merlion",instance="n2"}', values: 1x600 }
      - { series: 'merlion_has_leader{job="merlion",instance="n2"}', values: 1x600 }
      - { series: 'merlion_ready{job="merlion",instance="n2"}', values: 0x600 }
      - { series: 'merlion_raft_commit_index{job="merlion",instance="n1"}', values: 0+50000x600 }
      - { series: 'merlion_raft_applied_index{job="merlion",instance="n2"}', values: 0+10000x600 }
      - { series: 'merlion_elections_total{job="merlion",instance="n2"}', values: 0+1x600 }
      - { series: 'merlion_clock_offset_seconds{job="merlion",instance="n2"}', values: -90x600 }
      - { series: 'merlion_clock_jump_seconds{job="merlion",instance="n2"}', values: -7200x600 }
      - { series: 'process_start_time_seconds{job="merlion",instance="n2"}', values: 0+60x600 }
    promql_expr_test:
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="MerlionNotReady"}', value: 1 }
          - { labels: '{alertname="MerlionFallsBehind"}', value: 1 }
          - { labels: '{alertname="MerlionUnsteady"}', value: 1 }
          - { labels: '{alertname="MerlionClockOff"}', value: 1 }
          - { labels: '{alertname="MerlionClockJump"}', value: 1 }
          - { labels: '{alertname="MerlionRestarts"}', value: 1 }

  - name: corrupt metadata, and a corrupt body that is reported only once
    interval: 1m
    input_series:
      - { series: 'merlion_problems{job="merlion",instance="n1",code="disk-corrupt",grave="no"}', values: 1x30 }
      - { series: 'merlion_blob_corrupt_total{job="merlion",instance="n1"}', values: 0x15 1x15 }
    promql_expr_test:
      - { eval_time: 10m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionDiskFails"}', value: 1 }] }
      - { eval_time: 25m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionDiskFails"}', value: 1 }] }

  - name: data and room
    interval: 5m
    input_series:
      - { series: 'merlion_replicas_differ{job="merlion",instance="n1"}', values: 1x200 }
      - { series: 'merlion_bodies_lost{job="merlion",instance="n1"}', values: 3x200 }
      - { series: 'merlion_blob_corrupt_total{job="merlion",instance="n1"}', values: 0+1x200 }
      - { series: 'merlion_scrub_age_seconds{job="merlion",instance="n1"}', values: 2000000x200 }
      - { series: 'merlion_state_full{job="merlion",instance="n1"}', values: 1x200 }
      - { series: 'merlion_disk_free_bytes{job="merlion",instance="n1"}', values: 100000000000-200000000x200 }
      - { series: 'process_open_fds{job="merlion",instance="n1"}', values: 900x200 }
      - { series: 'process_max_fds{job="merlion",instance="n1"}', values: 1024x200 }
      - { series: 'merlion_tls_certificate_not_after_seconds{job="merlion",instance="n1"}', values: 864000x200 }
      - { series: 'merlion_tls_certificate_ends_soon{job="merlion",instance="n1"}', values: 1x200 }
      - { series: 'merlion_certificates_lacking{job="merlion",instance="n1"}', values: 2x200 }
    promql_expr_test:
      - eval_time: 100m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="MerlionReplicasDiffer"}', value: 1 }
          - { labels: '{alertname="MerlionMailLost"}', value: 1 }
          - { labels: '{alertname="MerlionDiskFails"}', value: 1 }
          - { labels: '{alertname="MerlionScrubOverdue"}', value: 1 }
          - { labels: '{alertname="MerlionRefusesMail"}', value: 1 }
          - { labels: '{alertname="MerlionDiskFillsUp"}', value: 1 }
          - { labels: '{alertname="MerlionFilesScarce"}', value: 1 }
          - { labels: '{alertname="MerlionCertificateEnds"}', value: 1 }
          - { labels: '{alertname="MerlionCertificateLacks"}', value: 1 }

  - name: backups stop after the second night, and a node that has just joined knows of none
    interval: 5m
    input_series:
      - { series: 'merlion_backup_age_seconds{job="merlion",instance="n1"}', values: 0+300x287 0+300x500 }
      - { series: 'merlion_backup_age_seconds{job="merlion",instance="n2"}', values: Inf+0x790 }
    promql_expr_test:
      - { eval_time: 59h, expr: *firing, exp_samples: [] }
      - { eval_time: 61h, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionBackupStale"}', value: 1 }] }

  - name: no backup was ever made
    interval: 5m
    input_series:
      - { series: 'merlion_backup_age_seconds{job="merlion",instance="n1"}', values: Inf+0x450 }
    promql_expr_test:
      - { eval_time: 35h, expr: *firing, exp_samples: [] }
      - { eval_time: 37h, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionBackupMissing"}', value: 1 }] }

  - name: a backup finds damage, a drill fails, and then drills stop
    interval: 5m
    input_series:
      - { series: 'merlion_backup_damage_found{job="merlion",instance="n1"}', values: 0+0x11 1+0x11 0+0x60 }
      - { series: 'merlion_backup_drill_failed{job="merlion",instance="n1"}', values: 0+0x23 1+0x11 0+0x48 }
      - { series: 'merlion_backup_drill_age_seconds{job="merlion",instance="n1"}', values: Inf+0x35 3452400+300x48 }
    promql_expr_test:
      - { eval_time: 50m, expr: *firing, exp_samples: [] }
      - { eval_time: 90m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionBackupDamaged"}', value: 1 }] }
      - { eval_time: 150m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionBackupDrillFailed"}', value: 1 }] }
      - { eval_time: 210m, expr: *firing, exp_samples: [] }
      - { eval_time: 5h, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionBackupDrillStale"}', value: 1 }] }

  - name: a jump in sending, among logins from new networks
    interval: 1m
    input_series:
      - { series: 'merlion_unusual_use_total{job="merlion",instance="n1",kind="network"}', values: 0+1x200 }
      - { series: 'merlion_unusual_use_total{job="merlion",instance="n1",kind="sending"}', values: 0x70 1x130 }
    promql_expr_test:
      - { eval_time: 60m, expr: *firing, exp_samples: [] }
      - { eval_time: 100m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionUnusualSending"}', value: 1 }] }
      - { eval_time: 150m, expr: *firing, exp_samples: [] }

  - name: object storage
    interval: 1m
    input_series:
      - { series: 'merlion_storage_failing{job="merlion",instance="n1"}', values: 0x5 1x2 0x5 1x10 0x200 }
      - { series: 'merlion_storage_read_errors_total{job="merlion",instance="n2"}', values: 0x30 30x200 }
      - { series: 'merlion_storage_damaged_packs{job="merlion",instance="n1"}', values: 0x60 2x10 0x150 }
      - { series: 'merlion_storage_shared{job="merlion",instance="n1"}', values: 0x60 1x70 0x90 }
      - { series: 'merlion_storage_recall_blocked{job="merlion",instance="n1"}', values: 0x150 1x20 0x50 }
    promql_expr_test:
      - { eval_time: 8m, expr: *firing, exp_samples: [] }
      - { eval_time: 23m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionBucketFailing"}', value: 1 }] }
      - { eval_time: 35m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionColdReadsFailing"}', value: 1 }] }
      - { eval_time: 69m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionPacksDamaged"}', value: 1 }] }
      - { eval_time: 125m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionPacksShared"}', value: 1 }] }
      - { eval_time: 165m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionRecallBlocked"}', value: 1 }] }
      - { eval_time: 200m, expr: *firing, exp_samples: [] }

  - name: directory sync
    interval: 1m
    input_series:
      - { series: 'merlion_directory_sync_stale{job="merlion",instance="n1"}', values: 0x10 1x20 0x100 }
      - { series: 'merlion_directory_sync_stale{job="merlion",instance="n2"}', values: 0x130 }
      - { series: 'merlion_directory_sync_held{job="merlion",instance="n1"}', values: 0x40 1x10 0x80 }
      - { series: 'merlion_directory_sync_skipped{job="merlion",instance="n1"}', values: 3x130 }
    promql_expr_test:
      - { eval_time: 13m, expr: *firing, exp_samples: [] }
      - { eval_time: 20m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionDirectorySyncStale"}', value: 1 }] }
      - { eval_time: 45m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionDirectorySyncHeld"}', value: 1 }] }
      - { eval_time: 70m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionDirectoryEntriesSkipped"}', value: 1 }] }

  - name: single sign-on
    interval: 1m
    input_series:
      - { series: 'merlion_oidc_providers_failing{job="merlion",instance="n1"}', values: 0x10 1x20 0x20 }
      - { series: 'merlion_oidc_providers_failing{job="merlion",instance="n2"}', values: 0x50 }
    promql_expr_test:
      - { eval_time: 15m, expr: *firing, exp_samples: [] }
      - { eval_time: 25m, expr: *firing, exp_samples: [{ labels: '{alertname="MerlionOidcProviderFailing"}', value: 1 }] }
      - { eval_time: 40m, expr: *firing, exp_samples: [] }

  - name: mail
    interval: 1m
    input_series:
      - { series: 'merlion_commit_seconds_bucket{job="merlion",instance="n1",le="1"}', values: 0+90x200 }
      - { series: 'merlion_commit_seconds_bucket{job="merlion",instance="n1",le="2.5"}', values: 0+100x200 }
      - { series: 'merlion_commit_seconds_bucket{job="merlion",instance="n1",le="+Inf"}', values: 0+100x200 }
      - { series: 'merlion_refusals_total{job="merlion",instance="n1",protocol="smtp",reason="storage"}', values: 0+60x200 }
      - { series: 'merlion_queue_waiting{job="merlion",instance="n1"}', values: 5x200 }
      - { series: 'merlion_queue_oldest_seconds{job="merlion",instance="n1"}', values: 0+60x200 }
      - { series: 'merlion_queue_attempts_total{job="merlion",instance="n1",outcome="delivered"}', values: 7x200 }
      - { series: 'merlion_logins_failed_total{job="merlion",instance="n1",reason="wrong password"}', values: 0+90x200 }
      - { series: 'merlion_parser_unavailable{job="merlion",instance="n1"}', values: 1x200 }
      - { series: 'merlion_filter_silent{job="merlion",instance="n1"}', values: 1x200 }
      - { series: 'merlion_crash_records{job="merlion",instance="n1"}', values: 1x200 }
      - { series: 'merlion_queue_capped{job="merlion",instance="n1"}', values: 1x200 }
      - { series: 'merlion_users_stopped{job="merlion",instance="n1"}', values: 0x70 1x130 }
      - { series: 'merlion_tls_certificate_not_after_seconds{job="merlion",instance="n1"}', values: 60x200 }
    promql_expr_test:
      - eval_time: 100m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="MerlionSlow"}', value: 1 }
          - { labels: '{alertname="MerlionTurnsMailAway"}', value: 1 }
          - { labels: '{alertname="MerlionQueueStands"}', value: 1 }
          - { labels: '{alertname="MerlionPasswordsGuessed"}', value: 1 }
          - { labels: '{alertname="MerlionParserUnavailable"}', value: 1 }
          - { labels: '{alertname="MerlionFilterSilent"}', value: 1 }
          - { labels: '{alertname="MerlionCrashed"}', value: 1 }
          - { labels: '{alertname="MerlionMailCapped"}', value: 1 }
          - { labels: '{alertname="MerlionUserStopped"}', value: 1 }
          - { labels: '{alertname="MerlionCertificateEnded"}', value: 1 }
