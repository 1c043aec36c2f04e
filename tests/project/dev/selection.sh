#!/bin/bash
# selection.sh TREE: what each form of ./dev test installs, builds and runs, and that a failure in any group of tests ends ./dev.
set -euo pipefail
# shellcheck source=/dev/null
. "$1/tests/project/dev/fakes.sh"
cp -r "$1/.ci" .

printf '%s\n' '[packages]' 'small: unit' 'server: slow' 'packer: release' '[targets]' 'archive: release' 'daemon: smoke' '  sl*' >tests/needs.txt
printf '%s\n' '[targets]' 'unit_test: unit' 'checker: idle' >build/needs.txt
fake ninja 'echo "$*" | sed "s/.*-C [^ ]*//; s/build.ninja//" >>built'

# expect INSTALLED BUILT RAN: sorted lists, without the packages of the build.
expect() {
  local seen
  seen="$(sed '/cmake/d' installed | xargs) / $(xargs -n 1 <built | sort -u | xargs) / $(sort ran | xargs)"
  [ "$seen" = "$1 / $2 / $3" ] || fail "expected $1 / $2 / $3, but saw $seen"
  rm installed built ran
}

dev_test || fail "it fails though builds and tests pass"
[ "$(head -n 1 ran)" = smoke ] || fail "the smoke tests do not come first"
grep -qx 'installing with apt: small' said || fail "it does not say what it installs"
[[ $(tail -n 2 said) == $'2 passed, 0 failed, 0 skipped\n./dev test --all adds 3 '* ]] || fail "it does not end with the count and --all"
expect small 'daemon unit_test' 'smoke unit'

dev_test --all || fail "--all fails"
[ "$(grep -v idle ran | tail -n 1)" = alone ] || fail "the test that runs alone does not come last"
dev.d/summary.py --step 20 installing --step 70 building build/unit-tests.xml >said
[[ $(xargs <said) == 'The run took 1 min 30 s. Its largest parts: 70 s building 20 s installing '* ]] || fail "it does not say where the time went"
expect 'small server' 'checker daemon unit_test' 'alone idle slow smoke unit'
PATH=$PWD/bin:$PATH .ci/run >said 2>&1 || fail "CI fails"
expect 'small server' 'checker daemon unit_test' 'alone idle slow smoke unit'
dev_test idl || fail "a pattern fails"
expect '' checker idle
dev_test --release || fail "--release fails"
expect packer archive 'long release'
dev_test releas || fail "a pattern does not select a test of a release"
expect packer archive release

for verb in asan tsan; do
  mkdir "build/$verb"
  cp build/{build.ninja,needs.txt,CTestTestfile.cmake} "build/$verb"
  echo 'set_tests_properties(slow PROPERTIES LABELS skipped)' >>"build/$verb/CTestTestfile.cmake"
  PATH=$PWD/bin:$PATH ./dev "$verb" >said 2>&1 || fail "./dev $verb fails"
  expect small 'checker conclave_shared daemon unit_test' 'alone idle slow smoke unit'
done

for mistake in nothing --al; do
  if dev_test "$mistake"; then fail "./dev test $mistake passed"; fi
  grep -q '^dev: .*--list' said || fail "./dev test $mistake does not say what to do"
done

for name in unit smoke slow idle alone; do
  touch "$name.fails"
  if dev_test --all; then fail "a failure of $name went unnoticed"; fi
  [ "$(tail -n 1 said)" = '4 passed, 1 failed, 0 skipped' ] || fail "the failure of $name is not counted"
  if PATH=$PWD/bin:$PATH .ci/run >said 2>&1; then fail "CI passed although $name failed"; fi
  rm "$name.fails"
done
