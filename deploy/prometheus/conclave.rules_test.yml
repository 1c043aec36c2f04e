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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavememberdown", "summary": "Member a is unreachable", "description": "The cluster keeps working while it has a quorum. Check the member's log, and restart the member with its existing data directory."}
  - name: ConclaveMemberMissing
    interval: 15s
    input_series:
      - {series: "conclave_alarm{job=\"conclave\",instance=\"a\",alarm=\"spare-missing\"}", values: "1x40"}
    alert_rule_test:
      - eval_time: 4m
        alertname: ConclaveMemberMissing
        exp_alerts: []
      - eval_time: 6m
        alertname: ConclaveMemberMissing
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave"}
            exp_annotations: {"runbook": "docs/operate/alarms.md#member-down", "summary": "conclave has fewer members or spares than it should", "description": "Run conclavectl health to see which."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavemajorityatrisk", "summary": "The cluster has lost quorum or cannot tolerate another failure", "description": "Writes and linearizable reads need a majority of the members. Restart the members that are down."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavemajorityatrisk", "summary": "The cluster has lost quorum or cannot tolerate another failure", "description": "Writes and linearizable reads need a majority of the members. Restart the members that are down."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavemajorityatrisk", "summary": "The cluster has lost quorum or cannot tolerate another failure", "description": "Writes and linearizable reads need a majority of the members. Restart the members that are down."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavemajorityatrisk", "summary": "The cluster has lost quorum or cannot tolerate another failure", "description": "Writes and linearizable reads need a majority of the members. Restart the members that are down."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavenoleader", "summary": "Member a has no leader", "description": "The member serves only serializable reads. Check whether other members are down or the network is partitioned."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclaveleaderchanges", "summary": "Member a saw 11 leader changes in 15 minutes", "description": "Common causes are stalling disks, CPU starvation and packet loss. Check conclave_disk_flush_seconds and conclave_loop_pass_seconds."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclaveslowdisk", "summary": "The 99th percentile of disk flush latency on a is 254.7ms", "description": "Every write waits for a flush on a majority of the members. Check for a shared or failing disk."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclaveslowrequests", "summary": "The 99th percentile latency of write requests on a is 995.1ms", "description": "Compare conclave_disk_flush_seconds, conclave_commit_seconds and conclave_loop_pass_seconds to find the slow step."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclaveoverloaded", "summary": "Member a is rejecting writes because too many are pending", "description": "Reduce the write load, or give the leader a faster disk or CPU."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#disk-low", "summary": "Member a is low on disk space (disk-low)", "description": "Writes that add data may be rejected. Free disk space or run conclavectl compact; the alarm clears automatically."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#memory-low", "summary": "Member a is close to its memory limit", "description": "The cluster rejects writes that add data. Delete keys or give the member more memory; the alarm clears automatically."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#quota", "summary": "The data on a has reached the quota", "description": "Writes that add data are rejected. Delete keys or raise the quota."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#backup-behind", "summary": "The continuous backup of a is behind or cannot be restored", "description": "Run conclavectl backup status to see the reason."}
  - name: ConclaveBackupMissing
    interval: 15s
    input_series:
      - {series: "conclave_alarm{instance=\"a\",alarm=\"backup-missing\"}", values: "1x20"}
      - {series: "conclave_alarm{instance=\"b\",alarm=\"backup-missing\"}", values: "1 1 0x20"}
    alert_rule_test:
      - eval_time: 30s
        alertname: ConclaveBackupMissing
        exp_alerts: []
      - eval_time: 2m
        alertname: ConclaveBackupMissing
        exp_alerts:
          - exp_labels: {"severity": "critical", "instance": "a", "alarm": "backup-missing"}
            exp_annotations: {"runbook": "docs/operate/alarms.md#backup-missing", "summary": "The cluster had a continuous backup, and its leader a keeps none", "description": "Run conclavectl backup status to see the location and the remedy."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavebackupwarning", "summary": "Member a found its backup empty, stale or damaged", "description": "The backup works again, but the cause may remain. Run conclavectl backup status to see what to check."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#disk-stalled", "summary": "A disk write on a is stalled", "description": "A write to the Raft log has taken longer than half an election timeout. Check the disk."}
  - name: ConclaveCommitStalled
    interval: 15s
    input_series:
      - {series: "conclave_alarm{instance=\"a\",alarm=\"commit-stalled\"}", values: "0 1x20"}
    alert_rule_test:
      - eval_time: 15s
        alertname: ConclaveCommitStalled
        exp_alerts: []
      - eval_time: 1m
        alertname: ConclaveCommitStalled
        exp_alerts:
          - exp_labels: {"severity": "critical", "instance": "a", "alarm": "commit-stalled"}
            exp_annotations: {"runbook": "docs/operate/alarms.md#commit-stalled", "summary": "The cluster of a commits nothing", "description": "Writes wait, and leases do not age. Check the disks of the voters and the links between them."}
  - name: ConclaveClockSkew
    interval: 15s
    input_series:
      - {series: "conclave_alarm{instance=\"a\",alarm=\"clock-skew\"}", values: "1x20"}
    alert_rule_test:
      - eval_time: 30s
        alertname: ConclaveClockSkew
        exp_alerts: []
      - eval_time: 2m
        alertname: ConclaveClockSkew
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a", "alarm": "clock-skew"}
            exp_annotations: {"runbook": "docs/operate/alarms.md#clock-skew", "summary": "The clock of a differs from those of the other members", "description": "Times in the backup and the history may be wrong. Check the NTP service of the members."}
  - name: ConclaveLimitReached
    interval: 15s
    input_series:
      - {series: "conclave_http_refused_total{instance=\"a\",kind=\"only_short_calls\"}", values: "0+10x100"}
      - {series: "conclave_requests_total{instance=\"b\",kind=\"write\",outcome=\"ok\"}", values: "0+10x100"}
    alert_rule_test:
      - eval_time: 1m
        alertname: ConclaveLimitReached
        exp_alerts: []
      - eval_time: 15m
        alertname: ConclaveLimitReached
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a"}
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavelimitreached", "summary": "Member a refuses requests or connections at a limit", "description": "Run conclavectl clients to see who causes it. The log event 'limit reached' names the limit."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavefollowerbehind", "summary": "Member 7 is 20k log entries behind the leader", "description": "Check the member's disk and network. If it falls further behind, it will need a snapshot."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclaveslowwatchers", "summary": "Watches on a keep falling behind", "description": "Clients read events more slowly than keys change. They catch up from history, unless it is compacted first."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavemanyexpiries", "summary": "300 leases expired in 5 minutes", "description": "Clients crashed or could not reach the cluster, and have lost their locks and registrations."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavedescriptors", "summary": "Member a is running out of file descriptors", "description": "Raise the limit of open files (LimitNOFILE= under systemd)."}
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
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavecertificates", "summary": "Member a failed to reload its certificates", "description": "The member keeps using the old certificates. Its log says what is wrong with the new files."}
  - name: ConclaveCertificateExpiry
    interval: 1m
    input_series:
      # The test's clock starts at 0. The first has 14 days left at 10m, and is replaced at 40m.
      - {series: "conclave_certificate_expiry_timestamp_seconds{instance=\"a\",port=\"peer\",subject=\"CN=n1\",serial=\"01\"}", values: "1210200x39 stale"}
      - {series: "conclave_certificate_expiry_timestamp_seconds{instance=\"a\",port=\"peer\",subject=\"CN=n1\",serial=\"02\"}", values: "_x40 31536000x20"}
    alert_rule_test:
      - eval_time: 9m
        alertname: ConclaveCertificateExpiry
        exp_alerts: []
      - eval_time: 45m
        alertname: ConclaveCertificateExpiry
        exp_alerts: []
      - eval_time: 20m
        alertname: ConclaveCertificateExpiry
        exp_alerts:
          - exp_labels: {"severity": "warning", "instance": "a", "port": "peer", "subject": "CN=n1", "serial": "01"}
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavecertificateexpiry", "summary": "The certificate CN=n1 on the peer port of a has expired or expires within 14 days", "description": "New connections fail once it has expired. Replace the file, as with conclavectl setup renew, or remove an authority that is no longer used. A member needs no restart, but a client's old certificate is reported until the client reconnects."}
  - name: ConclaveDiskDamaged, unless it is mended soon
    interval: 1m
    input_series:
      - {series: "conclave_alarm{instance=\"a\",alarm=\"disk-failing\"}", values: "1x6"}
      - {series: "conclave_alarm{instance=\"b\",alarm=\"disk-damaged\"}", values: "1 1 0x4"}
    alert_rule_test:
      - eval_time: 4m
        alertname: ConclaveDiskDamaged
        exp_alerts: []
      - eval_time: 5m
        alertname: ConclaveDiskDamaged
        exp_alerts:
          - exp_labels: {"severity": "critical", "instance": "a", "alarm": "disk-failing"}
            exp_annotations: {"runbook": "docs/operate/alarms.md#disk-damaged", "summary": "Member a has the alarm disk-failing", "description": "Damage in its files could not be mended, or keeps coming back. Run conclavectl scrub, and check the disk."}
  - name: ConclaveLogLost, unless the member rejoins at once
    interval: 1m
    input_series:
      - {series: "conclave_alarm{instance=\"a\",alarm=\"log-lost\"}", values: "0 1x5"}
      - {series: "conclave_alarm{instance=\"b\",alarm=\"log-lost\"}", values: "0 0 1 0x3"}
    alert_rule_test:
      - eval_time: 1m
        alertname: ConclaveLogLost
        exp_alerts: []
      - eval_time: 2m
        alertname: ConclaveLogLost
        exp_alerts:
          - exp_labels: {"severity": "critical", "instance": "a", "alarm": "log-lost"}
            exp_annotations: {"runbook": "docs/operate/alarms.md#log-lost", "summary": "Member a has lost acknowledged log entries", "description": "The member neither votes nor serves, as after a rollback of its disk. Run conclavectl status for the remedy."}
  - name: ConclaveZoneAtRisk, across a change of leader
    interval: 1m
    input_series:
      - {series: "conclave_alarm{job=\"conclave\",instance=\"a\",alarm=\"zone-at-risk\"}", values: "1x3 0x20"}
      - {series: "conclave_alarm{job=\"conclave\",instance=\"b\",alarm=\"zone-at-risk\"}", values: "0x3 1x5 0x14"}
      - {series: "conclave_alarm{job=\"conclave\",instance=\"b\",alarm=\"member-down\"}", values: "1x24"}
    alert_rule_test:
      - eval_time: 4m
        alertname: ConclaveZoneAtRisk
        exp_alerts: []
      - eval_time: 7m
        alertname: ConclaveZoneAtRisk
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave"}
            exp_annotations: {"runbook": "docs/operate/alarms.md#zone-at-risk", "summary": "The cluster would lose quorum with the loss of one zone", "description": "Start the voters that are down, or run voters or spares in three zones. Run conclavectl status --cluster for details."}
      - eval_time: 20m
        alertname: ConclaveZoneAtRisk
        exp_alerts: []
  - name: ConclaveDeclaredMemberMissing, also with a member whose list is out of date
    interval: 1m
    input_series:
      - {series: "conclave_declared_members_missing{job=\"conclave\",instance=\"a\"}", values: "2x20 0x10"}
      - {series: "conclave_declared_members_missing{job=\"conclave\",instance=\"b\"}", values: "2x31"}
    alert_rule_test:
      - eval_time: 10m
        alertname: ConclaveDeclaredMemberMissing
        exp_alerts: []
      - eval_time: 18m
        alertname: ConclaveDeclaredMemberMissing
        exp_alerts:
          - exp_labels: {"severity": "warning", "job": "conclave"}
            exp_annotations: {"runbook": "docs/operate/alarms.md#conclavedeclaredmembermissing", "summary": "The cluster lacks 2 of its declared members", "description": "Run conclavectl health to see which. Start them, or take them out of the cluster settings."}
      - eval_time: 25m
        alertname: ConclaveDeclaredMemberMissing
        exp_alerts: []

  - name: a disaster needs an operator
    interval: 1m
    input_series:
      - {series: "conclave_alarm{job=\"conclave\",instance=\"a\",alarm=\"split-cluster\"}", values: "1x3"}
      - {series: "conclave_alarm{job=\"conclave\",instance=\"a\",alarm=\"data-lost\"}", values: "0 1x2"}
    alert_rule_test:
      - eval_time: 0m
        alertname: ConclaveSplitCluster
        exp_alerts: []
      - eval_time: 0m
        alertname: ConclaveDataLost
        exp_alerts: []
      - eval_time: 2m
        alertname: ConclaveSplitCluster
        exp_alerts:
          - exp_labels: {job: conclave, severity: critical}
            exp_annotations: {"runbook": "docs/operate/alarms.md#split-cluster", summary: "Another cluster claims to replace conclave", description: "Both may serve. Run conclavectl doctor."}
      - eval_time: 2m
        alertname: ConclaveDataLost
        exp_alerts:
          - exp_labels: {job: conclave, severity: critical}
            exp_annotations:
              runbook: "docs/operate/alarms.md#data-lost"
              summary: "conclave has recovered from a disaster without an operator"
              description: "Run conclavectl doctor to see what was lost."
