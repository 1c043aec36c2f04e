# Alerts for conclave-scheduler. Scrape `conclave-scheduler api`, or every `conclave-scheduler scheduler --metrics`, or both.
# Load this file only where a scheduler is deployed: ConclaveSchedulerMetricsMissing fires if nothing exports the metrics.
# Each api and the leading scheduler export the same values, so the rules aggregate over `instance` and `job`.
# `promtool test rules scheduler.rules_test.yml` shows each alert in action.
groups:
  - name: conclave-scheduler
    rules:
      - alert: ConclaveSchedulerNotRunning
        expr: max without (instance, job) (conclave_scheduler_schedulers) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No scheduler is running for {{ $labels.name }}"
          description: "Waiting jobs and schedules do not start. Start conclave-scheduler scheduler, and check the log of the one that ended."

      # The first part finds one --name that vanished among several; the second also holds if there never was a sample.
      - alert: ConclaveSchedulerMetricsMissing
        expr: (max by (name) (max_over_time(conclave_scheduler_schedulers[1d])) unless on (name) conclave_scheduler_schedulers) or on () absent(conclave_scheduler_schedulers)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Nothing reports that a scheduler is running{{ with $labels.name }} for {{ . }}{{ end }}"
          description: "The scheduler and its api are down, cannot reach the cluster, or are not scraped. The other alerts of the scheduler cannot fire."

      - alert: ConclaveScheduleFailed
        expr: max without (instance, job, result) (conclave_scheduler_schedule_last_result{result="failed"}) == 1 unless on (name, schedule) conclave_scheduler_schedule_paused == 1
        labels: {severity: warning}
        annotations:
          summary: "The last run of schedule {{ $labels.schedule }} failed"
          description: "Run conclave-scheduler schedule history {{ $labels.schedule }} for the reason, and conclave-scheduler logs for the output."

      # A timestamp, unlike increase() of the counter, also shows a run that was missed while nothing was scraped.
      # The alert lasts until a run succeeds, and at least 15 minutes.
      - alert: ConclaveScheduleRunMissed
        expr: max without (instance, job) (conclave_scheduler_schedule_last_missed_timestamp_seconds{cause!="paused"} > ignoring (cause) group_left () clamp_max(conclave_scheduler_schedule_last_success_timestamp_seconds, time() - 900)) unless on (name, schedule) conclave_scheduler_schedule_paused == 1
        labels: {severity: warning}
        annotations:
          summary: "A run of schedule {{ $labels.schedule }} did not start: {{ $labels.cause }}"
          description: "Run conclave-scheduler schedule history {{ $labels.schedule }} for details, and schedule run to make up for it."

      - alert: ConclaveScheduleOverrun
        expr: max without (instance, job) (conclave_scheduler_schedule_overruns) > 0 unless on (name, schedule) conclave_scheduler_schedule_paused == 1
        labels: {severity: warning}
        annotations:
          summary: "The last run of schedule {{ $labels.schedule }} did not finish before the next was due"
          description: "--overlap kill cancelled it. Make the job faster, run it less often, or choose another --overlap."

      - alert: ConclaveScheduleBlocked
        expr: max without (instance, job) (conclave_scheduler_schedule_blocked{cause!~"paused|no_scheduler"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Schedule {{ $labels.schedule }} cannot start its runs: {{ $labels.cause }}"
          description: "Run conclave-scheduler schedule show {{ $labels.schedule }} to see what it lacks."

      - alert: ConclaveScheduleOverdue
        expr: max without (instance, job) (conclave_scheduler_schedule_overdue_runs + conclave_scheduler_schedule_pending_runs) > 0 unless on (name, schedule) conclave_scheduler_schedule_blocked
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Runs of schedule {{ $labels.schedule }} have been waiting for 30 minutes"
          description: "An earlier run has not ended, or the agents are full. Run conclave-scheduler list to see why they wait."
