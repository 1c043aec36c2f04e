# For tests whose first argument is the tree: changes to a scratch folder, in which ./dev finds tools that do nothing.
scratch=$(mktemp -d)
readonly scratch
trap 'rm -rf "$scratch"' EXIT

fail() { printf '%s\n' "$*" "--- it said" "$(cat said)" >&2; exit 1; }
# fake NAME SCRIPT
fake() { printf '#!/bin/sh\n%s\n' "$2" >"bin/$1" && chmod +x "bin/$1"; }
dev_test() { PATH=$scratch/bin:$PATH ./dev test "$@" >said 2>&1; }

cp -r "$1/dev" "$1/dev.d" "$scratch"
cd "$scratch" || exit
mkdir bin build tests
for name in dpkg-query cmake ninja; do fake "$name" true; done
fake id 'echo 0'
fake dpkg 'echo amd64'
fake ../dev.d/install.sh 'echo "$*" >>installed'
touch build/build.ninja build/needs.txt tests/needs.txt

# One test of each kind. It notes that it ran, and fails if there is a file NAME.fails.
cat >build/CTestTestfile.cmake <<CMAKE
foreach(name alone slow idle smoke unit release long)
  add_test(\${name} /bin/sh -c "echo \${name} >>$PWD/ran; ! test -e $PWD/\${name}.fails")
  set_tests_properties(\${name} PROPERTIES LABELS \${name})
endforeach()
set_tests_properties(long PROPERTIES LABELS "alone;idle;release" DEPENDS release)
CMAKE
