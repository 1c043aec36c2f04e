# Alerts for locksmith. Scrape every `locksmithd --metrics`, or locksmith-fleetlock, or both.
# Load this file only where locksmith is deployed: LocksmithMetricsMissing fires if nothing exports the metrics.
# Several daemons report the same machine, so every rule aggregates away the labels of the target.
# `promtool test rules locksmith.rules_test.yml` shows each alert in action.
groups:
  - name: locksmith
    rules:
      # A holder that is overdue or needs an operator always has a cause, so this covers both.
      # An operator's own slot has the cause `overdue` once it has outlasted the deadline.
      - alert: LocksmithRolloutStopped
        expr: max by (group, machine, host, cause) (locksmith_machine_blocked{cause!~"operator|trial"}) and on (group, machine) locksmith_machine_holds_slot == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.host }} holds a reboot slot of group {{ $labels.group }} and cannot go on:
            {{ if eq $labels.cause "cluster" }}a conclave member is down or has not caught up
            {{- else if eq $labels.cause "health" }}it fails its health checks
            {{- else if eq $labels.cause "away" }}it has not come back
            {{- else }}{{ $labels.cause }}{{ end }}
          description: "The machine keeps its slot so that the next one does not fail too. Run locksmithctl --group {{ $labels.group }} machines for details."

      - alert: LocksmithMachineNeedsOperator
        expr: max by (group, machine, host, cause) (locksmith_machine_blocked{cause!="restore"}) and on (group, machine) locksmith_machine_needs_operator == 1 unless on (group, machine) locksmith_machine_holds_slot == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.host }} cannot go on without an operator: {{ $labels.cause }}"
          description: "Run locksmithctl --group {{ $labels.group }} machines for details."

      - alert: LocksmithMachineRegressed
        expr: max by (group, machine, host) (locksmith_machine_regressed) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Something that worked on {{ $labels.host }} before its last reboot or action is missing or fails"
          description: "The update may be bad. Run locksmithctl --group {{ $labels.group }} status for the cause and the commands that lead on."

      # A shorter wait is normal while another machine of the service reboots.
      - alert: LocksmithBlockedByService
        expr: max by (group, machine, host) (locksmith_machine_blocked{cause="service"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.host }} cannot be drained, because a service would fall below its minimum"
          description: "Run locksmithctl --group {{ $labels.group }} machines to see the service, and repair its other instances."

      # A restore stops every machine, so this fires once for the group.
      - alert: LocksmithStoppedAfterRestore
        expr: max by (group) (locksmith_machine_blocked{cause="restore"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} has stopped rebooting, because the cluster was restored"
          description: "Pauses and slots may be lost. Check them, then run locksmithctl --group {{ $labels.group }} resume."

      # Eight days leave room for a weekly window.
      - alert: LocksmithRebootPending
        expr: max by (group, machine, host, cause) (locksmith_machine_blocked) and on (group, machine) time() - locksmith_machine_reboot_needed_since_timestamp_seconds > 8 * 86400 unless on (group, machine) locksmith_machine_needs_operator == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.host }} has needed a reboot for more than eight days: {{ $labels.cause }}"
          description: "Its updates are not in force. Run locksmithctl --group {{ $labels.group }} machines for details."

      - alert: LocksmithMachineNotReporting
        expr: max by (group, machine, host) (locksmith_machine_reporting) == 0 unless on (group, machine) locksmith_machine_holds_slot == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "locksmithd on {{ $labels.host }} is not reporting"
          description: "The machine or its daemon is down, or cannot reach the cluster. Remove a retired machine with locksmithctl forget."

      - alert: LocksmithMachineUnhealthy
        expr: max by (group, machine, host) (locksmith_machine_healthy) == 0 unless on (group, machine) locksmith_machine_holds_slot == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.host }} fails its health checks"
          description: "Run locksmithctl --group {{ $labels.group }} machines for details."

      - alert: LocksmithGroupFrozen
        expr: max by (group) (locksmith_group_frozen) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} grants no reboot slots, because a machine has regressed or too many are unhealthy"
          description: "Run locksmithctl --group {{ $labels.group }} status to see which."

      - alert: LocksmithPolicyInvalid
        expr: max by (group) (locksmith_group_policy_invalid) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} grants no reboot slots, because its policy cannot be read"
          description: "Run locksmithctl --group {{ $labels.group }} group show for the error, and group edit to replace the policy."

      # A single daemon that is cut off raises LocksmithMachineNotReporting through its neighbours.
      - alert: LocksmithGroupUnreadable
        expr: max by (group) (locksmith_group_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nothing can read group {{ $labels.group }} from the cluster"
          description: "No machine reboots, and the group's other alerts cannot fire. Check the cluster, and the endpoints and rights of locksmithd."

      - alert: LocksmithMetricsMissing
        expr: absent(locksmith_group_up) unless on () locksmith_up == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Nothing reports the state of reboot groups"
          description: "Set LOCKSMITHD_METRICS and scrape the daemons, or scrape locksmith-fleetlock. The other alerts of locksmith cannot fire."
