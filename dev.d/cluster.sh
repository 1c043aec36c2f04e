# ./dev up and ./dev down: three members on this machine.

readonly CLUSTER=build/cluster
readonly MEMBERS=(n1 n2 n3)
readonly CLIENT_PORTS=(7400 7410 7420)
readonly PEER_PORTS=(7401 7411 7421)
readonly HTTP_PORTS=(7402 7412 7422)
readonly HEALTH_SECONDS=30 STOP_SECONDS=20

member_list() {
  local i list=
  for i in "${!MEMBERS[@]}"; do list+="${list:+,}${MEMBERS[i]}=127.0.0.1:${PEER_PORTS[i]}"; done
  printf '%s' "$list"
}

endpoints() {
  local port list=
  for port in "${CLIENT_PORTS[@]}"; do list+="${list:+,}127.0.0.1:$port"; done
  printf '%s' "$list"
}

# running NAME: prints the pid if the member that the pid file names is alive and is a conclaved.
running() {
  local pid
  pid=$(cat "$CLUSTER/$1.pid" 2>/dev/null) || return 1
  # What has ended and was not collected yet has no program any more; one that was rebuilt since says "(deleted)".
  [[ -n "$pid" && "$(readlink "/proc/$pid/exe" 2>/dev/null)" == */conclaved* ]] && printf '%s' "$pid"
}

start_member() {
  local i=$1
  local name=${MEMBERS[i]}
  running "$name" >/dev/null && return 0
  setsid build/bin/conclaved --name "$name" --data-dir "$CLUSTER/$name" \
    --listen-client "127.0.0.1:${CLIENT_PORTS[i]}" --listen-peer "127.0.0.1:${PEER_PORTS[i]}" \
    --listen-http "127.0.0.1:${HTTP_PORTS[i]}" \
    --members "$(member_list)" --cluster-token dev >>"$CLUSTER/$name.log" 2>&1 </dev/null &
  printf '%s\n' "$!" >"$CLUSTER/$name.pid"
  local tries=0
  until running "$name" >/dev/null || ! kill -0 "$!" 2>/dev/null || [ $((tries += 1)) -gt 100 ]; do sleep 0.01; done
}

# A member is healthy when it answers a linearizable read: it then has a leader and the leader a majority.
healthy() {
  timeout 3 build/bin/conclavectl --endpoints "127.0.0.1:$1" --timeout 1s get health >/dev/null 2>&1
}

wait_until_healthy() {
  local i deadline=$((SECONDS + HEALTH_SECONDS))
  for i in "${!MEMBERS[@]}"; do
    until healthy "${CLIENT_PORTS[i]}"; do
      running "${MEMBERS[i]}" >/dev/null || { tail -n 5 "$CLUSTER/${MEMBERS[i]}.log" >&2; die "${MEMBERS[i]} ended; its log is $CLUSTER/${MEMBERS[i]}.log"; }
      [ $SECONDS -lt $deadline ] || die "${MEMBERS[i]} is not healthy after $HEALTH_SECONDS s; its log is $CLUSTER/${MEMBERS[i]}.log"
      sleep 0.1
    done
  done
}

verb_up() {
  build_quietly conclaved conclavectl
  mkdir -p "$CLUSTER"
  say "starting ${#MEMBERS[@]} members"
  local i
  for i in "${!MEMBERS[@]}"; do start_member "$i"; done
  wait_until_healthy
  say "three members are healthy:"
  for i in "${!MEMBERS[@]}"; do
    say "  ${MEMBERS[i]}  127.0.0.1:${CLIENT_PORTS[i]}  pid $(running "${MEMBERS[i]}")  log $CLUSTER/${MEMBERS[i]}.log"
  done
  say
  say "the dashboard: http://127.0.0.1:${HTTP_PORTS[0]}/ui"
  say
  say "first commands:"
  say "  export CONCLAVE_ENDPOINTS=$(endpoints)"
  say "  build/bin/conclavectl status"
  say "  build/bin/conclavectl put greeting hello"
  say "  build/bin/conclavectl get greeting"
  say "  ./dev down          # stops them; the data stays in $CLUSTER"
}

verb_down() {
  local name pid deadline=$((SECONDS + STOP_SECONDS)) pids=()
  for name in "${MEMBERS[@]}"; do
    if pid=$(running "$name"); then kill -TERM "$pid" && pids+=("$pid"); fi
  done
  for pid in "${pids[@]}"; do
    while kill -0 "$pid" 2>/dev/null && [ $SECONDS -lt $deadline ]; do sleep 0.1; done
    if kill -0 "$pid" 2>/dev/null; then say "pid $pid did not stop in $STOP_SECONDS s; killing it"; kill -KILL "$pid"; fi
  done
  for name in "${MEMBERS[@]}"; do rm -f "$CLUSTER/$name.pid"; done
  say "stopped ${#pids[@]} members; the data is kept in $CLUSTER"
}
