#!/bin/bash
# crash-hook.sh started|stopped UNIT: ExecStartPost and ExecStopPost of a unit, as root. systemd does not count a unit as failed while it
# restarts it, so a transient unit fails in its place until it has run for a minute. systemd sets the variables.
set -euo pipefail
readonly action=${1:-} unit=${2:-}
readonly marker=${unit%.service}-crashed.service STABLE_SECONDS=60

property() { systemctl show --value --property="$1" "$unit"; }

stopped() {
  [ "$SERVICE_RESULT" != success ] || return 0
  # A unit that is not restarted fails itself.
  [[ " $(property RestartPreventExitStatus) " != *" ${EXIT_STATUS:-none} "* ]] || return 0
  ! systemctl --quiet is-failed "$marker" || return 0
  systemd-run --quiet --no-block --unit="$marker" \
    --description="$unit has failed, and has not run for $STABLE_SECONDS s since; see journalctl -u $unit" /bin/false
}

started() {
  systemctl --quiet is-failed "$marker" || return 0
  systemd-run --quiet --no-block --collect --description="Check whether $unit still runs" --on-active="$STABLE_SECONDS" \
    --timer-property=AccuracySec=1s "$0" stable "$unit" "$INVOCATION_ID"
}

# stable INVOCATION_ID
stable() {
  if systemctl --quiet is-active "$unit" && [ "$(property InvocationID)" = "$1" ]; then systemctl reset-failed "$marker"; fi
}

case $action in
  started | stopped | stable) "$action" "${@:3}" ;;
  *) echo "usage: crash-hook started|stopped UNIT" >&2; exit 2 ;;
esac
