#!/bin/bash
# reload-hook.sh UNIT: ExecReload of conclaved.service, as root. Renews the member's credentials, sends SIGHUP, and fails unless the
# member has loaded them. systemd sets MAINPID.
set -euo pipefail
shopt -s nullglob
readonly unit=${1:?usage: reload-hook UNIT}
readonly RELOAD_SECONDS=60

fail() { printf '%s\n' "$*" >&2; exit 1; }
member_status() { systemctl show --value --property=StatusText "$unit"; }

declare -A source_of=()  # the file from which a start would load each credential
declare -A inline=()     # credentials whose value is in the unit

# add_source ID FILE
add_source() {
  local other=${source_of[$1]:-$2}
  cmp -s "$2" "$other" || fail "$2 and $other differ, but both are the credential $1; remove one of them"
  source_of[$1]=$2
}

# systemctl show cannot print these settings, so they are read from the unit and its drop-ins.
find_sources() {
  local text line loads=() load id path file
  text=$(systemctl cat "$unit")
  while read -r line; do
    if [[ $line =~ ^LoadCredential\ *=\ *$ ]]; then
      loads=()
    elif [[ $line =~ ^LoadCredential\ *=\ *([^:%]+:/[^%\\]*)$ ]]; then
      loads+=("${BASH_REMATCH[1]}")
    elif [[ $line =~ ^SetCredential[A-Za-z]*\ *=\ *([^:]+):(.*) ]]; then
      [ "${BASH_REMATCH[2]}" = none ] || inline[${BASH_REMATCH[1]}]=1
    elif [[ $line =~ ^(Load|Import)Credential ]]; then
      fail "cannot read $line again; restart the member instead"
    fi
  done <<<"$text"
  for load in "${loads[@]}"; do
    id=${load%%:*} path=${load#*:}
    if [ -d "$path" ]; then
      while IFS= read -r -d '' file; do add_source "${id}_${file//\//_}" "$path/$file"; done < <(find "$path/" -type f -printf '%P\0')
    elif [ -f "$path" ]; then
      add_source "$id" "$path"
    fi
  done
}

# Prints the credentials whose file is new, has changed or is gone. It compares with the copies that the member sees.
outdated_credentials() {
  local id copy copies=/proc/$MAINPID/root$CREDENTIALS_DIRECTORY
  for id in "${!source_of[@]}"; do
    cmp -s "${source_of[$id]}" "$copies/$id" || printf '%s\n' "$id"
  done
  for copy in "$copies"/tls_*; do
    id=${copy##*/}
    [[ -n ${source_of[$id]:-}${inline[$id]:-} ]] || cmp -s "$copy" <(printf none) || printf '%s\n' "$id"
  done
}

# systemd copies credentials only at a start, to a read-only mount. The unit runs this in a mount namespace of its own (unshare),
# so the directory stays read-only for the member.
replace_credentials() {
  local id owner
  owner=$(sed -n 's/^Uid:\t\([0-9]*\).*/\1/p' "/proc/$MAINPID/status")
  if mountpoint -q "$CREDENTIALS_DIRECTORY"; then mount -o remount,bind,rw "$CREDENTIALS_DIRECTORY" || return; fi
  # All files are written before any is renamed, so that the member hardly ever sees a certificate without its key.
  for id in "$@"; do
    [ -z "${source_of[$id]:-}" ] || install -m 400 -o "$owner" "${source_of[$id]}" "$CREDENTIALS_DIRECTORY/.$id.new" || return
  done
  for id in "$@"; do
    if [ -n "${source_of[$id]:-}" ]; then mv "$CREDENTIALS_DIRECTORY"/{".$id.new","$id"}; else rm "$CREDENTIALS_DIRECTORY/$id"; fi || return
  done
  [ -z "$(outdated_credentials)" ]
}

# await_outcome STATUS: the member reports it in its status (server/app/src/reloader.hpp).
await_outcome() {
  local status=$1 deadline=$((SECONDS + RELOAD_SECONDS))
  while [ "$status" = "$1" ]; do
    [ $SECONDS -lt $deadline ] || fail "the member did not report a reload within $RELOAD_SECONDS s"
    sleep 0.3
    status=$(member_status)
  done
  [[ $status =~ ^running\;\ reload\ [0-9]+\ succeeded ]] || fail "${status#running; }"
}

reload() {
  local status outdated=()
  status=$(member_status)
  # A rotated audit log must be reopened even if the rest fails.
  trap 'kill -HUP "$MAINPID"' EXIT
  [[ $status == running* ]] || fail "the member cannot reload yet ($status); restart it instead"
  # systemd 257 does not give this variable to ExecReload, so it is taken from the member.
  CREDENTIALS_DIRECTORY=$(sed -zn 's/^CREDENTIALS_DIRECTORY=//p' "/proc/$MAINPID/environ" | tr -d '\0')
  find_sources
  if [ -n "$CREDENTIALS_DIRECTORY" ]; then
    mapfile -t outdated < <(outdated_credentials)
  elif [ ${#source_of[@]} != 0 ]; then
    fail "the member was started without credentials; restart it instead"
  fi
  [ ${#outdated[@]} = 0 ] || replace_credentials "${outdated[@]}" || fail "cannot replace ${outdated[*]}; restart the member instead"
  trap - EXIT
  kill -HUP "$MAINPID"
  await_outcome "$status"
}

reload
