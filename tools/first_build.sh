#!/bin/bash
# first_build.sh up|test: how long a newcomer waits, with the parts, from a fresh clone of the last commit and nothing in any cache.
#   up    until three members are healthy, on a Debian machine that has nothing but apt (a minimal tree; needs root and mmdebstrap)
#   test  until all tests have run, on this machine
# Anything else that the machine does meanwhile counts, too. docs/testing.md has the figures.
set -euo pipefail
tree=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
readonly tree what=${1:-}
case $what in
  up) [ "$(id -u)" = 0 ] || exec sudo -- "${BASH_SOURCE[0]}" "$@" ;;
  test) ;;
  *) sed -n '2,5s/^# *//p' "${BASH_SOURCE[0]}" >&2; exit 2 ;;
esac
scratch=$(mktemp -d /var/tmp/conclave-first-XXXXXX)
readonly scratch root=$scratch/machine
trap 'rm -rf --one-file-system "$scratch"' EXIT

# parts NAME=REGEX...: passes on what a command says, then prints how long each part took. A part begins with the first line that its regex
# matches, the first one at once.
parts() {
  local line part name=${1%%=*} since=$SECONDS start=$SECONDS table=
  while IFS= read -r line; do
    printf '%s\n' "$line"
    for part in "$@"; do
      [[ $line =~ ${part#*=} && $table != *"${part%%=*} "* && $name != "${part%%=*}" ]] || continue
      table+=$(printf '%-12s %5d s' "$name" $((SECONDS - since)))$'\n'
      name=${part%%=*} since=$SECONDS
    done
  done
  printf '\n%s%-12s %5d s\n%-12s %5d s\n' "$table" "$name" $((SECONDS - since)) together $((SECONDS - start))
}

clone() { git clone --quiet "file://$tree" "$1"; }

if [ "$what" = up ]; then
  sources=(/etc/apt/sources.list.d/debian.sources)
  [ -f "${sources[0]}" ] || sources=(/etc/apt/sources.list)
  mmdebstrap --quiet --variant=apt "$(. /etc/os-release && printf '%s' "$VERSION_CODENAME")" "$root" "${sources[@]}"
  cp /etc/resolv.conf /etc/hosts "$root/etc/"
  # How this machine reaches its package archive holds inside, too.
  grep -lsE '^Acquire' /etc/apt/apt.conf.d/* | xargs -r cp -t "$root/etc/apt/apt.conf.d/"
  clone "$root/conclave"
  # Its members end with the command.
  unshare --mount --pid --fork --kill-child --mount-proc="$root/proc" \
    chroot "$root" env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root /conclave/dev up 2>&1 |
    parts packages='^installing' preparing='^preparing' compiling='^step' starting='^starting'
else
  clone "$scratch/conclave"
  XDG_CACHE_HOME=$scratch/cache CCACHE_DIR=$scratch/cache/ccache "$scratch/conclave/dev" test 2>&1 |
    parts packages='^installing' compiling='^\[' testing='^Test project'
fi
