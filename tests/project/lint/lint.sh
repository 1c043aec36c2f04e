#!/bin/bash
# lint.sh: checks the files that came after the released commit: clang-format for C and C++, flake8 for Python and mypy for what of it is not
# under tests/, shellcheck for scripts. Files that the release had are left as they are. Prints every complaint; exit status 1 if there is any.
# lint.sh --tidy BUILD_DIRECTORY: clang-tidy instead, which takes minutes the first time.
# lint.sh --go: gofmt and go vet instead.
# lint.sh --javascript BUILD_DIRECTORY: the checkers of javascript.sh instead.
# lint.sh --format: formats the C and C++ files among them.
set -euo pipefail
shopt -s lastpipe  # so that what `check` notes at the end of a pipe is not lost
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
readonly RELEASED=a13455f
readonly CLANG_FORMAT=clang-format-22
readonly C_FILES=('*.cpp' '*.hpp' '*.c' '*.h')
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

# run_by INTERPRETER: the files whose first line names it. The argument is a regex.
run_by() { git grep -InE "^#!.*[/ ]($1)( |$)" | awk -F : '$2 == 1 { print $1 }'; }

# scripts EXTENSION INTERPRETER: the added scripts in a language, whatever their names are.
scripts() { { added "*.$1"; run_by "$2" | grep -xFf <(added); } | sort -u; }

# vet FOLDER: a folder outside the modules is a program that takes etcd's client from Debian, and the stubs of the recipes from $stubs.
vet() {
  local -x GOFLAGS=-buildvcs=false GOPROXY=off
  [ "$(env -C "$1" go env GOMOD)" != /dev/null ] || local -x GO111MODULE=off GOPATH=$stubs:/usr/share/gocode
  env -C "$1" go vet .
}

failed=0
# check COMMAND...: runs it over the files on standard input, if there are any.
check() { xargs -r -d '\n' "$@" || failed=1; }

case ${1:-} in
  --format)
    added "${C_FILES[@]}" | check "$CLANG_FORMAT" -i ;;
  --tidy)
    added "${C_FILES[@]}" | tests/project/lint/tidy.py "$2" || failed=1 ;;
  --go)
    # gofmt exits with 0 also if it finds differences.
    differences=$(added '*.go' | xargs -d '\n' gofmt -d) || failed=1
    [ -z "$differences" ] || { printf '%s\n' "$differences"; failed=1; }
    stubs=$(mktemp -d)
    trap 'rm -rf "$stubs"' EXIT
    mkdir "$stubs/src"
    env -C server/gateway/messages/conclave protoc "--go_out=plugins=grpc:$stubs/src" recipes.proto
    added '*.go' | xargs -d '\n' dirname | sort -u | while IFS= read -r folder; do vet "$folder" || failed=1; done ;;
  --javascript)
    added '*.js' '*.cjs' '*.mjs' | check tests/project/lint/javascript.sh "$2" ;;
  '')
    added "${C_FILES[@]}" | check "$CLANG_FORMAT" --dry-run --Werror
    if git grep -nE 'Catch::(StartsWith|EndsWith|Equals|Matches|(Matchers::)?(Vector)?Contains)' -- '*.cpp' '*.hpp'; then
      echo "lint: Catch2 differs between Debian 12 and 13; take matchers from Catch::Matchers, and use find() instead of Contains" >&2
      failed=1
    fi
    # Lines are as long as in the older files beside them.
    scripts py python3 | check /usr/bin/python3 -m flake8 --extend-ignore=E501
    scripts py python3 | grep -vE '^(tests|clients/python)/' | check "${MYPY[@]}"
    # The package promises its types to users (py.typed).
    added 'clients/python/*.py' | MYPYPATH=clients/python/src:clients/python/tools check /usr/bin/python3 -m mypy --strict --explicit-package-bases
    # Debian's sh is not Bash, so a script is checked for the shell that it names. Files that name none are sourced by Bash.
    scripts sh 'sh|bash' | grep -xFf <(run_by sh) | check shellcheck --severity=warning --shell=sh
    scripts sh 'sh|bash' | grep -vxFf <(run_by sh) | check shellcheck --severity=warning --shell=bash ;;
  *)
    echo "lint: there is no option $1" >&2
    failed=2 ;;
esac
exit "$failed"
