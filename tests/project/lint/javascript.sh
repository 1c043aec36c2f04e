#!/bin/bash
# javascript.sh BUILD_DIRECTORY FILE...: ESLint over the files, Prettier over the JavaScript client, and TypeScript's strict checker over the
# client's types and the files that belong to web pages.
# Debian's ESLint is too old for private class fields, so the tools come from npm, once for each build directory.
set -euo pipefail
tools=$(realpath "$1")/javascript_tools
shift
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

# The settings are copied too, because their imports are looked up beside them.
mkdir -p "$tools"
cp tests/project/lint/javascript/* "$tools"
if ! cmp -s "$tools/package-lock.json" "$tools/installed.json"; then
  (cd "$tools" && npm ci --prefer-offline --no-audit --no-fund --no-update-notifier --ignore-scripts && cp package-lock.json installed.json)
fi
PATH=$tools/node_modules/.bin:$PATH

failed=0
eslint --config "$tools/eslint.config.mjs" --max-warnings 0 "$@" || failed=1
format=(prettier --print-width 132 --log-level warn '{,tests/}clients/js/**/*.{js,cjs,mjs,ts,cts,mts}')
"${format[@]}" --check || { echo "to format: $tools/node_modules/.bin/${format[*]@Q} --write" >&2; failed=1; }
tsc --project tests/clients/js --typeRoots "$tools/node_modules/@types" || failed=1

# The pages' older scripts have no types. So TypeScript reads every script that is imported, but checks only those that ask for it.
mapfile -t pages < <(printf '%s\n' "$@" | grep '/page/')
if grep -Lx '// @ts-check' "${pages[@]}" | grep .; then
  echo "lint: these scripts must begin with the line // @ts-check" >&2
  failed=1
fi
tsc --allowJs --strict --noEmit --skipDefaultLibCheck --module es2022 --moduleResolution bundler --target es2025 --lib es2025,dom "${pages[@]}" || failed=1
exit "$failed"
