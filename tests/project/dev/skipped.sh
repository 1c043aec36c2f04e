#!/bin/bash
# skipped.sh TREE: a skip is no failure, wherever a test calls it, and ./dev test ends with the reasons.
set -euo pipefail
# shellcheck source=/dev/null
. "$1/tests/project/dev/fakes.sh"

cat >cases.py <<'PYTHON'
from harness import TestCase, main, report_skipped, skip


class InCase(TestCase):
    def test_skips(self):
        print("a long output\n" * 1000)
        skip("install one")


class InClass(TestCase):
    @classmethod
    def setUpClass(cls):
        skip("install two")

    def test_is_not_reached(self):
        self.fail()


class InPart(TestCase):
    def test_goes_on(self):
        report_skipped("install three")


main()
PYTHON
cat >build/CTestTestfile.cmake <<CMAKE
foreach(name InCase InClass InPart)
  add_test(\${name} /usr/bin/python3 $PWD/cases.py . \${name})
endforeach()
add_test(script /usr/bin/python3 -c "import harness; harness.skip('install four')")
add_test(silent /bin/sh -c "exit 77")
add_test(whole /bin/true)
set_tests_properties(InCase InClass InPart script silent PROPERTIES SKIP_RETURN_CODE 77)
set_tests_properties(script whole PROPERTIES LABELS idle)
set_tests_properties(silent PROPERTIES LABELS alone)
CMAKE

dev_test --rest || fail "a skip made it fail"
tail -n 7 said | diff - <(printf '%s\n' 'Skipped, wholly or in part:' '  InCase: install one' '  InClass: install two' '  InPart: install three' \
  '  script: install four' '  silent: no reason given' '2 passed, 0 failed, 4 skipped') || fail "it does not end with the reasons"

echo 'add_test(absent /no/such/program)' >>build/CTestTestfile.cmake
if dev_test absent; then fail "a test without its program passed"; fi
[ "$(tail -n 1 said)" = '0 passed, 1 failed, 0 skipped' ] || fail "a test without its program does not count as failed"
