#!/bin/bash
# pages.sh MAN_DIR: the manual pages are well formed, and are about what their names say.
set -euo pipefail
# shellcheck disable=SC1003  # a backslash is meant
readonly pages=$1
status=0
command -v groff >/dev/null || { echo "groff is not on PATH: install the Debian package groff-base" >&2; exit 1; }

complain() {
  printf '%s\n' "$*" >&2
  status=1
}

for page in "$pages"/*.[158]; do
  said=$(groff -z -ww -man -Tutf8 -K utf8 "$page" 2>&1) || complain "$page: groff ends with an error"
  [ -z "$said" ] || complain "$said"
  name=$(basename "$page")
  heading=$(sed -n 's/^\.TH \([^ ]*\) \([1-9]\) .*/\1.\2/p' "$page" | tr -d '\\' | tr '[:upper:]' '[:lower:]')
  [ "$heading" = "$name" ] || complain "$page: its heading is of another page: $heading"
  grep -q '[[:space:]]$' "$page" && complain "$page: blanks at the end of a line"
  for section in NAME SYNOPSIS DESCRIPTION 'SEE ALSO'; do
    grep -qx "\\.SH $section\\|\\.SH \"$section\"" "$page" || complain "$page: no section $section"
  done
  # Pages of this project that are referred to exist.
  { grep -o 'locksmith[a-z.\\-]* *([158])' "$page" || true; } | tr -d ' \\' | sort -u | while IFS='(' read -r other section; do
    [ -f "$(dirname "$0")/../../../examples/locksmith/man/$other.${section%)}" ] || { printf '%s: there is no %s(%s\n' "$page" "$other" "$section" >&2; exit 1; }
  done || status=1
done

exit "$status"
