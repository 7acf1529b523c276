# Alerts for Prometheus. severity: page means that mail stops or is in danger, ticket that somebody should look today.
# One cluster is one job (prometheus.yml), whose name begins with merlion. tests/alerts.yml shows when each of them fires.
# What a command prints is never older than what an alert says: begin with `mailctl status` on any node.
groups:
  - name: merlion
    rules:
      # ---- the cluster ----
      - alert: MerlionNoLeader
        expr: max by (job) (merlion_has_leader) == 0 or (count by (job) (up{job=~"merlion.*"}) unless count by (job) (up{job=~"merlion.*"} == 1))
        for: 30s
        labels: { severity: page }
        annotations:
          summary: No mail is served, as no majority of the nodes is there
          description: "Start the nodes that are down: systemctl start maild. If they are lost for ever: runbooks/quorum-loss.md."
      - alert: MerlionNodeDown
        expr: up{job=~"merlion.*"} == 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "The others go on. There: systemctl status maild. If the machine is lost: mailctl member remove NAME, and let another one join."
      - alert: MerlionOneMoreLossStopsMail
        expr: merlion_voters_reachable <= floor(merlion_voters / 2) + 1 and merlion_voters > 2 and merlion_leader == 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: Mail stops when one more node is lost
          description: "mailctl status names the nodes that are away: bring them back, or replace them with mailctl member remove and member add."
      - alert: MerlionNotReady
        expr: merlion_ready == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} runs and accepts no mail"
          description: "curl http://{{ $labels.instance }}/readyz says why, and /readyz/read whether it still serves readers."
      - alert: MerlionFallsBehind
        expr: max by (job) (merlion_raft_commit_index) - on (job) group_right merlion_raft_applied_index > 10000
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} changes behind the others"
          description: "Is its disk slow, or full? See merlion_raft_oldest_write_seconds and merlion_disk_free_bytes."
      - alert: MerlionUnsteady
        expr: increase(merlion_elections_total[15m]) > 5
        labels: { severity: ticket }
        annotations:
          summary: The leader changes again and again
          description: "Something between the nodes breaks, or a node stands still for seconds: look at its processor, its disk, and the log of maild."
      - alert: MerlionRestarts
        expr: changes(process_start_time_seconds{job=~"merlion.*"}[1h]) > 3
        labels: { severity: ticket }
        annotations:
          summary: "maild on {{ $labels.instance }} ends again and again"
          description: "Its last words: journalctl -u maild -p warning. It ends by itself when its disk fails."
      - alert: MerlionClockOff
        expr: abs(merlion_clock_offset_seconds) > 5
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off"
          description: "Keep it right with NTP: timedatectl set-ntp true"

      # ---- data ----
      - alert: MerlionReplicasDiffer
        expr: max by (job) (merlion_replicas_differ) == 1
        labels: { severity: page }
        annotations:
          summary: Nodes have different mailboxes
          description: "This must not be. Keep all nodes and their disks as they are, note what mailctl verify says, and report it."
      - alert: MerlionMailLost
        expr: merlion_bodies_lost > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} messages have no text on any node that answers"
          description: "Bring the missing nodes back. If that is not possible, bring the messages back from a backup: mailctl restore."
      - alert: MerlionScrubOverdue
        expr: merlion_scrub_age_seconds > 21 * 86400
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has not completed a scrub of its message bodies for {{ $value | humanizeDuration }}"
          description: "mailctl status shows the progress. Raise scrub_rate_mb or lower scrub_interval_s in maild.conf, and search the log for scrub."
      - alert: MerlionDiskFails
        expr: increase(merlion_blob_corrupt_total[1h]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} read damaged mail from its disk, and took it from another node"
          description: "Look at the disk (smartctl -a), and replace it: runbooks/replace-a-node.md."
      - alert: MerlionBackupStale
        expr: min by (job) (merlion_backup_age_seconds) > 36 * 3600 < +Inf
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "The last successful backup is {{ $value | humanizeDuration }} old"
          description: "On the node that makes the backups: systemctl status merlion-backup.timer; journalctl -u merlion-backup."
      - alert: MerlionBackupMissing
        expr: min by (job) (merlion_backup_age_seconds) == +Inf
        for: 36h
        labels: { severity: ticket }
        annotations:
          summary: No backup of this cluster is recorded
          description: "On one node: systemctl enable --now merlion-backup.timer. See runbooks/backup-and-restore.md."

      # ---- room ----
      - alert: MerlionRefusesMail
        expr: merlion_disk_full == 1 or merlion_state_full == 1 or merlion_memory_full == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} takes no new mail, as it has no room"
          description: "mailctl status says of what. runbooks/disk-full.md."
      - alert: MerlionDiskFillsUp
        expr: predict_linear(merlion_disk_free_bytes[6h], 3 * 86400) < 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full in three days if it goes on like this"
          description: "Make the file system of /var/lib/merlion larger, or remove what does not belong there."
      - alert: MerlionFilesScarce
        expr: process_open_fds{job=~"merlion.*"} / process_max_fds{job=~"merlion.*"} > 0.8
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has nearly as many connections as it may"
          description: "Add nodes, or raise LimitNOFILE in the unit and connections in maild.conf."

      # ---- mail ----
      - alert: MerlionSlow
        expr: histogram_quantile(0.95, sum by (job, instance, le) (rate(merlion_commit_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "One change in twenty takes {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          description: "A majority of the disks decides: see merlion_raft_oldest_write_seconds of all nodes."
      - alert: MerlionTurnsMailAway
        expr: sum by (job, reason) (rate(merlion_refusals_total{reason=~"storage|busy"}[10m])) > 0.1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "Senders are told to come again later ({{ $labels.reason }})"
          description: "Nothing is lost yet. mailctl status says what the nodes lack."
      - alert: MerlionQueueStands
        expr: max by (job) (merlion_queue_waiting) > 0 and max by (job) (merlion_queue_oldest_seconds) > 3600 and sum by (job) (increase(merlion_queue_attempts_total{outcome="delivered"}[1h])) == 0
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: No mail has left for other servers for an hour, though some waits
          description: "mailctl queue list says what the other servers answer. Are port 25 and DNS open?"
      - alert: MerlionMailCapped
        expr: max by (job) (merlion_queue_capped) == 1
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: Mail waits, as no more may go out
          description: "A limit of yours holds it back: mailctl settings get queue.warmup, or rate= in queue.routes. Is it as much mail as usual?"
      - alert: MerlionFilterSilent
        expr: merlion_filter_silent == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The spam filter of {{ $labels.instance }} does not answer"
          description: "Spam gets through, or mail waits (mailctl settings get filter.on_failure). There: systemctl restart rspamd."
      - alert: MerlionUserStopped
        expr: max by (job) (merlion_users_stopped) > max by (job) (merlion_users_stopped offset 1h)
        labels: { severity: ticket }
        annotations:
          summary: A user was stopped from sending mail
          description: "It was spam, so somebody may have the password. postmaster got a letter with what to do; mailctl user list shows who (no-sending)."
      - alert: MerlionPasswordsGuessed
        expr: sum by (job) (rate(merlion_logins_failed_total{reason=~"no such user|wrong password|too many tries"}[10m])) > 1
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "Somebody tries passwords: {{ $value | humanize }} a second"
          description: "They wait longer and longer, and nobody is locked out. To keep them off: maild(8), GUESSED PASSWORDS, has the line for fail2ban."
      - alert: MerlionCertificateEnded
        expr: merlion_tls_certificate_not_after_seconds < time()
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "A certificate that clients see on {{ $labels.instance }} has ended: mail programs warn, or refuse"
          description: "There: mailctl certificate list. Put a new one where [tls] says and run systemctl reload maild, or let the cluster get them."
      - alert: MerlionCertificateEnds
        expr: (merlion_tls_certificate_not_after_seconds - time()) > 0 and merlion_tls_certificate_ends_soon == 1
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "The certificate that clients see on {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          description: "Put the new one where [tls] says and run systemctl reload maild, or let the cluster get them: guide/tls-certificates.md."
      - alert: MerlionCertificateLacks
        expr: max by (job) (merlion_certificates_lacking) > 0
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "No new certificate for {{ $value }} of the names that clients use"
          description: "mailctl certificate list says why. Is port 80 of that name open to everybody, and does it lead to the nodes?"
