#!/bin/bash
# debian.sh BUILD_DIR [in-memory]: the Debian packages on a machine that has nothing else. They are installed in a minimal tree, the member
# is started as its unit says, used, upgraded with changed settings, and removed.
set -euo pipefail
[ "$(id -u)" = 0 ] || exec sudo -- "${BASH_SOURCE[0]}" "$@"
# In a mount namespace of its own, so that the scratch file system goes with the test however it ends.
[ -n "${CONCLAVE_OWN_MOUNTS:-}" ] || CONCLAVE_OWN_MOUNTS=1 exec unshare --mount -- "${BASH_SOURCE[0]}" "$@"
tree=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
readonly build=$1 tree
scratch=$(mktemp -d)
readonly scratch root=$scratch/root
member=
cleanup() {
  if [ -n "$member" ]; then kill -KILL "$member" 2>/dev/null || true; fi
  if mountpoint -q "$scratch"; then umount --lazy "$scratch"; fi
  rm -rf --one-file-system "$scratch"
}
trap cleanup EXIT
# Where tests keep their files in memory (cmake/tests.cmake), the tree needs devices too, which /dev/shm forbids.
[ "${2:-}" != in-memory ] || mount -t tmpfs -o mode=700 none "$scratch"

fail() { printf '%s\n' "$*" >&2; exit 1; }
quietly() { "$@" >"$scratch/log" 2>&1 || { tail -n 40 "$scratch/log" >&2; fail "failed: $*"; }; }
inside() { chroot "$root" env PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive "$@"; }
apt() { quietly inside apt-get -y -qq --no-install-recommends -o Dpkg::Options::=--force-confold "$@"; }

echo "the packages"
(cd "$build" && quietly cpack -B "$scratch/packages")

quietly lintian --fail-on error "$scratch"/packages/*.deb
for file in "$scratch"/packages/*.deb; do dpkg-deb -x "$file" "$scratch/contents"; done
for file in reference/cpp/classconclave_1_1Client.html reference/c/kv_8h.html examples/c/first.c examples/recipes/mutex.cpp; do
  [ -s "$scratch/contents/usr/share/doc/libconclave-dev/$file" ] || fail "libconclave-dev lacks $file"
done
for hook in $(grep -h -o '/usr/libexec/[^ ]*' "$scratch"/contents/usr/lib/systemd/system/*.service | sort -u); do
  [ -x "$scratch/contents$hook" ] || fail "a unit runs $hook, which no package has"
done
for script in usr/share/conclave/actions/{apt-upgrade,restart} usr/libexec/conclave-locksmith/after-action etc/needrestart/restart.d/locksmithd.service; do
  [ -x "$scratch/contents/$script" ] || fail "conclave-locksmith lacks $script"
done
shared=$(find "$scratch/contents" -name libconclave.so)
[ -e "$shared" ] || fail "no package has libconclave.so"
for program in "$scratch"/contents/usr/bin/* "$shared"; do
  for library in $(readelf -d "$program" | sed -n 's/.*NEEDED.*\[\(lib[^.]*\)\..*/\1/p' | sed 's/^libabsl_.*/libabsl/'); do
    grep -q -e "[( ]${library}[,)]" "$tree/deploy/debian/copyright" || fail "${program##*/} links $library, which deploy/debian/copyright does not list"
  done
done

echo "a machine with nothing but apt"
# The tree is thrown away, and its flushes would hold up the tests beside this one.
quietly "$tree/tests/project/dev/bare_debian.sh" "$root" --dpkgopt=force-unsafe-io
cp -r "$scratch/packages" "$root/packages"
quietly inside apt-get update

# package NAME: its file, as seen from inside.
package() { find "$root/packages" -maxdepth 1 -name "$1_*.deb" -printf '/packages/%f\n'; }

