# For tests whose first argument is the tree: changes to a scratch folder, in which ./dev finds tools that do nothing.
scratch=$(mktemp -d)
readonly scratch
trap 'rm -rf "$scratch"' EXIT

fail() { printf '%s\n' "$*" "--- it said" "$(cat said)" >&2; exit 1; }
# fake NAME SCRIPT
fake() { printf '#!/bin/sh\n%s\n' "$2" >"bin/$1" && chmod +x "bin/$1"; }
dev_test() { PATH=$scratch/bin:$PATH ./dev test >said 2>&1; }

ln -s "$(realpath "$1/dev")" "$scratch/dev"
ln -s "$(realpath "$1/tests")" "$scratch/tests"
cd "$scratch" || exit
mkdir bin build
for name in dpkg-query apt-get cmake ctest; do fake "$name" true; done
fake id 'echo 0'
