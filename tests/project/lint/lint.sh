#!/bin/bash
# lint.sh: checks the files that came after the released commit: clang-format for C and C++, flake8 for Python and mypy for what of it is no
# test, shellcheck for scripts. Files that the release had are left as they are. Prints every complaint; exit status 1 if there is any.
# lint.sh --tidy BUILD_DIRECTORY: clang-tidy instead, which takes minutes the first time.
set -euo pipefail
shopt -s lastpipe  # so that what `check` notes at the end of a pipe is not lost
cd "$(dirname "${BASH_SOURCE[0]}")/.."
readonly RELEASED=a13455f

git cat-file -e "$RELEASED^{commit}" 2>/dev/null ||
  { echo "lint: the history does not reach back to $RELEASED, so new files cannot be told from old ones; fetch all of it" >&2; exit 1; }

# added PATTERN...: files that the release did not have, with names that git's patterns match. A file that only moved is an old one.
added() { git diff --name-only --diff-filter=A --find-renames=50% "$RELEASED" -- "$@"; }

failed=0
# check COMMAND...: runs it over the files on standard input, if there are any.
check() { xargs -r -d '\n' "$@" || failed=1; }

if [ "${1:-}" = --tidy ]; then
  added '*.cpp' '*.hpp' | check tools/tidy.py "$2"
  exit "$failed"
fi

added '*.cpp' '*.hpp' '*.c' '*.h' | check clang-format --dry-run --Werror
# Lines are as long as in the older files beside them.
added '*.py' | check /usr/bin/python3 -m flake8 --extend-ignore=E501
added '*.py' ':!tests' | check /usr/bin/python3 -m mypy --disallow-untyped-defs --check-untyped-defs --ignore-missing-imports --follow-imports=silent --scripts-are-modules --explicit-package-bases
added '*.sh' | check shellcheck --severity=warning --shell=bash
exit "$failed"
