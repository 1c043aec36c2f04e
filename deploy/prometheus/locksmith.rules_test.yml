# `promtool test rules locksmith.rules_test.yml`
rule_files: [locksmith.rules.yml]
evaluation_interval: 1m
tests:
  - name: a member that does not start raises one alert, however many daemons report it
    interval: 1m
    input_series:
      - {series: 'locksmith_machine_holds_slot{instance="a",group="web",machine="id-g1",host="g1"}', values: "1x10 0"}
      - {series: 'locksmith_machine_holds_slot{instance="b",group="web",machine="id-g1",host="g1"}', values: "1x10 0"}
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g1",host="g1",cause="cluster"}', values: "1x10 stale"}
      - {series: 'locksmith_machine_blocked{instance="b",group="web",machine="id-g1",host="g1",cause="cluster"}', values: "1x10 stale"}
      - {series: 'locksmith_machine_needs_operator{instance="a",group="web",machine="id-g1",host="g1"}', values: "1x10 0"}
      - {series: 'locksmith_machine_needs_operator{instance="b",group="web",machine="id-g1",host="g1"}', values: "1x10 0"}
      - {series: 'locksmith_machine_healthy{instance="a",group="web",machine="id-g1",host="g1"}', values: "0x10 1"}
      - {series: 'locksmith_machine_healthy{instance="b",group="web",machine="id-g1",host="g1"}', values: "0x10 1"}
      - {series: 'locksmith_machine_holds_slot{instance="a",group="web",machine="id-g2",host="g2"}', values: "0x11"}
      - {series: 'locksmith_machine_holds_slot{instance="b",group="web",machine="id-g2",host="g2"}', values: "0x11"}
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g2",host="g2",cause="cluster"}', values: "1x11"}
      - {series: 'locksmith_machine_blocked{instance="b",group="web",machine="id-g2",host="g2",cause="cluster"}', values: "1x11"}
    alert_rule_test:
      - eval_time: 4m
        alertname: LocksmithRolloutStopped
        exp_alerts: []
      - eval_time: 6m
        alertname: LocksmithRolloutStopped
        exp_alerts:
          - exp_labels: {"severity": "critical", "group": "web", "machine": "id-g1", "host": "g1", "cause": "cluster"}
            exp_annotations: {"summary": "g1 holds a reboot slot of group web and cannot go on: a conclave member is down or has not caught up", "description": "The machine keeps its slot so that the next one does not fail too. Run locksmithctl --group web machines for details."}
      - eval_time: 6m
        alertname: LocksmithMachineNeedsOperator
        exp_alerts: []
      - eval_time: 11m
        alertname: LocksmithRolloutStopped
        exp_alerts: []
  - name: other causes of a holder
    interval: 1m
    input_series:
      - {series: 'locksmith_machine_holds_slot{instance="a",group="web",machine="id-g1",host="g1"}', values: "1x20"}
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g1",host="g1",cause="health"}', values: "1x20"}
      - {series: 'locksmith_machine_holds_slot{instance="a",group="web",machine="id-g2",host="g2"}', values: "1x20"}
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g2",host="g2",cause="away"}', values: "1x20"}
      - {series: 'locksmith_machine_holds_slot{instance="a",group="web",machine="id-g3",host="g3"}', values: "1x20"}
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g3",host="g3",cause="undrain"}', values: "1x20"}
      - {series: 'locksmith_machine_reporting{instance="a",group="web",machine="id-g2",host="g2"}', values: "0x20"}
      - {series: 'locksmith_machine_healthy{instance="a",group="web",machine="id-g1",host="g1"}', values: "0x20"}
    alert_rule_test:
      - eval_time: 6m
        alertname: LocksmithRolloutStopped
        exp_alerts:
          - exp_labels: {"severity": "critical", "group": "web", "machine": "id-g1", "host": "g1", "cause": "health"}
            exp_annotations: {"summary": "g1 holds a reboot slot of group web and cannot go on: it fails its health checks", "description": "The machine keeps its slot so that the next one does not fail too. Run locksmithctl --group web machines for details."}
          - exp_labels: {"severity": "critical", "group": "web", "machine": "id-g2", "host": "g2", "cause": "away"}
            exp_annotations: {"summary": "g2 holds a reboot slot of group web and cannot go on: it has not come back", "description": "The machine keeps its slot so that the next one does not fail too. Run locksmithctl --group web machines for details."}
          - exp_labels: {"severity": "critical", "group": "web", "machine": "id-g3", "host": "g3", "cause": "undrain"}
            exp_annotations: {"summary": "g3 holds a reboot slot of group web and cannot go on: undrain", "description": "The machine keeps its slot so that the next one does not fail too. Run locksmithctl --group web machines for details."}
      - eval_time: 20m
        alertname: LocksmithMachineNotReporting
        exp_alerts: []
      - eval_time: 20m
        alertname: LocksmithMachineUnhealthy
        exp_alerts: []
  - name: a trial raises no alert, and neither does an operator's slot before its deadline
    interval: 1m
    input_series:
      - {series: 'locksmith_machine_holds_slot{instance="a",group="web",machine="id-g1",host="g1"}', values: "1x40"}
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g1",host="g1",cause="operator"}', values: "1x29 stale"}
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g1",host="g1",cause="overdue"}', values: "_x30 1x10"}
      - {series: 'locksmith_machine_holds_slot{instance="a",group="web",machine="id-g2",host="g2"}', values: "0x40"}
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g2",host="g2",cause="trial"}', values: "1x40"}
      - {series: 'locksmith_group_up{instance="a",group="web"}', values: "1x40"}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m, exp_samples: []}
    alert_rule_test:
      - eval_time: 36m
        alertname: LocksmithRolloutStopped
        exp_alerts:
          - exp_labels: {"severity": "critical", "group": "web", "machine": "id-g1", "host": "g1", "cause": "overdue"}
            exp_annotations: {"summary": "g1 holds a reboot slot of group web and cannot go on: overdue", "description": "The machine keeps its slot so that the next one does not fail too. Run locksmithctl --group web machines for details."}
  - name: a machine needs an operator
    interval: 1m
    input_series:
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g1",host="g1",cause="drain"}', values: "1x5"}
      - {series: 'locksmith_machine_blocked{instance="b",group="web",machine="id-g1",host="g1",cause="drain"}', values: "1x5"}
      - {series: 'locksmith_machine_needs_operator{instance="a",group="web",machine="id-g1",host="g1"}', values: "0 0 1 1 1 0"}
      - {series: 'locksmith_machine_needs_operator{instance="b",group="web",machine="id-g1",host="g1"}', values: "0 0 1 1 1 0"}
    alert_rule_test:
      - eval_time: 1m
        alertname: LocksmithMachineNeedsOperator
        exp_alerts: []
      - eval_time: 4m
        alertname: LocksmithMachineNeedsOperator
        exp_alerts:
          - exp_labels: {"severity": "warning", "group": "web", "machine": "id-g1", "host": "g1", "cause": "drain"}
            exp_annotations: {"summary": "g1 cannot go on without an operator: drain", "description": "Run locksmithctl --group web machines for details."}
  - name: a forgotten pause
    interval: 1m
    input_series:
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g1",host="g1",cause="paused"}', values: "1x9"}
      - {series: 'locksmith_machine_blocked{instance="b",group="web",machine="id-g1",host="g1",cause="paused"}', values: "1x9"}
      - {series: 'locksmith_machine_reboot_needed_since_timestamp_seconds{instance="a",group="web",machine="id-g1",host="g1"}', values: "-690900x9"}
      - {series: 'locksmith_machine_reboot_needed_since_timestamp_seconds{instance="b",group="web",machine="id-g1",host="g1"}', values: "-690900x9"}
    alert_rule_test:
      - eval_time: 4m
        alertname: LocksmithRebootPending
        exp_alerts: []
      - eval_time: 6m
        alertname: LocksmithRebootPending
        exp_alerts:
          - exp_labels: {"severity": "warning", "group": "web", "machine": "id-g1", "host": "g1", "cause": "paused"}
            exp_annotations: {"summary": "g1 has needed a reboot for more than eight days: paused", "description": "Its updates are not in force. Run locksmithctl --group web machines for details."}
  - name: unhealthy machines freeze a group
    interval: 1m
    input_series:
      - {series: 'locksmith_machine_reporting{instance="a",group="web",machine="id-g1",host="g1"}', values: "0x20"}
      - {series: 'locksmith_machine_reporting{instance="b",group="web",machine="id-g1",host="g1"}', values: "0x20"}
      - {series: 'locksmith_machine_healthy{instance="a",group="web",machine="id-g2",host="g2"}', values: "0x20"}
      - {series: 'locksmith_machine_healthy{instance="b",group="web",machine="id-g2",host="g2"}', values: "0x20"}
      - {series: 'locksmith_group_frozen{instance="a",group="web"}', values: "1x20"}
      - {series: 'locksmith_group_frozen{instance="b",group="web"}', values: "1x20"}
    alert_rule_test:
      - eval_time: 9m
        alertname: LocksmithMachineNotReporting
        exp_alerts: []
      - eval_time: 11m
        alertname: LocksmithMachineNotReporting
        exp_alerts:
          - exp_labels: {"severity": "warning", "group": "web", "machine": "id-g1", "host": "g1"}
            exp_annotations: {"summary": "locksmithd on g1 is not reporting", "description": "The machine or its daemon is down, or cannot reach the cluster. Remove a retired machine with locksmithctl forget."}
      - eval_time: 16m
        alertname: LocksmithMachineUnhealthy
        exp_alerts:
          - exp_labels: {"severity": "warning", "group": "web", "machine": "id-g2", "host": "g2"}
            exp_annotations: {"summary": "g2 fails its health checks", "description": "Run locksmithctl --group web machines for details."}
      - eval_time: 14m
        alertname: LocksmithGroupFrozen
        exp_alerts: []
      - eval_time: 16m
        alertname: LocksmithGroupFrozen
        exp_alerts:
          - exp_labels: {"severity": "warning", "group": "web"}
            exp_annotations: {"summary": "Group web grants no reboot slots, because a machine has regressed or too many are unhealthy", "description": "Run locksmithctl --group web status to see which."}
  - name: an invalid policy
    interval: 1m
    input_series:
      - {series: 'locksmith_group_policy_invalid{instance="a",group="web"}', values: "1x6 0"}
      - {series: 'locksmith_group_policy_invalid{instance="b",group="web"}', values: "1x6 0"}
    alert_rule_test:
      - eval_time: 6m
        alertname: LocksmithPolicyInvalid
        exp_alerts:
          - exp_labels: {"severity": "warning", "group": "web"}
            exp_annotations: {"summary": "Group web grants no reboot slots, because its policy cannot be read", "description": "Run locksmithctl --group web group show for the error, and group edit to replace the policy."}
      - eval_time: 7m
        alertname: LocksmithPolicyInvalid
        exp_alerts: []
  - name: one daemon is cut off, then all, then none is scraped
    interval: 1m
    input_series:
      - {series: 'locksmith_group_up{instance="a",group="web"}', values: "0x20 stale"}
      - {series: 'locksmith_group_up{instance="b",group="web"}', values: "1x10 0x9 stale"}
    alert_rule_test:
      - eval_time: 10m
        alertname: LocksmithGroupUnreadable
        exp_alerts: []
      - eval_time: 17m
        alertname: LocksmithGroupUnreadable
        exp_alerts:
          - exp_labels: {"severity": "warning", "group": "web"}
            exp_annotations: {"summary": "Nothing can read group web from the cluster", "description": "No machine reboots, and the group's other alerts cannot fire. Check the cluster, and the endpoints and rights of locksmithd."}
      - eval_time: 20m
        alertname: LocksmithMetricsMissing
        exp_alerts: []
      - eval_time: 37m
        alertname: LocksmithMetricsMissing
        exp_alerts:
          - exp_labels: {"severity": "warning"}
            exp_annotations: {"summary": "Nothing reports the state of reboot groups", "description": "Set LOCKSMITHD_METRICS and scrape the daemons, or scrape locksmith-fleetlock. The other alerts of locksmith cannot fire."}
  - name: a cluster without groups is no alert
    interval: 1m
    input_series:
      - {series: 'locksmith_up{instance="fleetlock"}', values: "1x20"}
    alert_rule_test:
      - eval_time: 20m
        alertname: LocksmithMetricsMissing
        exp_alerts: []
  - name: a bad update, a service that cannot spare a machine, and a restore
    interval: 1m
    input_series:
      - {series: 'locksmith_machine_regressed{instance="a",group="web",machine="id-g1",host="g1"}', values: "1x70"}
      - {series: 'locksmith_machine_regressed{instance="a",group="web",machine="id-g2",host="g2"}', values: "0x70"}
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g2",host="g2",cause="service"}', values: "1x70"}
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g3",host="g3",cause="restore"}', values: "1x70"}
      - {series: 'locksmith_machine_blocked{instance="a",group="web",machine="id-g4",host="g4",cause="restore"}', values: "1x70"}
      - {series: 'locksmith_machine_needs_operator{instance="a",group="web",machine="id-g4",host="g4"}', values: "1x70"}
    alert_rule_test:
      - eval_time: 0m
        alertname: LocksmithMachineRegressed
        exp_alerts: []
      - eval_time: 0m
        alertname: LocksmithStoppedAfterRestore
        exp_alerts: []
      - eval_time: 2m
        alertname: LocksmithMachineRegressed
        exp_alerts:
          - exp_labels: {"severity": "critical", "group": "web", "machine": "id-g1", "host": "g1"}
            exp_annotations: {"summary": "Something that worked on g1 before its last reboot or action is missing or fails", "description": "The update may be bad. Run locksmithctl --group web status for the cause and the commands that lead on."}
      - eval_time: 2m
        alertname: LocksmithStoppedAfterRestore
        exp_alerts:
          - exp_labels: {"severity": "warning", "group": "web"}
            exp_annotations: {"summary": "Group web has stopped rebooting, because the cluster was restored", "description": "Pauses and slots may be lost. Check them, then run locksmithctl --group web resume."}
      - eval_time: 2m
        alertname: LocksmithMachineNeedsOperator
        exp_alerts: []
      - eval_time: 59m
        alertname: LocksmithBlockedByService
        exp_alerts: []
      - eval_time: 61m
        alertname: LocksmithBlockedByService
        exp_alerts:
          - exp_labels: {"severity": "warning", "group": "web", "machine": "id-g2", "host": "g2"}
            exp_annotations: {"summary": "g2 cannot be drained, because a service would fall below its minimum", "description": "Run locksmithctl --group web machines to see the service, and repair its other instances."}
