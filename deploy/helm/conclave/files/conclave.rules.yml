# Alerts for a conclave cluster. Load it with rule_files in prometheus.yml; the members are scraped at /metrics of --listen-http
# or --listen-metrics.
# `promtool test rules conclave.rules_test.yml` shows each of them in action.
groups:
  - name: conclave
    rules:
      - alert: ConclaveSplitCluster
        expr: max by (job) (conclave_alarm{alarm="split-cluster"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Another cluster claims to replace {{ $labels.job }}"
          description: "Both may serve. Run conclavectl doctor."
          runbook: "docs/operate/alarms.md#split-cluster"

      - alert: ConclaveDataLost
        expr: max by (job) (conclave_alarm{alarm="data-lost"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has recovered from a disaster without an operator"
          description: "Run conclavectl doctor to see what was lost."
          runbook: "docs/operate/alarms.md#data-lost"

      - alert: ConclaveMemberDown
        expr: up{job="conclave"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} is unreachable"
          description: "The cluster keeps working while it has a quorum. Check the member's log, and restart the member with its existing data directory."
          runbook: "docs/operate/alarms.md#conclavememberdown"

      - alert: ConclaveMemberMissing
        expr: max by (job) (conclave_alarm{alarm=~"member-down|spare-missing"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has fewer members or spares than it should"
          description: "Run conclavectl health to see which."
          runbook: "docs/operate/alarms.md#member-down"

      # The voters that run, against the voters of now. If no member reports those: the targets that are down, or that none runs.
      - alert: ConclaveMajorityAtRisk
        expr: >-
          (sum by (job) (conclave_raft_role{role!="learner"}) < max by (job) (sum by (job, instance) (conclave_zone_members{role="voter"})))
          * 2 - 2 <= max by (job) (sum by (job, instance) (conclave_zone_members{role="voter"}))
          or (count by (job) (up{job="conclave"} == 0) * 2 >= count by (job) (up{job="conclave"}) - 2 unless on (job) conclave_zone_members)
          or absent(up{job="conclave"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The cluster has lost quorum or cannot tolerate another failure"
          description: "Writes and linearizable reads need a majority of the members. Restart the members that are down."
          runbook: "docs/operate/alarms.md#conclavemajorityatrisk"

      - alert: ConclaveZoneAtRisk
        expr: max by (job) (conclave_alarm{alarm="zone-at-risk"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The cluster would lose quorum with the loss of one zone"
          description: "Start the voters that are down, or run voters or spares in three zones. Run conclavectl status --cluster for details."
          runbook: "docs/operate/alarms.md#zone-at-risk"

      - alert: ConclaveDeclaredMemberMissing
        expr: min by (job) (conclave_declared_members_missing) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The cluster lacks {{ $value }} of its declared members"
          description: "Run conclavectl health to see which. Start them, or take them out of the cluster settings."
          runbook: "docs/operate/alarms.md#conclavedeclaredmembermissing"

      - alert: ConclaveDiskDamaged
        expr: conclave_alarm{alarm=~"disk-damaged|disk-failing"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Member {{ $labels.instance }} has the alarm {{ $labels.alarm }}"
          description: "Damage in its files could not be mended, or keeps coming back. Run conclavectl scrub, and check the disk."
          runbook: "docs/operate/alarms.md#disk-damaged"

      - alert: ConclaveLogLost
        expr: conclave_alarm{alarm="log-lost"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Member {{ $labels.instance }} has lost acknowledged log entries"
          description: "The member neither votes nor serves, as after a rollback of its disk. Run conclavectl status for the remedy."
          runbook: "docs/operate/alarms.md#log-lost"

      - alert: ConclaveNoLeader
        expr: conclave_raft_has_leader == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Member {{ $labels.instance }} has no leader"
          description: "The member serves only serializable reads. Check whether other members are down or the network is partitioned."
          runbook: "docs/operate/alarms.md#conclavenoleader"

      - alert: ConclaveLeaderChanges
        expr: increase(conclave_raft_leader_changes_total[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} saw {{ $value | printf \"%.0f\" }} leader changes in 15 minutes"
          description: "Common causes are stalling disks, CPU starvation and packet loss. Check conclave_disk_flush_seconds and conclave_loop_pass_seconds."
          runbook: "docs/operate/alarms.md#conclaveleaderchanges"

      - alert: ConclaveSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(conclave_disk_flush_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of disk flush latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "Every write waits for a flush on a majority of the members. Check for a shared or failing disk."
          runbook: "docs/operate/alarms.md#conclaveslowdisk"

      - alert: ConclaveSlowRequests
        expr: histogram_quantile(0.99, sum by (instance, kind, le) (rate(conclave_request_seconds_bucket{kind=~"write|read|renewal"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile latency of {{ $labels.kind }} requests on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "Compare conclave_disk_flush_seconds, conclave_commit_seconds and conclave_loop_pass_seconds to find the slow step."
          runbook: "docs/operate/alarms.md#conclaveslowrequests"

      - alert: ConclaveOverloaded
        expr: rate(conclave_requests_overloaded_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} is rejecting writes because too many are pending"
          description: "Reduce the write load, or give the leader a faster disk or CPU."
          runbook: "docs/operate/alarms.md#conclaveoverloaded"

      - alert: ConclaveDiskLow
        expr: conclave_alarm{alarm=~"disk-low|disk-full"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Member {{ $labels.instance }} is low on disk space ({{ $labels.alarm }})"
          description: "Writes that add data may be rejected. Free disk space or run conclavectl compact; the alarm clears automatically."
          runbook: "docs/operate/alarms.md#disk-low"

      - alert: ConclaveMemoryLow
        expr: conclave_alarm{alarm="memory-low"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Member {{ $labels.instance }} is close to its memory limit"
          description: "The cluster rejects writes that add data. Delete keys or give the member more memory; the alarm clears automatically."
          runbook: "docs/operate/alarms.md#memory-low"

      - alert: ConclaveQuota
        expr: conclave_alarm{alarm="quota"} == 1
        labels: {severity: critical}
        annotations:
          summary: "The data on {{ $labels.instance }} has reached the quota"
          description: "Writes that add data are rejected. Delete keys or raise the quota."
          runbook: "docs/operate/alarms.md#quota"

      - alert: ConclaveBackupFailing
        expr: conclave_alarm{alarm="backup-behind"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The continuous backup of {{ $labels.instance }} is behind or cannot be restored"
          description: "Run conclavectl backup status to see the reason."
          runbook: "docs/operate/alarms.md#backup-behind"

      - alert: ConclaveBackupMissing
        expr: conclave_alarm{alarm="backup-missing"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster had a continuous backup, and its leader {{ $labels.instance }} keeps none"
          description: "Run conclavectl backup status to see the location and the remedy."
          runbook: "docs/operate/alarms.md#backup-missing"

      - alert: ConclaveBackupWarning
        expr: conclave_backup_warning == 1
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} found its backup empty, stale or damaged"
          description: "The backup works again, but the cause may remain. Run conclavectl backup status to see what to check."
          runbook: "docs/operate/alarms.md#conclavebackupwarning"

      - alert: ConclaveDiskStalled
        expr: conclave_alarm{alarm="disk-stalled"} == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "A disk write on {{ $labels.instance }} is stalled"
          description: "A write to the Raft log has taken longer than half an election timeout. Check the disk."
          runbook: "docs/operate/alarms.md#disk-stalled"

      - alert: ConclaveCommitStalled
        expr: conclave_alarm{alarm="commit-stalled"} == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The cluster of {{ $labels.instance }} commits nothing"
          description: "Writes wait, and leases do not age. Check the disks of the voters and the links between them."
          runbook: "docs/operate/alarms.md#commit-stalled"

      - alert: ConclaveClockSkew
        expr: conclave_alarm{alarm="clock-skew"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from those of the other members"
          description: "Times in the backup and the history may be wrong. Check the NTP service of the members."
          runbook: "docs/operate/alarms.md#clock-skew"

      - alert: ConclaveLimitReached
        expr: >-
          sum by (instance) (rate(conclave_requests_total{outcome="overloaded"}[5m])
          or rate(conclave_http_refused_total{kind=~"only_short_calls|too_many_connections"}[5m])
          or rate(conclave_refused_total{reason="too_many"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} refuses requests or connections at a limit"
          description: "Run conclavectl clients to see who causes it. The log event 'limit reached' names the limit."
          runbook: "docs/operate/alarms.md#conclavelimitreached"

      - alert: ConclaveFollowerBehind
        expr: conclave_raft_peer_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.peer }} is {{ $value | humanize }} log entries behind the leader"
          description: "Check the member's disk and network. If it falls further behind, it will need a snapshot."
          runbook: "docs/operate/alarms.md#conclavefollowerbehind"

      - alert: ConclaveSlowWatchers
        expr: rate(conclave_slow_watchers_total[10m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Watches on {{ $labels.instance }} keep falling behind"
          description: "Clients read events more slowly than keys change. They catch up from history, unless it is compacted first."
          runbook: "docs/operate/alarms.md#conclaveslowwatchers"

      - alert: ConclaveManyExpiries
        expr: increase(conclave_leases_expired_total[5m]) > 100
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} leases expired in 5 minutes"
          description: "Clients crashed or could not reach the cluster, and have lost their locks and registrations."
          runbook: "docs/operate/alarms.md#conclavemanyexpiries"

      - alert: ConclaveDescriptors
        expr: process_open_fds{job="conclave"} / process_max_fds{job="conclave"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} is running out of file descriptors"
          description: "Raise the limit of open files (LimitNOFILE= under systemd)."
          runbook: "docs/operate/alarms.md#conclavedescriptors"

      - alert: ConclaveCertificates
        expr: increase(conclave_certificate_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.instance }} failed to reload its certificates"
          description: "The member keeps using the old certificates. Its log says what is wrong with the new files."
          runbook: "docs/operate/alarms.md#conclavecertificates"

      - alert: ConclaveCertificateExpiry
        expr: conclave_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.subject }} on the {{ $labels.port }} port of {{ $labels.instance }} has expired or expires within 14 days"
          description: "New connections fail once it has expired. Replace the file, as with conclavectl setup renew, or remove an authority that is no longer used. A member needs no restart, but a client's old certificate is reported until the client reconnects."
          runbook: "docs/operate/alarms.md#conclavecertificateexpiry"
