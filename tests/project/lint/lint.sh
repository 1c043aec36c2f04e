#!/bin/bash
# lint.sh: checks the files that came after the released commit: clang-format for C and C++, flake8 for Python and mypy for what of it is no
# test, shellcheck for scripts. Files that the release had are left as they are. Prints every complaint; exit status 1 if there is any.
# lint.sh --tidy BUILD_DIRECTORY: clang-tidy instead, which takes minutes the first time.
# lint.sh --go: gofmt and go vet instead.
# lint.sh --javascript BUILD_DIRECTORY: the checkers of javascript.sh instead.
# lint.sh --format: formats the C and C++ files among them.
set -euo pipefail
shopt -s lastpipe  # so that what `check` notes at the end of a pipe is not lost
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
readonly RELEASED=a13455f
readonly MYPY=(/usr/bin/python3 -m mypy --disallow-untyped-defs --check-untyped-defs --ignore-missing-imports --follow-imports=silent --scripts-are-modules --explicit-package-bases)

git cat-file -e "$RELEASED^{commit}" 2>/dev/null ||
  { echo "lint: the history does not reach back to $RELEASED, so new files cannot be told from old ones; fetch all of it" >&2; exit 1; }

# The files that the release had, under their present names. Renames are followed commit by commit, because a file that moves and later
# changes a lot no longer resembles the released one.
released_files() {
  { git ls-tree -r --name-only "$RELEASED" | sed 's/^/A\t/'
    git log --reverse --format= --name-status --diff-filter=RD --find-renames=50% -l0 "$RELEASED..HEAD"
    git diff --name-status --diff-filter=RD --find-renames=50% -l0 HEAD
  } | awk -F '\t' '$1 == "A" { old[$2] }  $1 ~ /^R/ && $2 in old { old[$3] }  $1 != "A" { delete old[$2] }  END { for (file in old) print file }'
}
released=$(released_files)

# added PATTERN...: the other files, with names that git's patterns match.
added() { git ls-files -- "$@" | { grep -vxFf <(printf '%s\n' "$released") || true; }; }

failed=0
# check COMMAND...: runs it over the files on standard input, if there are any.
check() { xargs -r -d '\n' "$@" || failed=1; }

if [ "${1:-}" = --format ]; then
  added '*.cpp' '*.hpp' '*.c' '*.h' | check clang-format -i
  exit "$failed"
fi
if [ "${1:-}" = --tidy ]; then
  added '*.cpp' '*.hpp' | check tests/project/lint/tidy.py "$2"
  exit "$failed"
fi
if [ "${1:-}" = --go ]; then
  # gofmt exits with 0 also if it finds differences.
  differences=$(added '*.go' | xargs -d '\n' gofmt -d) || failed=1
  [ -z "$differences" ] || { printf '%s\n' "$differences"; failed=1; }
  added '*/go.mod' | xargs -d '\n' dirname |
    GOFLAGS=-buildvcs=false GOPROXY=off check -I {} env -C {} go vet ./...
  exit "$failed"
fi
if [ "${1:-}" = --javascript ]; then
  added '*.js' '*.cjs' '*.mjs' | check tests/project/lint/javascript.sh "$2"
  exit "$failed"
fi

added '*.cpp' '*.hpp' '*.c' '*.h' | check clang-format --dry-run --Werror
if git grep -nE 'Catch::(StartsWith|EndsWith|Equals|Matches|(Matchers::)?(Vector)?Contains)' -- '*.cpp' '*.hpp'; then
  echo "lint: Catch2 differs between Debian 12 and 13; take matchers from Catch::Matchers, and use find() instead of Contains" >&2
  failed=1
fi
# Lines are as long as in the older files beside them.
added '*.py' | check /usr/bin/python3 -m flake8 --extend-ignore=E501
added '*.py' ':!tests' ':!clients/python' | check "${MYPY[@]}"
# The package promises its types to users (py.typed).
added 'clients/python/*.py' | MYPYPATH=clients/python/src:clients/python/tools check /usr/bin/python3 -m mypy --strict --explicit-package-bases
added 'tests/bench/*.py' 'tests/project/lint/*.py' 'tests/support/*.py' 'tests/kubernetes/*.py' ':!tests/bench/self_test' ':!tests/kubernetes/*_test.py' |
  MYPYPATH=clients/python/src check "${MYPY[@]}"
added 'tests/machines/*.py' ':!tests/machines/*_test.py' | MYPYPATH=tests/support:tests/machines check "${MYPY[@]}"
added 'tests/chaos/*.py' ':!tests/chaos/*_test.py' | MYPYPATH=tests/support:tests/chaos:tests/clients/scenarios:tests check "${MYPY[@]}"
added '*.sh' 'examples/*/deploy/*[0-9]0-*' | check shellcheck --severity=warning --shell=bash
exit "$failed"