# In a network of its own, so that the usual ports are free.
start() {
  local command
  command=$(sed -n 's/^ExecStart=//p' "$root/usr/lib/systemd/system/conclaved.service")
  mkdir -p "$root/var/lib/conclave"
  # shellcheck disable=SC2086  # the command's words
  unshare --net --fork --kill-child sh -c 'ip link set lo up && exec "$@"' sh chroot "$root" $command >"$scratch/member.log" 2>&1 &
  member=$!
  local tries=0
  until grep -q '^conclaved ready' "$scratch/member.log"; do
    kill -0 "$member" 2>/dev/null || { cat "$scratch/member.log" >&2; fail "conclaved ended"; }
    [ $((tries += 1)) -lt 600 ] || { cat "$scratch/member.log" >&2; fail "conclaved is not ready after a minute"; }
    sleep 0.1
  done
}
conclaved_pid() { pgrep -P "$member" | head -n 1; }
stop() {
  kill -TERM "$(conclaved_pid)"
  wait "$member" || fail "conclaved did not stop in order: $(tail -n 3 "$scratch/member.log")"
  member=
}
ctl() { nsenter --net --target "$(conclaved_pid)" chroot "$root" conclavectl "$@"; }

echo "installed and used"
apt install "$(package conclave-server)" "$(package conclave-client)"
start
ctl put greeting hello >/dev/null
[ "$(ctl get greeting --print-value-only)" = hello ] || fail "what was put does not come back"
stop

echo "an upgrade keeps data and settings"
echo '# changed here' >>"$root/etc/conclave/conclaved.toml"
mkdir "$scratch/next"
dpkg-deb -R "$root$(package conclave-server)" "$scratch/next/server"
sed -i 's/^Version: .*/&+next/' "$scratch/next/server/DEBIAN/control"
echo '# new in this version' >>"$scratch/next/server/etc/conclave/conclaved.toml"
quietly dpkg-deb -b "$scratch/next/server" "$root/packages/next.deb"
apt install /packages/next.deb
tail -n 1 "$root/etc/conclave/conclaved.toml" | grep -q '^# changed here$' || fail "the upgrade replaced changed settings"
start
[ "$(ctl get greeting --print-value-only)" = hello ] || fail "the data is gone after an upgrade"

echo "the program of docs/use/cpp.md builds with the packages and finds the member"
apt install "$(package libconclave0)" "$(package libconclave-dev)"
mkdir "$root/first"
block() { awk -v fence="\`\`\`$1" '$0 == fence { inside = !found++; next } /^```/ { inside = 0 } inside' "$tree/docs/use/cpp.md"; }
block cpp >"$root/first/first.cpp"
block cmake >"$root/first/CMakeLists.txt"
# The archive needs a newer compiler than the tree has, so the builder's takes its headers and libraries from there.
apt install libc6-dev
quietly cmake -G Ninja -S "$root/first" -B "$root/first/build" -DCMAKE_SYSROOT="$root" -DCMAKE_EXE_LINKER_FLAGS=-static-libstdc++ \
  -DCMAKE_FIND_ROOT_PATH_MODE_{PACKAGE,LIBRARY,INCLUDE}=ONLY -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER
quietly cmake --build "$root/first/build"
said=$(nsenter --net --target "$(conclaved_pid)" chroot "$root" /first/build/first)
[[ $said == "hello at revision "* ]] || fail "the program says: $said"

echo "the C library works with the tree's own libstdc++"
unresolved=$(inside ldd -r "${shared#"$scratch/contents"}" 2>&1 | grep -E 'not found|undefined' || true)
[ -z "$unresolved" ] || fail "$unresolved"
stop

echo "the others install beside it"
apt install "$(package conclave-scheduler)" "$(package conclave-discovery)" "$(package conclave-locksmith)"
inside getent passwd conclave-agent >/dev/null || fail "the scheduler's user is missing"
for program in conclave-scheduler conclave-discovery locksmithd locksmithctl locksmith-fleetlock; do
  quietly inside "$program" --version
done

echo "removed: the data stays"
apt purge conclave-server conclave-scheduler conclave-discovery conclave-locksmith conclave-client
[ -d "$root/var/lib/conclave/data" ] || fail "a removal took the data away"
[ ! -e "$root/usr/bin/conclaved" ] || fail "conclaved is still there"
[ ! -e "$root/etc/conclave/conclaved.toml" ] || fail "a purge left the settings"
