#!/bin/bash
# library.sh CMAKE BUILD_DIR CXX CC PART: programs outside the checkout build with what `cmake --install` puts down, and find the cluster of
# `./dev up`. The part `find_package` also has the last release's examples, and `other_ways` has pkg-config, FetchContent and Boost.Asio.
set -euo pipefail
readonly cmake=$1 build=$2 cxx=$3 cc=$4 part=$5
sources=$(cd "$(dirname "${BASH_SOURCE[0]}")/programs" && pwd)
tree=$(cd "$sources/../../../.." && pwd)
readonly sources tree page=$tree/docs/use/cpp.md
scratch=$(mktemp -d)
readonly scratch
trap 'rm -rf "$scratch"' EXIT
readonly prefix=$scratch/prefix

fail() { printf '%s\n' "$*" >&2; exit 1; }

for component in development library; do "$cmake" --install "$build" --prefix "$prefix" --component $component >/dev/null; done
libraries=$(dirname "$(find "$prefix" -name libconclave.so)")
PKG_CONFIG_PATH=$(dirname "$(find "$prefix" -name conclave.pc)")
readonly libraries
export PKG_CONFIG_PATH

# block LANGUAGE [N [PAGE]]: the first block of that language in docs/use/cpp.md or PAGE, or the Nth.
block() { awk -v fence="\`\`\`$1" -v wanted="${2:-1}" '$0 == fence { inside = ++found == wanted; next } /^```/ { if (inside) exit } inside' "${3:-$page}"; }

# with_cluster: runs the commands on standard input while the cluster of ./dev up serves.
with_cluster() {
  { printf '```sh\n./dev up\n'; cat; printf './dev down\n```\n'; } >"$scratch/page.md"
  python3 "$tree/tests/project/docs/page.py" "$build/bin" "$scratch/page.md"
}

mkdir "$scratch/first"
block cpp >"$scratch/first/first.cpp"

