#!/bin/bash
# first_build.sh up|test|both: how long a newcomer waits, with the parts: a clone of the last commit in a minimal Debian tree (needs root, mmdebstrap and micromamba).
#   up    until three members are healthy
#   test  until the quick suite has run
#   both  one after the other, as in the README
# Anything else that the machine does meanwhile counts, too. docs/internals/testing.md has the figures.
set -euo pipefail
tree=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
readonly tree what=${1:-}
case $what in
  up | test | both) [ "$(id -u)" = 0 ] || exec sudo -- env "DEBIAN_RELEASE=${DEBIAN_RELEASE:-}" "${BASH_SOURCE[0]}" "$@" ;;
  *) sed -n '2,6s/^# *//p' "${BASH_SOURCE[0]}" >&2; exit 2 ;;
esac
verbs=("$what")
[ "$what" != both ] || verbs=(up test)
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

"$tree/tests/project/dev/bare_debian.sh" "$root" --quiet --include=git,mount
# Debian has no compiler that is new enough, so ./dev installs one with this.
cp "$(command -v micromamba)" "$root/usr/bin"
git clone --quiet "file://$tree" "$root/conclave"

# Not chroot, in which tests could make no namespaces of their own. Mounts and processes end with the command.
# shellcheck disable=SC2016  # the inner shell expands them
readonly ENTER='mount --bind "$0" "$0" && cd "$0" && mount -t proc proc proc && mount --rbind /dev dev && mount --rbind /sys sys &&
  pivot_root . mnt && umount -l /mnt && "$@"'
unshare --mount --pid --fork --kill-child bash -c "$ENTER; exit" "$root" \
  env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt \
  bash -ec 'for verb; do SECONDS=0; /conclave/dev "$verb"; echo "./dev $verb took $SECONDS s"; done' - "${verbs[@]}" 2>&1 |
  parts packages='^installing' preparing='^(preparing|Preset)' compiling='^(step|\[)' starting='^starting [0-9]' testing='^== '
