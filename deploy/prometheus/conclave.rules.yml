# Alerts for a conclave cluster. Load it with rule_files in prometheus.yml; the members are scraped at /metrics of --listen-http.
# `promtool test rules conclave.rules_test.yml` shows each of them in action.
groups:
  - name: conclave
    rules:
      - alert: ConclaveMemberDown
        expr: up{job="conclave"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "The cluster goes on while a majority of its members does. Look at the member's log; start it again with its old data directory."

      - alert: ConclaveMajorityAtRisk
        expr: count by (job) (up{job="conclave"} == 0) * 2 >= count by (job) (up{job="conclave"}) - 2
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "one more member down, and the cluster stops"
          description: "No write and no linearizable read is answered without a majority."

      - alert: ConclaveNoLeader
        expr: conclave_raft_has_leader == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader"
          description: "It answers serializable reads only. Members may be down, or cut off from each other."

      - alert: ConclaveLeaderChanges
        expr: increase(conclave_raft_leader_changes_total[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value | printf \"%.0f\" }} leaders in a quarter of an hour"
          description: "Usual causes: disks that stall, processors that are taken away, a network that loses packets. Compare conclave_disk_flush_seconds and conclave_loop_pass_seconds."

      - alert: ConclaveSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(conclave_disk_flush_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} is slow: {{ $value | humanizeDuration }} for a flush in the 99th percentile"
          description: "Every write waits for the disks of a majority."

      - alert: ConclaveSlowRequests
        expr: histogram_quantile(0.99, sum by (instance, kind, le) (rate(conclave_request_seconds_bucket{kind=~"write|read|renewal"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.kind }} requests to {{ $labels.instance }} take {{ $value | humanizeDuration }} in the 99th percentile"

      - alert: ConclaveOverloaded
        expr: rate(conclave_requests_overloaded_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses writes because too many wait"

      - alert: ConclaveDiskLow
        expr: conclave_alarm{alarm=~"disk-low|disk-full"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has little room on its disk ({{ $labels.alarm }})"
          description: "Growth is refused; deletes and compaction are not. It clears by itself when there is room."

      - alert: ConclaveMemoryLow
        expr: conclave_alarm{alarm="memory-low"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is about to outgrow its memory"
          description: "The cluster refuses growth; deletes go on. It clears by itself when there is room."

      - alert: ConclaveQuota
        expr: conclave_alarm{alarm="quota"} == 1
        labels: {severity: critical}
        annotations:
          summary: "the data of {{ $labels.instance }} has reached its quota"
          description: "Writes that add are refused until keys are deleted."

      - alert: ConclaveBackupFailing
        expr: conclave_alarm{alarm="backup-behind"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the backup that {{ $labels.instance }} keeps lacks writes or cannot be restored"
          description: "conclavectl backup status gives the reason."

      - alert: ConclaveBackupWarning
        expr: conclave_backup_warning == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found its backup empty, stale or damaged"
          description: "The backup works again, but the cause may remain. conclavectl backup status says what to check."

      - alert: ConclaveDiskStalled
        expr: conclave_alarm{alarm="disk-stalled"} == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "a write of {{ $labels.instance }} to its disk has been under way for long"

      - alert: ConclaveFollowerBehind
        expr: conclave_raft_peer_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "member {{ $labels.peer }} is {{ $value | humanize }} entries behind"

      - alert: ConclaveSlowWatchers
        expr: rate(conclave_slow_watchers_total[10m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "watches on {{ $labels.instance }} keep falling behind"
          description: "Their clients read more slowly than keys change; they are fed from history and miss nothing, unless it is compacted first."

      - alert: ConclaveManyExpiries
        expr: increase(conclave_leases_expired_total[5m]) > 100
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} leases ended in five minutes because nobody renewed them"
          description: "Programs died, or could not reach the cluster: their locks and registrations are gone."

      - alert: ConclaveDescriptors
        expr: process_open_fds{job="conclave"} / process_max_fds{job="conclave"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running out of file descriptors"

      - alert: ConclaveCertificates
        expr: increase(conclave_certificate_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not load changed certificate files; the old ones stay in force"
