# `promtool test rules conclave.rules_test.yml`
rule_files: [conclave.rules.yml]
evaluation_interval: 15s
tests:
  - name: ConclaveMemberDown
    interval: 15s
    input_series:
      - {series: "up{job=\"conclave\",instance=\"a\"}", values: "0x20"}
      - {series: "up{job=\"conclave\",instance=\"b\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"c\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"d\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"e\"}", values: "1x20"}
    alert_rule_test:
      - eval_time: 45s
        alertname: ConclaveMemberDown
        exp_alerts: []
      - eval_time: 2m
        alertname: ConclaveMemberDown
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave", "instance": "a"}
            exp_annotations: {"summary": "a does not answer", "description": "The cluster goes on while a majority of its members does. Look at the member's log; start it again with its old data directory."}
  - name: ConclaveMajorityAtRisk
    interval: 15s
    input_series:
      - {series: "up{job=\"conclave\",instance=\"a\"}", values: "0x20"}
      - {series: "up{job=\"conclave\",instance=\"b\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"c\"}", values: "1x20"}
    alert_rule_test:
      - eval_time: 15s
        alertname: ConclaveMajorityAtRisk
        exp_alerts: []
      - eval_time: 2m
        alertname: ConclaveMajorityAtRisk
        exp_alerts:
          - exp_labels: {"severity": "critical", "job": "conclave"}
            exp_annotations: {"summary": "one more member down, and the cluster stops", "description": "No write and no linearizable read is answered without a majority."}
  - name: ConclaveMajorityAtRisk, one of five
    interval: 15s
    input_series:
      - {series: "up{job=\"conclave\",instance=\"a\"}", values: "0x20"}
      - {series: "up{job=\"conclave\",instance=\"b\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"c\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"d\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"e\"}", values: "1x20"}
    alert_rule_test:
      - eval_time: 2m
        alertname: ConclaveMajorityAtRisk
        exp_alerts: []
  - name: ConclaveMajorityAtRisk, one of four
    interval: 15s
    input_series:
      - {series: "up{job=\"conclave\",instance=\"a\"}", values: "0x20"}
      - {series: "up{job=\"conclave\",instance=\"b\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"c\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"d\"}", values: "1x20"}
    alert_rule_test:
      - eval_time: 2m
        alertname: ConclaveMajorityAtRisk
        exp_alerts:
          - exp_labels: {"severity": "critical", "job": "conclave"}
            exp_annotations: {"summary": "one more member down, and the cluster stops", "description": "No write and no linearizable read is answered without a majority."}
  - name: ConclaveMajorityAtRisk, one of six
    interval: 15s
    input_series:
      - {series: "up{job=\"conclave\",instance=\"a\"}", values: "0x20"}
      - {series: "up{job=\"conclave\",instance=\"b\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"c\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"d\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"e\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"f\"}", values: "1x20"}
    alert_rule_test:
      - eval_time: 2m
        alertname: ConclaveMajorityAtRisk
        exp_alerts: []
  - name: ConclaveMajorityAtRisk, two of six
    interval: 15s
    input_series:
      - {series: "up{job=\"conclave\",instance=\"a\"}", values: "0x20"}
      - {series: "up{job=\"conclave\",instance=\"b\"}", values: "0x20"}
      - {series: "up{job=\"conclave\",instance=\"c\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"d\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"e\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"f\"}", values: "1x20"}
    alert_rule_test:
      - eval_time: 2m
        alertname: ConclaveMajorityAtRisk
        exp_alerts:
          - exp_labels: {"severity": "critical", "job": "conclave"}
            exp_annotations: {"summary": "one more member down, and the cluster stops", "description": "No write and no linearizable read is answered without a majority."}
  - name: ConclaveMajorityAtRisk, two of five
    interval: 15s
    input_series:
      - {series: "up{job=\"conclave\",instance=\"a\"}", values: "0x20"}
      - {series: "up{job=\"conclave\",instance=\"b\"}", values: "0x20"}
      - {series: "up{job=\"conclave\",instance=\"c\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"d\"}", values: "1x20"}
      - {series: "up{job=\"conclave\",instance=\"e\"}", values: "1x20"}
    alert_rule_test:
      - eval_time: 2m
        alertname: ConclaveMajorityAtRisk
        exp_alerts:
          - exp_labels: {"severity": "critical", "job": "conclave"}
            exp_annotations: {"summary": "one more member down, and the cluster stops", "description": "No write and no linearizable read is answered without a majority."}
  - name: ConclaveNoLeader
    interval: 15s
    input_series:
      - {series: "conclave_raft_has_leader{instance=\"a\"}", values: "1 1 0x20"}
      - {series: "conclave_raft_has_leader{instance=\"b\"}", values: "1x20"}
      - {series: "conclave_raft_has_leader{instance=\"c\"}", values: "1 0 1x20"}
    alert_rule_test:
      - eval_time: 15s
        alertname: ConclaveNoLeader
        exp_alerts: []
      - eval_time: 30s
        alertname: ConclaveNoLeader
        exp_alerts: []
      - eval_time: 1m
        alertname: ConclaveNoLeader
        exp_alerts:
          - exp_labels: {"severity": "critical", "instance": "a"}
            exp_annotations: {"summary": "a knows no leader", "description": "It answers serializable reads only. Members may be down, or cut off from each other."}
  - name: ConclaveLeaderChanges
    interval: 1m
    input_series:
      - {series: "conclave_raft_leader_changes_total{instance=\"a\"}", values: "1+1x20"}
      - {series: "conclave_raft_leader_changes_total{instance=\"b\"}", values: "1x10 2x10 3x10"}
    alert_rule_test:
      - eval_time: 2m
        alertname: ConclaveLeaderChanges
        exp_alerts: []
      - eval_time: 10m
        alertname: ConclaveLeaderChanges
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a"}
            exp_annotations: {"summary": "a saw 11 leaders in a quarter of an hour", "description": "Usual causes: disks that stall, processors that are taken away, a network that loses packets. Compare conclave_disk_flush_seconds and conclave_loop_pass_seconds."}
  - name: ConclaveSlowDisk
    interval: 15s
    input_series:
      - {series: "conclave_disk_flush_seconds_bucket{instance=\"a\",le=\"0.128\"}", values: "0x200"}
      - {series: "conclave_disk_flush_seconds_bucket{instance=\"a\",le=\"0.256\"}", values: "0+100x200"}
      - {series: "conclave_disk_flush_seconds_bucket{instance=\"a\",le=\"+Inf\"}", values: "0+100x200"}
      - {series: "conclave_disk_flush_seconds_bucket{instance=\"b\",le=\"0.001\"}", values: "0+100x200"}
      - {series: "conclave_disk_flush_seconds_bucket{instance=\"b\",le=\"0.002\"}", values: "0+100x200"}
      - {series: "conclave_disk_flush_seconds_bucket{instance=\"b\",le=\"+Inf\"}", values: "0+100x200"}
    alert_rule_test:
      - eval_time: 5m
        alertname: ConclaveSlowDisk
        exp_alerts: []
      - eval_time: 20m
        alertname: ConclaveSlowDisk
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a"}
            exp_annotations: {"summary": "the disk of a is slow: 254.7ms for a flush in the 99th percentile", "description": "Every write waits for the disks of a majority."}
  - name: ConclaveSlowRequests
    interval: 15s
    input_series:
      - {series: "conclave_request_seconds_bucket{instance=\"a\",kind=\"write\",le=\"0.512\"}", values: "0x200"}
      - {series: "conclave_request_seconds_bucket{instance=\"a\",kind=\"write\",le=\"1\"}", values: "0+100x200"}
      - {series: "conclave_request_seconds_bucket{instance=\"a\",kind=\"write\",le=\"+Inf\"}", values: "0+100x200"}
      - {series: "conclave_request_seconds_bucket{instance=\"a\",kind=\"read\",le=\"0.001\"}", values: "0+100x200"}
      - {series: "conclave_request_seconds_bucket{instance=\"a\",kind=\"read\",le=\"0.002\"}", values: "0+100x200"}
      - {series: "conclave_request_seconds_bucket{instance=\"a\",kind=\"read\",le=\"+Inf\"}", values: "0+100x200"}
      - {series: "conclave_request_seconds_bucket{instance=\"b\",kind=\"watch\",le=\"0.512\"}", values: "0x200"}
      - {series: "conclave_request_seconds_bucket{instance=\"b\",kind=\"watch\",le=\"1\"}", values: "0+100x200"}
      - {series: "conclave_request_seconds_bucket{instance=\"b\",kind=\"watch\",le=\"+Inf\"}", values: "0+100x200"}
    alert_rule_test:
      - eval_time: 5m
        alertname: ConclaveSlowRequests
        exp_alerts: []
      - eval_time: 20m
        alertname: ConclaveSlowRequests
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a", "kind": "write"}
            exp_annotations: {"summary": "write requests to a take 995.1ms in the 99th percentile"}
  - name: ConclaveOverloaded
    interval: 15s
    input_series:
      - {series: "conclave_requests_overloaded_total{instance=\"a\"}", values: "0+10x100"}
      - {series: "conclave_requests_overloaded_total{instance=\"b\"}", values: "5x100"}
    alert_rule_test:
      - eval_time: 1m
        alertname: ConclaveOverloaded
        exp_alerts: []
      - eval_time: 15m
        alertname: ConclaveOverloaded
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a"}
            exp_annotations: {"summary": "a refuses writes because too many wait"}
  - name: ConclaveDiskLow
    interval: 15s
    input_series:
      - {series: "conclave_alarm{instance=\"a\",alarm=\"disk-low\"}", values: "1x20"}
      - {series: "conclave_alarm{instance=\"a\",alarm=\"quota\"}", values: "1x20"}
      - {series: "conclave_alarm{instance=\"b\",alarm=\"disk-full\"}", values: "0x20"}
    alert_rule_test:
      - eval_time: 30s
        alertname: ConclaveDiskLow
        exp_alerts: []
      - eval_time: 2m
        alertname: ConclaveDiskLow
        exp_alerts:
          - exp_labels: {"severity": "critical", "instance": "a", "alarm": "disk-low"}
            exp_annotations: {"summary": "a has little room on its disk (disk-low)", "description": "Growth is refused; deletes and compaction are not. It clears by itself when there is room."}
  - name: ConclaveMemoryLow
    interval: 15s
    input_series:
      - {series: "conclave_alarm{instance=\"a\",alarm=\"memory-low\"}", values: "1x20"}
      - {series: "conclave_alarm{instance=\"b\",alarm=\"memory-low\"}", values: "0x20"}
    alert_rule_test:
      - eval_time: 30s
        alertname: ConclaveMemoryLow
        exp_alerts: []
      - eval_time: 2m
        alertname: ConclaveMemoryLow
        exp_alerts:
          - exp_labels: {"severity": "critical", "instance": "a", "alarm": "memory-low"}
            exp_annotations: {"summary": "a is about to outgrow its memory", "description": "The cluster refuses growth; deletes go on. It clears by itself when there is room."}
  - name: ConclaveQuota
    interval: 15s
    input_series:
      - {series: "conclave_alarm{instance=\"a\",alarm=\"quota\"}", values: "0 0 1x20"}
      - {series: "conclave_alarm{instance=\"b\",alarm=\"quota\"}", values: "0x20"}
      - {series: "conclave_alarm{instance=\"b\",alarm=\"disk-low\"}", values: "1x20"}
    alert_rule_test:
      - eval_time: 15s
        alertname: ConclaveQuota
        exp_alerts: []
      - eval_time: 1m
        alertname: ConclaveQuota
        exp_alerts:
          - exp_labels: {"severity": "critical", "instance": "a", "alarm": "quota"}
            exp_annotations: {"summary": "the data of a has reached its quota", "description": "Writes that add are refused until keys are deleted."}
  - name: ConclaveBackupFailing
    interval: 15s
    input_series:
      - {series: "conclave_alarm{instance=\"a\",alarm=\"backup-behind\"}", values: "1x20"}
      - {series: "conclave_alarm{instance=\"b\",alarm=\"backup-behind\"}", values: "1 1 0x20"}
    alert_rule_test:
      - eval_time: 30s
        alertname: ConclaveBackupFailing
        exp_alerts: []
      - eval_time: 2m
        alertname: ConclaveBackupFailing
        exp_alerts:
          - exp_labels: {"severity": "critical", "instance": "a", "alarm": "backup-behind"}
            exp_annotations: {"summary": "the backup that a keeps lacks writes or cannot be restored", "description": "conclavectl backup status gives the reason."}
  - name: ConclaveBackupWarning
    interval: 15s
    input_series:
      - {series: "conclave_backup_warning{instance=\"a\"}", values: "0 0 1x20"}
    alert_rule_test:
      - eval_time: 15s
        alertname: ConclaveBackupWarning
        exp_alerts: []
      - eval_time: 1m
        alertname: ConclaveBackupWarning
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a"}
            exp_annotations: {"summary": "a found its backup empty, stale or damaged", "description": "The backup works again, but the cause may remain. conclavectl backup status says what to check."}
  - name: ConclaveDiskStalled
    interval: 15s
    input_series:
      - {series: "conclave_alarm{instance=\"a\",alarm=\"disk-stalled\"}", values: "0 1x20"}
      - {series: "conclave_alarm{instance=\"b\",alarm=\"disk-stalled\"}", values: "0x20"}
      - {series: "conclave_alarm{instance=\"b\",alarm=\"disk-low\"}", values: "1x20"}
    alert_rule_test:
      - eval_time: 15s
        alertname: ConclaveDiskStalled
        exp_alerts: []
      - eval_time: 1m
        alertname: ConclaveDiskStalled
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a", "alarm": "disk-stalled"}
            exp_annotations: {"summary": "a write of a to its disk has been under way for long"}
  - name: ConclaveFollowerBehind
    interval: 15s
    input_series:
      - {series: "conclave_raft_peer_lag_entries{instance=\"a\",peer=\"7\"}", values: "20000x100"}
      - {series: "conclave_raft_peer_lag_entries{instance=\"a\",peer=\"8\"}", values: "9x100"}
    alert_rule_test:
      - eval_time: 4m
        alertname: ConclaveFollowerBehind
        exp_alerts: []
      - eval_time: 10m
        alertname: ConclaveFollowerBehind
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a", "peer": "7"}
            exp_annotations: {"summary": "member 7 is 20k entries behind"}
  - name: ConclaveSlowWatchers
    interval: 15s
    input_series:
      - {series: "conclave_slow_watchers_total{instance=\"a\"}", values: "0+30x100"}
      - {series: "conclave_slow_watchers_total{instance=\"b\"}", values: "0+1x100"}
    alert_rule_test:
      - eval_time: 5m
        alertname: ConclaveSlowWatchers
        exp_alerts: []
      - eval_time: 20m
        alertname: ConclaveSlowWatchers
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a"}
            exp_annotations: {"summary": "watches on a keep falling behind", "description": "Their clients read more slowly than keys change; they are fed from history and miss nothing, unless it is compacted first."}
  - name: ConclaveManyExpiries
    interval: 15s
    input_series:
      - {series: "conclave_leases_expired_total{instance=\"a\"}", values: "7x20 307x40"}
      - {series: "conclave_leases_expired_total{instance=\"b\"}", values: "0+1x60"}
    alert_rule_test:
      - eval_time: 4m
        alertname: ConclaveManyExpiries
        exp_alerts: []
      - eval_time: 14m
        alertname: ConclaveManyExpiries
        exp_alerts: []
      - eval_time: 6m
        alertname: ConclaveManyExpiries
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a"}
            exp_annotations: {"summary": "300 leases ended in five minutes because nobody renewed them", "description": "Programs died, or could not reach the cluster: their locks and registrations are gone."}
  - name: ConclaveDescriptors
    interval: 15s
    input_series:
      - {series: "process_open_fds{job=\"conclave\",instance=\"a\"}", values: "900x100"}
      - {series: "process_max_fds{job=\"conclave\",instance=\"a\"}", values: "1000x100"}
      - {series: "process_open_fds{job=\"conclave\",instance=\"b\"}", values: "700x100"}
      - {series: "process_max_fds{job=\"conclave\",instance=\"b\"}", values: "1000x100"}
      - {series: "process_open_fds{job=\"other\",instance=\"c\"}", values: "999x100"}
      - {series: "process_max_fds{job=\"other\",instance=\"c\"}", values: "1000x100"}
    alert_rule_test:
      - eval_time: 4m
        alertname: ConclaveDescriptors
        exp_alerts: []
      - eval_time: 10m
        alertname: ConclaveDescriptors
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave", "instance": "a"}
            exp_annotations: {"summary": "a is running out of file descriptors"}
  - name: ConclaveCertificates
    interval: 1m
    input_series:
      - {series: "conclave_certificate_failures_total{instance=\"a\"}", values: "0x10 1x100"}
      - {series: "conclave_certificate_failures_total{instance=\"b\"}", values: "1x110"}
    alert_rule_test:
      - eval_time: 5m
        alertname: ConclaveCertificates
        exp_alerts: []
      - eval_time: 80m
        alertname: ConclaveCertificates
        exp_alerts: []
      - eval_time: 15m
        alertname: ConclaveCertificates
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a"}
            exp_annotations: {"summary": "a could not load changed certificate files; the old ones stay in force"}
