#!/bin/sh
# Holds the lock "report", and writes under its guard. Needs curl and jq.
#     lock.sh 127.0.0.1:7402
set -eu
member=$1
call() { path=$1; shift; curl --silent --show-error --fail --retry 30 --retry-delay 1 --retry-connrefused --data "$@" "$member$path"; }

lease=$(call /v3/lease/grant '{"TTL":10}' | jq -er .ID)
while kill -0 $$ && call /v3/lease/keepalive "{\"ID\":\"$lease\"}" && sleep 2; do :; done >/dev/null 2>&1 &
trap 'kill $! || true; call /v3/lease/revoke "{\"ID\":\"$lease\"}" >/dev/null' EXIT  # which releases the lock

guard=$(call /recipes/v1/lock/acquire "{\"name\":\"report\",\"lease\":\"$lease\",\"request_id\":\"1\"}" | jq -er .guard)
call /v3/kv/put "{\"key\":\"$(printf author | base64)\",\"value\":\"$(printf shell | base64)\"}" --header "Conclave-Guard: $guard" >/dev/null
echo "wrote under $guard"
