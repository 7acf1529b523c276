# Prometheus alert rules. "severity: page" means that mail service is down or mail is at risk; "severity: ticket" needs
# attention the same day. Each cluster is one job (prometheus.yml), whose name starts with merlion. tests/alerts.yml shows
# when each alert fires. Start with `mailctl status` on any node: its output is at least as recent as the alert.
groups:
  - name: merlion
    rules:
      # ---- the cluster ----
      - alert: MerlionNoLeader
        expr: max by (job) (merlion_has_leader) == 0 or (count by (job) (up{job=~"merlion.*"}) unless count by (job) (up{job=~"merlion.*"} == 1))
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "Mail service is down: the cluster has no quorum"
          description: "Start the nodes that are down: systemctl start maild. If they are permanently lost, see runbooks/quorum-loss.md."
      - alert: MerlionNodeDown
        expr: up{job=~"merlion.*"} == 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is unreachable"
          description: "The other nodes continue. On that node, run systemctl status maild. If the machine is lost, run mailctl node remove NAME and add a new node: see runbooks/replace-a-node.md."
      - alert: MerlionOneMoreLossStopsMail
        expr: merlion_voters_reachable <= floor(merlion_voters / 2) + 1 and merlion_voters > 2 and merlion_leader == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "One more node failure will stop mail service"
          description: "mailctl status shows the unreachable nodes. Bring them back, or replace them with mailctl node remove and node add."
      - alert: MerlionNotReady
        expr: merlion_ready == 0 unless merlion_serves_clients == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is running but not accepting mail"
          description: "curl http://{{ $labels.instance }}/readyz shows the reason, and /readyz/read shows whether the node still serves reads."
      - alert: MerlionFallsBehind
        expr: max by (job) (merlion_raft_commit_index) - on (job) group_right merlion_raft_applied_index > 10000
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} log entries behind the cluster"
          description: "Check whether its disk is slow or full: see merlion_raft_oldest_write_seconds and merlion_disk_free_bytes."
      - alert: MerlionUnsteady
        expr: increase(merlion_elections_total[15m]) > 5
        labels: { severity: ticket }
        annotations:
          summary: "The leader is changing frequently"
          description: "The network between the nodes is unreliable, or a node stalls for seconds. Check CPU load, disk latency and the maild log."
      - alert: MerlionRestarts
        expr: changes(process_start_time_seconds{job=~"merlion.*"}[1h]) > 3
        labels: { severity: ticket }
        annotations:
          summary: "maild on {{ $labels.instance }} is restarting repeatedly"
          description: "See its last errors with journalctl -u maild -p warning. maild exits when its disk fails."
      - alert: MerlionClockOff
        expr: abs(merlion_clock_offset_seconds) > 5
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          description: "Synchronize it with NTP: timedatectl set-ntp true"

      - alert: MerlionClockJump
        expr: max by (job) (abs(merlion_clock_jump_seconds)) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "The cluster's clocks have jumped by {{ $value | humanizeDuration }}"
          description: "Correct the clocks. If they are right, run: mailctl cluster confirm-time"

      # ---- every problem of mailctl status, also one of a later release ----
      # The listed codes have rules of their own, with other metrics. They are left out only while some such rule is active.
      - alert: MerlionGraveProblem
        expr: max by (job, code) (merlion_problems{grave="yes"}) > 0 unless on (job, code) (merlion_problems{code=~"disk-stalled|worker-hung|second-zone-away|mail-in-one-zone|replicas-differ|bodies-lost|(disk|state|memory)-full|storage-packs-damaged"} and on (job) ALERTS{alertname=~"Merlion.*",alertname!~"Merlion(Grave)?Problem"})
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "The cluster reports the problem {{ $labels.code }}"
          description: "mailctl status shows the nodes, the cause and the runbook. reference/problems.md lists the codes."
      - alert: MerlionProblem
        expr: max by (job, code) (merlion_problems{grave="no"}) > 0 unless on (job, code) (merlion_problems{code=~"no-leader|unreachable|clock-(skew|jump)|log-dropping|disk-(corrupt|filling)|body-link-stalled|backup-(drill-failed|directory-damaged|stale)|outbound-rate-limited|(filter|milter)-unreachable|parser-unavailable|(message|request)-blocked|sending-suspended|storage-(failing|packs-shared|recall-blocked)|directory-sync-(stale|held)|oidc-provider-failing"} and on (job) ALERTS{alertname=~"Merlion.*",alertname!~"Merlion(Grave)?Problem"})
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The cluster reports the problem {{ $labels.code }}"
          description: "mailctl status shows the nodes, the cause and the runbook. reference/problems.md lists the codes."

      # ---- slow nodes and links ----
      - alert: MerlionDiskStalled
        expr: merlion_disk_stalled == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "The disk of {{ $labels.instance }} completes no writes"
          description: "The node waits, and continues by itself when the disk responds. Check its storage: journalctl -k. See guide/failover.md."
      - alert: MerlionWorkerHung
        expr: merlion_workers_hung > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "A worker thread of {{ $labels.instance }} does not answer"
          description: "Its clients get no reply. Unless the disk is stalled, restart the node. See guide/failover.md."
      - alert: MerlionLogLinesDropped
        expr: increase(merlion_log_dropped_lines_total[15m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} drops log lines"
          description: "Mail is not affected. Check journald, or what else takes the node's standard error. See guide/monitoring.md."
      - alert: MerlionNodeSlow
        expr: merlion_slow == 1
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is much slower than the other nodes ({{ $labels.cause }})"
          description: "The other nodes do its work if they can, and it returns by itself. mailctl status shows the measurements. See guide/failover.md."
      - alert: MerlionLinkSlow
        expr: merlion_peer_link_slow == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The link from {{ $labels.instance }} to {{ $labels.peer }} is slow or loses packets"
          description: "Check the network between the two nodes, including its MTU. See merlion_peer_round_trip_seconds."
      - alert: MerlionBodyLinkStalled
        expr: merlion_peer_body_link_stalled == 1
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "Message bodies do not pass from {{ $labels.instance }} to {{ $labels.peer }}"
          description: "The peer port works, but the port after it passes no full-sized packets. Check the firewall and the MTU."

      # ---- zones ----
      - alert: MerlionSecondZoneAway
        expr: max by (job) (merlion_second_zone_away unless merlion_acknowledgement_degraded == 1) == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "New mail is refused, because no second zone can store it"
          description: "Bring the other zone back, or accept the risk with mailctl settings set acknowledge.zones 1. See guide/sites.md."
      - alert: MerlionMailInOneZone
        expr: max by (job) (merlion_one_zone_messages and merlion_one_zone_age_seconds > 60) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} acknowledged messages are in one zone only"
          description: "Losing that zone now loses them. Bring the other zone's nodes or the link to them back. See guide/sites.md."
      - alert: MerlionPeerLags
        expr: max by (job, peer) (merlion_peer_lag_seconds) > 900
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.peer }} is {{ $value | humanizeDuration }} behind"
          description: "The node is down, or its link is too narrow for the mail volume. mailctl status shows the lag in bytes."

      # ---- data ----
      - alert: MerlionReplicasDiffer
        expr: max by (job) (merlion_replicas_differ) == 1
        labels: { severity: page }
        annotations:
          summary: "Mailboxes differ between nodes"
          description: "This should never happen. Leave all nodes and their disks unchanged, and report the output of mailctl verify."
      - alert: MerlionMailLost
        expr: merlion_bodies_lost > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} message bodies are missing on all reachable nodes"
          description: "Bring the unreachable nodes back. If that is not possible, restore the messages from a backup with mailctl backup restore: see runbooks/corruption.md."
      - alert: MerlionScrubOverdue
        expr: merlion_scrub_age_seconds > 21 * 86400
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has not completed a scrub of its message bodies for {{ $value | humanizeDuration }}"
          description: "mailctl status shows the progress. Raise scrub_rate_mb or lower scrub_interval_s in maild.conf, and search the log for scrub."
      - alert: MerlionDiskFails
        # The counter has only message bodies, and names the node. The problem also covers metadata.
        expr: increase(merlion_blob_corrupt_total[1h]) > 0 or (max by (job) (merlion_problems{code="disk-corrupt"}) > 0 unless on (job) increase(merlion_blob_corrupt_total[65m]) > 0)
        labels: { severity: ticket }
        annotations:
          summary: "{{ or $labels.instance `A node` }} read corrupt data from its disk"
          description: "mailctl status names the node, which repairs the data. Check the disk (smartctl -a) and replace it: see runbooks/replace-a-node.md."
      - alert: MerlionBackupStale
        # If backup.every_hours is above 24, replace 36 with 1.5 times that.
        expr: min by (job) (merlion_backup_age_seconds) > 36 * 3600 < +Inf
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "The last successful backup is {{ $value | humanizeDuration }} old"
          description: "mailctl backup status shows the last runs. For a directory, on the node that makes the backups: systemctl status merlion-backup.timer; journalctl -u merlion-backup."
      - alert: MerlionBackupMissing
        expr: min by (job) (merlion_backup_age_seconds) == +Inf
        for: 36h
        labels: { severity: ticket }
        annotations:
          summary: No backup of this cluster is recorded
          description: "On one node: systemctl enable --now merlion-backup.timer. See runbooks/backup-and-restore.md."
      - alert: MerlionBackupDamaged
        expr: max by (job) (merlion_backup_damage_found) == 1
        labels: { severity: ticket }
        annotations:
          summary: A backup found files or restore points missing or corrupt
          description: "mailctl backup status says which. Remove the cause, then run mailctl backup drill: see runbooks/backup-and-restore.md."
      - alert: MerlionBackupDrillFailed
        expr: max by (job) (merlion_backup_drill_failed) == 1
        labels: { severity: ticket }
        annotations:
          summary: The last restore drill failed
          description: "mailctl backup status says why. Take a backup, then run mailctl backup drill: see runbooks/backup-and-restore.md."
      - alert: MerlionBackupDrillStale
        expr: min by (job) (merlion_backup_drill_age_seconds) > 40 * 86400 < +Inf
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "The last successful restore drill is {{ $value | humanizeDuration }} old"
          description: "Run mailctl backup drill, or set backup.drill_days: see runbooks/backup-and-restore.md."

      # ---- capacity ----
      - alert: MerlionRefusesMail
        expr: merlion_disk_full == 1 or merlion_state_full == 1 or merlion_memory_full == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is rejecting new mail: disk, metadata or memory limit reached"
          description: "mailctl status shows which limit. See runbooks/disk-full.md."
      - alert: MerlionDiskFillsUp
        expr: predict_linear(merlion_disk_free_bytes[6h], 3 * 86400) < 0 or predict_linear(merlion_disk_free_inodes[6h], 3 * 86400) < 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within three days at the current rate"
          description: "mailctl storage usage shows what fills it. See runbooks/disk-full.md."
      - alert: MerlionFilesScarce
        expr: process_open_fds{job=~"merlion.*"} / process_max_fds{job=~"merlion.*"} > 0.8
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is close to its file descriptor limit"
          description: "Add nodes, or raise LimitNOFILE in the systemd unit and connections in maild.conf."

      # ---- mail ----
      - alert: MerlionSlow
        expr: histogram_quantile(0.95, sum by (job, instance, le) (rate(merlion_commit_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The 95th percentile of commit latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "A commit waits for the disks of a majority. Check merlion_raft_oldest_write_seconds on all nodes."
      - alert: MerlionTurnsMailAway
        expr: sum by (job, reason) (rate(merlion_refusals_total{reason=~"storage|busy"}[10m])) > 0.1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "Mail is being temporarily rejected ({{ $labels.reason }})"
          description: "No mail is lost yet, because senders retry. mailctl status shows which resource the nodes lack."
      - alert: MerlionQueueStands
        expr: max by (job) (merlion_queue_waiting) > 0 and max by (job) (merlion_queue_oldest_seconds) > 3600 and sum by (job) (increase(merlion_queue_attempts_total{outcome="delivered"}[1h])) == 0
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "The outbound queue is stalled: no mail was delivered for an hour"
          description: "mailctl queue list shows the replies of the remote servers. Check that outbound port 25 and DNS are reachable."
      - alert: MerlionMailCapped
        expr: max by (job) (merlion_queue_capped) == 1
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "Outbound mail is delayed by a rate limit"
          description: "A configured limit applies: mailctl settings get queue.warmup, or rate= in queue.routes. Check whether the mail volume is unusual."
      - alert: MerlionFilterSilent
        expr: merlion_filter_silent == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "A spam filter or virus scanner of {{ $labels.instance }} is not responding"
          description: "The node defers mail without its virus scanner. Without its spam filter, filter.on_failure decides. mailctl status says which one is down."
      - alert: MerlionParserUnavailable
        expr: merlion_parser_unavailable == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} cannot start its parser process"
          description: "New mail and attachments are not indexed on that node. mailctl status shows the cause."
      - alert: MerlionCrashed
        expr: max by (job) (merlion_crash_records) > 0
        labels: { severity: ticket }
        annotations:
          summary: "A node or its parser process has crashed"
          description: "A message or request may be blocked. Run mailctl crash list, and see runbooks/crashes.md."
      - alert: MerlionUserStopped
        expr: max by (job) (merlion_users_stopped) > max by (job) (merlion_users_stopped offset 1h)
        labels: { severity: ticket }
        annotations:
          summary: "A user's sending was suspended"
          description: "The password may be compromised. mailctl status names the user and the reason. See guide/outbound-abuse.md."
      - alert: MerlionUnusualSending
        expr: sum by (job) (increase(merlion_unusual_use_total{kind="sending"}[1h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "A user is sending much more mail than usual"
          description: "The password may be compromised. mailctl audit unusual sending names the user. See guide/rate-limits.md."
      - alert: MerlionBucketFailing
        expr: merlion_storage_failing == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} cannot use the bucket"
          description: "New mail is accepted, but cold mail cannot be read and the disks fill up. Run mailctl storage test on that node. See guide/object-storage.md."
      - alert: MerlionColdReadsFailing
        expr: increase(merlion_storage_read_errors_total[15m]) > 10
        labels: { severity: ticket }
        annotations:
          summary: "Reads of cold mail fail on {{ $labels.instance }}"
          description: "Clients get temporary errors. Run mailctl storage test and mailctl storage status on that node. See guide/object-storage.md."
      - alert: MerlionPacksDamaged
        expr: max by (job) (merlion_storage_damaged_packs) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} packs in the bucket are missing or corrupt"
          description: "Their mail cannot be read. mailctl storage status names the objects. Put them back, or restore the mail from a backup: see guide/object-storage.md."
      - alert: MerlionPacksShared
        expr: max by (job) (merlion_storage_shared) == 1
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "Packs are not deleted, because a restored or cloned cluster may use them"
          description: "Mail is safe. Once the other cluster is permanently gone, run mailctl storage claim. See guide/object-storage.md."
      - alert: MerlionRecallBlocked
        expr: max by (job) (merlion_storage_recall_blocked) == 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "Tiering is off, but a node lacks the disk space for the cold mail"
          description: "The mail stays readable in the bucket. Enlarge the disks, or run mailctl storage on."
      - alert: MerlionDirectorySyncStale
        expr: max by (job) (merlion_directory_sync_stale) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The directory sync of {{ $value }} domains is stale"
          description: "Mail for unknown addresses is deferred, and new and disabled users are not updated. mailctl directory status shows the error. See guide/directory.md."
      - alert: MerlionDirectorySyncHeld
        expr: max by (job) (merlion_directory_sync_held) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "Suspiciously many entries are missing from a directory"
          description: "The sync holds the removals, and does not lock missing users meanwhile. Repair the directory, or confirm the removals as mailctl directory status explains."
      - alert: MerlionDirectoryEntriesSkipped
        expr: max by (job) (merlion_directory_sync_skipped) > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "The directory sync skips {{ $value }} invalid or conflicting entries"
          description: "Those users or addresses may receive no mail. mailctl directory status DOMAIN lists them."
      - alert: MerlionOidcProviderFailing
        expr: max by (job) (merlion_oidc_providers_failing) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The OpenID provider of {{ $value }} domains is failing"
          description: "Token logins may get temporary errors. Passwords and mail delivery are not affected. mailctl oidc test DOMAIN shows the failing step. See guide/single-sign-on.md."
      - alert: MerlionPasswordsGuessed
        expr: sum by (job) (rate(merlion_logins_failed_total{reason=~"no such user|wrong password|too many tries|network not allowed"}[10m])) > 1
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "Brute-force attack: {{ $value | humanize }} failed logins per second"
          description: "Login throttling delays these attempts progressively, and no user is locked out. To block the clients, see the section on fail2ban in guide/rate-limits.md."
      - alert: MerlionCertificateEnded
        expr: merlion_tls_certificate_not_after_seconds < time()
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "A TLS certificate on {{ $labels.instance }} has expired: mail clients warn or refuse to connect"
          description: "On that node, run mailctl certificate list. Install a new certificate at the path in [tls] and run systemctl reload maild, or use ACME: see guide/tls-certificates.md."
      - alert: MerlionCertificateEnds
        expr: (merlion_tls_certificate_not_after_seconds - time()) > 0 and merlion_tls_certificate_ends_soon == 1
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "A TLS certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Install a new certificate at the path in [tls] and run systemctl reload maild, or use ACME: see guide/tls-certificates.md."
      - alert: MerlionCertificateLacks
        expr: max by (job) (merlion_certificates_lacking) > 0
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "Cannot obtain a TLS certificate for {{ $value }} of the configured names"
          description: "mailctl certificate list shows the reason. Check that port 80 of each name is publicly reachable and leads to the nodes."
