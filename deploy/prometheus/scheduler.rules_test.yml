# `promtool test rules scheduler.rules_test.yml`
rule_files: [scheduler.rules.yml]
evaluation_interval: 1m
tests:
  - name: a restart is no alert, a lasting absence is
    interval: 1m
    input_series:
      - {series: 'conclave_scheduler_schedulers{job="api",instance="api",name="main"}', values: "1 0 1 1 0 0 0 0 2 2"}
      - {series: 'conclave_scheduler_schedulers{job="api",instance="api",name="other"}', values: "1x9"}
    alert_rule_test:
      - eval_time: 2m
        alertname: ConclaveSchedulerNotRunning
        exp_alerts: []
      - eval_time: 7m
        alertname: ConclaveSchedulerNotRunning
        exp_alerts:
          - exp_labels: {"severity": "critical", "name": "main"}
            exp_annotations: {"summary": "No scheduler is running for main", "description": "Waiting jobs and schedules do not start. Start conclave-scheduler scheduler, and check the log of the one that ended."}
      - eval_time: 9m
        alertname: ConclaveSchedulerNotRunning
        exp_alerts: []
  - name: the last exporter vanishes and returns
    interval: 1m
    input_series:
      - {series: 'conclave_scheduler_schedulers{job="scheduler",instance="scheduler",name="main"}', values: "1 1 stale _x7 1 1"}
    alert_rule_test:
      - eval_time: 3m
        alertname: ConclaveSchedulerMetricsMissing
        exp_alerts: []
      - eval_time: 6m
        alertname: ConclaveSchedulerMetricsMissing
        exp_alerts:
          - exp_labels: {"severity": "critical", "name": "main"}
            exp_annotations: {"summary": "Nothing reports that a scheduler is running for main", "description": "The scheduler and its api are down, cannot reach the cluster, or are not scraped. The other alerts of the scheduler cannot fire."}
      - eval_time: 11m
        alertname: ConclaveSchedulerMetricsMissing
        exp_alerts: []
  - name: one name vanishes while another changes its leader
    interval: 1m
    input_series:
      - {series: 'conclave_scheduler_schedulers{job="api",instance="api",name="batch"}', values: "1 1 stale"}
      - {series: 'conclave_scheduler_schedulers{job="s1",instance="s1",name="main"}', values: "2 2 stale"}
      - {series: 'conclave_scheduler_schedulers{job="s2",instance="s2",name="main"}', values: "_ _ 1x9"}
    alert_rule_test:
      - eval_time: 8m
        alertname: ConclaveSchedulerMetricsMissing
        exp_alerts:
          - exp_labels: {"severity": "critical", "name": "batch"}
            exp_annotations: {"summary": "Nothing reports that a scheduler is running for batch", "description": "The scheduler and its api are down, cannot reach the cluster, or are not scraped. The other alerts of the scheduler cannot fire."}
  - name: nothing was ever scraped
    interval: 1m
    input_series: []
    alert_rule_test:
      - eval_time: 1m
        alertname: ConclaveSchedulerMetricsMissing
        exp_alerts: []
      - eval_time: 4m
        alertname: ConclaveSchedulerMetricsMissing
        exp_alerts:
          - exp_labels: {"severity": "critical"}
            exp_annotations: {"summary": "Nothing reports that a scheduler is running", "description": "The scheduler and its api are down, cannot reach the cluster, or are not scraped. The other alerts of the scheduler cannot fire."}
  - name: a failure is one alert for all exporters, until a success or a pause
    interval: 1m
    input_series:
      - {series: 'conclave_scheduler_schedule_last_result{job="api",instance="api",name="main",schedule="backup",result="failed"}', values: "0 1 1 0 1 1"}
      - {series: 'conclave_scheduler_schedule_last_result{job="scheduler",instance="scheduler",name="main",schedule="backup",result="failed"}', values: "0 1 1 0 1 1"}
      - {series: 'conclave_scheduler_schedule_last_result{job="api",instance="api",name="main",schedule="backup",result="succeeded"}', values: "1 0 0 1 0 0"}
      - {series: 'conclave_scheduler_schedule_paused{job="api",instance="api",name="main",schedule="backup"}', values: "0 0 0 0 0 1"}
    alert_rule_test:
      - eval_time: 0m
        alertname: ConclaveScheduleFailed
        exp_alerts: []
      - eval_time: 2m
        alertname: ConclaveScheduleFailed
        exp_alerts:
          - exp_labels: {"severity": "warning", "name": "main", "schedule": "backup"}
            exp_annotations: {"summary": "The last run of schedule backup failed", "description": "Run conclave-scheduler schedule history backup for the reason, and conclave-scheduler logs for the output."}
      - eval_time: 3m
        alertname: ConclaveScheduleFailed
        exp_alerts: []
      - eval_time: 4m
        alertname: ConclaveScheduleFailed
        exp_alerts:
          - exp_labels: {"severity": "warning", "name": "main", "schedule": "backup"}
            exp_annotations: {"summary": "The last run of schedule backup failed", "description": "Run conclave-scheduler schedule history backup for the reason, and conclave-scheduler logs for the output."}
      - eval_time: 5m
        alertname: ConclaveScheduleFailed
        exp_alerts: []
  - name: a run that was missed during an outage of the exporters alerts until a success
    interval: 1m
    input_series:
      - {series: 'conclave_scheduler_schedule_last_missed_timestamp_seconds{job="api",instance="api",name="main",schedule="backup",cause="no_scheduler"}', values: "_x120 600x20"}
      - {series: 'conclave_scheduler_schedule_last_missed_timestamp_seconds{job="api",instance="api",name="main",schedule="backup",cause="paused"}', values: "_x120 900x20"}
      - {series: 'conclave_scheduler_schedule_last_success_timestamp_seconds{job="api",instance="api",name="main",schedule="backup"}', values: "_x120 0x9 7800x10"}
    alert_rule_test:
      - eval_time: 119m
        alertname: ConclaveScheduleRunMissed
        exp_alerts: []
      - eval_time: 125m
        alertname: ConclaveScheduleRunMissed
        exp_alerts:
          - exp_labels: {"severity": "warning", "name": "main", "schedule": "backup", "cause": "no_scheduler"}
            exp_annotations: {"summary": "A run of schedule backup did not start: no_scheduler", "description": "Run conclave-scheduler schedule history backup for details, and schedule run to make up for it."}
      - eval_time: 135m
        alertname: ConclaveScheduleRunMissed
        exp_alerts: []
  - name: a miss between two successes alerts for 15 minutes
    interval: 1m
    input_series:
      - {series: 'conclave_scheduler_schedule_last_missed_timestamp_seconds{job="api",instance="api",name="main",schedule="backup",cause="overlap"}', values: "_x20 1200x20"}
      - {series: 'conclave_scheduler_schedule_last_success_timestamp_seconds{job="api",instance="api",name="main",schedule="backup"}', values: "0+60x40"}
    alert_rule_test:
      - eval_time: 19m
        alertname: ConclaveScheduleRunMissed
        exp_alerts: []
      - eval_time: 30m
        alertname: ConclaveScheduleRunMissed
        exp_alerts:
          - exp_labels: {"severity": "warning", "name": "main", "schedule": "backup", "cause": "overlap"}
            exp_annotations: {"summary": "A run of schedule backup did not start: overlap", "description": "Run conclave-scheduler schedule history backup for details, and schedule run to make up for it."}
      - eval_time: 36m
        alertname: ConclaveScheduleRunMissed
        exp_alerts: []
  - name: a lasting blocker alerts, unless it is a pause or has its own alert
    interval: 1m
    input_series:
      - {series: 'conclave_scheduler_schedule_blocked{job="api",instance="api",name="main",schedule="backup",cause="unknown_time_zone"}', values: "1x12 stale"}
      - {series: 'conclave_scheduler_schedule_blocked{job="api",instance="api",name="main",schedule="purge",cause="paused"}', values: "1x15"}
      - {series: 'conclave_scheduler_schedule_blocked{job="api",instance="api",name="other",schedule="purge",cause="no_scheduler"}', values: "1x15"}
    alert_rule_test:
      - eval_time: 9m
        alertname: ConclaveScheduleBlocked
        exp_alerts: []
      - eval_time: 11m
        alertname: ConclaveScheduleBlocked
        exp_alerts:
          - exp_labels: {"severity": "warning", "name": "main", "schedule": "backup", "cause": "unknown_time_zone"}
            exp_annotations: {"summary": "Schedule backup cannot start its runs: unknown_time_zone", "description": "Run conclave-scheduler schedule show backup to see what it lacks."}
      - eval_time: 14m
        alertname: ConclaveScheduleBlocked
        exp_alerts: []
  - name: runs wait behind one that hangs, or for a free slot
    interval: 1m
    input_series:
      - {series: 'conclave_scheduler_schedule_overdue_runs{job="api",instance="api",name="main",schedule="backup"}', values: "2x35 0x5"}
      - {series: 'conclave_scheduler_schedule_pending_runs{job="api",instance="api",name="main",schedule="backup"}', values: "0x41"}
      - {series: 'conclave_scheduler_schedule_overdue_runs{job="api",instance="api",name="main",schedule="report"}', values: "0x41"}
      - {series: 'conclave_scheduler_schedule_pending_runs{job="api",instance="api",name="main",schedule="report"}', values: "1x35 0x5"}
      - {series: 'conclave_scheduler_schedule_overdue_runs{job="api",instance="api",name="main",schedule="purge"}', values: "3x41"}
      - {series: 'conclave_scheduler_schedule_pending_runs{job="api",instance="api",name="main",schedule="purge"}', values: "0x41"}
      - {series: 'conclave_scheduler_schedule_blocked{job="api",instance="api",name="main",schedule="purge",cause="paused"}', values: "1x41"}
    alert_rule_test:
      - eval_time: 29m
        alertname: ConclaveScheduleOverdue
        exp_alerts: []
      - eval_time: 31m
        alertname: ConclaveScheduleOverdue
        exp_alerts:
          - exp_labels: {"severity": "warning", "name": "main", "schedule": "backup"}
            exp_annotations: {"summary": "Runs of schedule backup have been waiting for 30 minutes", "description": "An earlier run has not ended, or the agents are full. Run conclave-scheduler list to see why they wait."}
          - exp_labels: {"severity": "warning", "name": "main", "schedule": "report"}
            exp_annotations: {"summary": "Runs of schedule report have been waiting for 30 minutes", "description": "An earlier run has not ended, or the agents are full. Run conclave-scheduler list to see why they wait."}
      - eval_time: 38m
        alertname: ConclaveScheduleOverdue
        exp_alerts: []
  - name: runs that --overlap kill cancels alert until one finishes or the schedule is paused
    interval: 1m
    input_series:
      - {series: 'conclave_scheduler_schedule_overruns{job="api",instance="api",name="main",schedule="sync"}', values: "0 1 2 0 1"}
      - {series: 'conclave_scheduler_schedule_paused{job="api",instance="api",name="main",schedule="sync"}', values: "0 0 0 0 1"}
    alert_rule_test:
      - eval_time: 1m
        alertname: ConclaveScheduleOverrun
        exp_alerts:
          - exp_labels: {"severity": "warning", "name": "main", "schedule": "sync"}
            exp_annotations: {"summary": "The last run of schedule sync did not finish before the next was due", "description": "--overlap kill cancelled it. Make the job faster, run it less often, or choose another --overlap."}
      - eval_time: 3m
        alertname: ConclaveScheduleOverrun
        exp_alerts: []
      - eval_time: 4m
        alertname: ConclaveScheduleOverrun
        exp_alerts: []
