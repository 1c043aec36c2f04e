#!/bin/bash
# toolchain.sh TREE: ./dev uses a compiler and CMake that are new enough, installs them otherwise, and says so if it cannot.
set -euo pipefail
# shellcheck source=/dev/null
. "$1/tests/project/dev/fakes.sh"

dev() { env -u CXX XDG_CACHE_HOME="$PWD/my cache" PATH="$PWD/bin:/usr/bin:/bin" "$@" ./dev build >said 2>&1; }
versions() { fake c++ "echo $1"; fake cmake "echo cmake version $2"; }
# It notes the packages, and installs programs that print a new version and their arguments.
# shellcheck disable=SC2016  # the fake expands them
fake micromamba 'shift 7; echo "$2" >>conda; mkdir -p "$1/bin"
for name in cmake ctest cpack "$(uname -m)-conda-linux-gnu-c++"; do printf "#!/bin/sh\necho 99.1 \"\$@\"\n" >"$1/bin/$name"; chmod +x "$1/bin/$name"; done'

for pair in "16.1.0 4.4.0" "17 4.10.1"; do
  # shellcheck disable=SC2086  # two words
  versions $pair
  dev || fail "the build failed with $pair"
  [ ! -e conda ] || fail "$pair were replaced"
done

versions 14.2.0 4.4.0
dev CXX=clang++ && [ ! -e conda ] || fail "the compiler that CXX names was not left alone"

versions 14.2.0 4.3.3
mv bin/micromamba .
if dev; then fail "an old compiler was accepted"; fi
grep -q 'needs GCC 16.*micromamba' said || fail "the cause and the remedy are not named"

mv micromamba bin
dev && dev || fail "the build failed with old tools and micromamba"
[[ $(xargs <conda) == gxx_impl_linux-*=16\ cmake=4.4 ]] || fail "each must be installed once, but these were: $(xargs <conda)"
compiler=(my\ cache/conclave/toolchain/*/bin/c++)
[[ $("${compiler[0]}" a.cpp) == *"--sysroot=/ a.cpp -Wl,-rpath,"* ]] || fail "programs would not find the compiler's libstdc++"
[[ $("${compiler[0]}" -static-pie a.cpp) != *rpath* ]] || fail "a static program with a search path crashes"