check_find_package() {
  echo "no header of an inner layer is installed, and no installed header needs one"
  generated=$(find "$prefix" -name '*_generated.h' -o -path '*conclave/protocol*' -name '*.hpp')
  [ -z "$generated" ] || fail "installed by mistake: $generated"

  echo "with find_package: the program of docs/use/cpp.md"
  block cmake >"$scratch/first/CMakeLists.txt"
  "$cmake" -G Ninja -S "$scratch/first" -B "$scratch/cmake" -DCMAKE_PREFIX_PATH="$prefix" -DCMAKE_CXX_COMPILER="$cxx" >"$scratch/configure.log" 2>&1 ||
    { cat "$scratch/configure.log"; fail "find_package failed"; }
  "$cmake" --build "$scratch/cmake" >"$scratch/build.log" 2>&1 || { cat "$scratch/build.log"; fail "the program does not build"; }
  printf "%s | grep '^hello at revision '\n" "$scratch/cmake/first" | with_cluster

  echo "in C, with find_package"
  mkdir "$scratch/c"
  cp "$sources/refused.c" "$scratch/c/"
  cat >"$scratch/c/CMakeLists.txt" <<'CMAKE'
cmake_minimum_required(VERSION 4.4)
project(refused LANGUAGES C)
find_package(conclave REQUIRED COMPONENTS c)
add_executable(refused refused.c)
target_link_libraries(refused PRIVATE conclave::c)
CMAKE
  "$cmake" -G Ninja -S "$scratch/c" -B "$scratch/c/build" -DCMAKE_PREFIX_PATH="$prefix" >"$scratch/configure.log" 2>&1 ||
    { cat "$scratch/configure.log"; fail "find_package(conclave COMPONENTS c) failed"; }
  "$cmake" --build "$scratch/c/build" >"$scratch/build.log" 2>&1 || { cat "$scratch/build.log"; fail "the C program does not build"; }
  timeout 20 "$scratch/c/build/refused"

  echo "the examples of the last release: those in C++ compile, and those in C run as they were built, with its headers"
  local release old=$scratch/old
  release=$(sed -nE 's/^set\(latest_commit ([0-9a-f]+)\)$/\1/p' "$tree/tests/cluster/upgrade/CMakeLists.txt")
  mkdir "$old"
  git -C "$tree" archive "$release" clients/c/examples clients/c/include clients/cpp/examples recipes/examples | tar -C "$old" -x
  for source in "$old"/clients/c/examples/*.c; do
    "$cc" -std=c11 -I "$old/clients/c/include" "$source" -L "$libraries" -lconclave -o "${source%.c}"
    [[ $source != */printer.c ]] || continue  # a service, which does not end
    printf 'CONCLAVED=%s LD_LIBRARY_PATH=%s %s 127.0.0.1:7400\n' "$build/bin/conclaved" "$libraries" "${source%.c}"
  done >"$old/commands"
  with_cluster <"$old/commands"
  count=0
  # In one file, so that the headers are read once.
  for source in "$old"/clients/cpp/examples/*.cpp "$old"/recipes/examples/*.cpp; do
    grep -h '^#include' "$source" >>"$old/includes.hpp"
    printf 'namespace example%d {\n#include "%s"\n}\n' $((count += 1)) "$source"
  done >"$old/all.cpp"
  # shellcheck disable=SC2046
  "$cxx" -std=c++23 -fsyntax-only -include "$old/includes.hpp" "$old/all.cpp" $(pkg-config --cflags conclave-asio)
}

check_other_ways() {
  echo "with FetchContent from a git URL, nothing installed"
  mkdir "$scratch/fetched"
  cp "$scratch/first/first.cpp" "$scratch/fetched/"
  block cmake 2 | sed "s|URL_OF_CONCLAVE|file://$tree|; s|GIT_TAG main|GIT_TAG $(git -C "$tree" rev-parse HEAD)|" >"$scratch/fetched/CMakeLists.txt"
  "$cmake" -G Ninja -S "$scratch/fetched" -B "$scratch/fetched/build" -DCMAKE_CXX_COMPILER="$cxx" -DCMAKE_C_COMPILER="$cc" >"$scratch/configure.log" 2>&1 ||
    { cat "$scratch/configure.log"; fail "FetchContent failed"; }
  if ninja -C "$scratch/fetched/build" -t targets all | grep -E 'conclaved|_test([^i]|$)'; then fail "FetchContent brings the server or tests along"; fi
  "$cmake" --build "$scratch/fetched/build" --target first >"$scratch/build.log" 2>&1 || { tail -n 50 "$scratch/build.log"; fail "the program does not build with FetchContent"; }

  echo "with pkg-config"
  # shellcheck disable=SC2046  # the flags are words
  "$cxx" -std=c++23 -O0 "$scratch/first/first.cpp" $(pkg-config --cflags --libs conclave) -o "$scratch/first/first"

  echo "each finds the cluster of ./dev up"
  printf "%s | grep '^hello at revision '\n" "$scratch/fetched/build/first" "$scratch/first/first" | with_cluster

  echo "as C++23"
  # shellcheck disable=SC2046  # the flags are words
  "$cxx" -std=c++23 -O0 "$sources/refused.cpp" $(pkg-config --cflags --libs conclave) -o "$scratch/refused"
  timeout 20 "$scratch/refused"

  echo "what most programs include is light: no Asio, no OpenSSL, no FlatBuffers"
  # shellcheck disable=SC2046
  heavy=$("$cxx" -std=c++23 -M "$sources/refused.cpp" $(pkg-config --cflags conclave) | grep -oE '[^ ]*/(asio|openssl|flatbuffers)[^ ]*' | head -3 || true)
  [ -z "$heavy" ] || fail "included by mistake: $heavy"

  echo "with a recipe: the lock of docs/use/cpp.md, and one that nobody can be asked for"
  block cpp 1 <(sed -n '/^### Take a lock/,$p' "$page") >"$scratch/lock.cpp"
  grep -q Mutex "$scratch/lock.cpp" || fail "docs/use/cpp.md has no lock"
  # shellcheck disable=SC2046
  "$cxx" -std=c++23 -O0 -Wall -Wextra -Werror "$scratch/lock.cpp" $(pkg-config --cflags --libs conclave) -o "$scratch/lock"
  # shellcheck disable=SC2046
  "$cxx" -std=c++23 -O0 "$sources/locks.cpp" $(pkg-config --cflags --libs conclave) -o "$scratch/locks"
  timeout 20 "$scratch/locks"

  echo "with the program's own Asio, and with Boost.Asio"
  for flavour in -DASIO_ENABLE_BUFFER_DEBUGGING -DWITH_BOOST; do
    # shellcheck disable=SC2046
    "$cxx" -std=c++23 -O0 $flavour "$sources/awaits.cpp" $(pkg-config --cflags --libs conclave-asio) -o "$scratch/awaits"
    timeout 20 "$scratch/awaits"
  done

  echo "in C, with pkg-config"
  # shellcheck disable=SC2046
  "$cc" -std=c11 -Wall -Wextra -pedantic -Werror "$sources/refused.c" $(pkg-config --cflags --libs conclave-c) -o "$scratch/refused_c"
  LD_LIBRARY_PATH=$libraries timeout 20 "$scratch/refused_c"
  block c 1 "$tree/docs/use/c.md" >"$scratch/first.c"
  [ -s "$scratch/first.c" ] || fail "docs/use/c.md has no program"
  # shellcheck disable=SC2046
  "$cc" -std=c11 -Wall -Wextra -pedantic -Werror "$scratch/first.c" $(pkg-config --cflags --libs conclave-c) -o "$scratch/first_c"
  readelf -d "$scratch/refused_c" | grep -q 'NEEDED.*libconclave.so.0' || fail "the program does not ask for the soname"
}

"check_$part"
