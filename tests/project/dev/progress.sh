#!/bin/bash
# progress.sh TREE: what people see while ./dev builds, shown with steps that only sleep.
set -euo pipefail
scratch=$(mktemp -d)
readonly scratch
trap 'rm -rf "$scratch"' EXIT

fail() { printf '%s\n' "$*" "--- it said" "$(cat -v "$scratch/said")" >&2; exit 1; }

ln -s "$1/dev" "$1/dev.d" "$1/deploy" "$scratch"
mkdir -p "$scratch/build/bin"
cat >"$scratch/build/build.ninja" <<'NINJA'
rule look
  command = true
  description = Re-checking globbed directories...
  restat = 1
rule configure
  command = true
  description = Re-running CMake...
  generator = 1
build always: phony
build files: look always
build build.ninja: configure files
rule make
  command = sleep 0.1 && touch $out
  description = Building CXX object $out
rule link
  command = printf '#!/bin/sh\necho "it runs"\n' >$out && chmod +x $out
  description = Linking CXX executable $out
build CMakeFiles/conclave_raft.dir/one.o: make
build server/CMakeFiles/conclave_gateway.dir/two.o: make
build bin/conclave-sim: link CMakeFiles/conclave_raft.dir/one.o server/CMakeFiles/conclave_gateway.dir/two.o
build conclave-sim: phony bin/conclave-sim
NINJA

touch -d yesterday "$scratch/build/files"

# At a terminal each step takes the place of the one before.
script -qec "$scratch/dev sim" /dev/null >"$scratch/said" </dev/null
grep -q $'\r\033\\[Kstep 3 of 3: bin/conclave-sim\r\033\\[Kit runs' "$scratch/said" || fail "no progress at a terminal"
for target in conclave_raft conclave_gateway; do
  grep -qE "step [12] of 3: $target"$'\r' "$scratch/said" || fail "it is not said that $target is built"
done

"$scratch/dev" sim >"$scratch/said" 2>&1
[ "$(cat "$scratch/said")" = "it runs" ] || fail "it speaks though nothing is to do"

rm "$scratch/build/bin/conclave-sim"
"$scratch/dev" sim 2>"$scratch/said" >/dev/null
grep -qx 'step 1 of 1: bin/conclave-sim' "$scratch/said" || fail "no progress in a pipe"

rm "$scratch/build/bin/conclave-sim"
sed -i 's/command = printf.*/command = echo "the reason" \&\& false/' "$scratch/build/build.ninja"
if "$scratch/dev" sim >"$scratch/said" 2>&1; then fail "a failed build is no failure"; fi
grep -q 'the reason' "$scratch/said" || fail "it is not said why the build failed"
