# ./dev build, and the builds that other verbs need.

DEBIAN_ARCHITECTURE=$(! has_apt || dpkg --print-architecture)  # empty on other systems
# Debian has no WiredTiger for arm64. There dpkg-dev unpacks its source package (arm64.sh).
WIREDTIGER_PACKAGE=libwiredtiger-dev
[ "$DEBIAN_ARCHITECTURE" != arm64 ] || WIREDTIGER_PACKAGE=dpkg-dev
readonly DEBIAN_ARCHITECTURE WIREDTIGER_PACKAGE
# With the quick suite's tzdata and micromamba's ca-certificates, so that a user without sudo has to ask root only once.
readonly BUILD_PACKAGES=(g++ cmake ninja-build ccache pkg-config openssl python3 tzdata ca-certificates
  libasio-dev libssl-dev libflatbuffers-dev flatbuffers-compiler "$WIREDTIGER_PACKAGE" libhttp-parser-dev libnghttp2-dev libprotobuf-dev
  protobuf-compiler prometheus-cpp-dev libabsl-dev libjemalloc-dev libcli11-dev libtomlplusplus-dev nlohmann-json3-dev
  catch2 libsystemd-dev libcurl4-openssl-dev libpugixml-dev libldns-dev libkainjow-mustache-dev libcrypt-dev libyaml-cpp-dev
  libminizip-dev zlib1g-dev)
# One compiler for each processor, also in the builds that tests make. ninja would start more, which only take each other's caches.
export CMAKE_BUILD_PARALLEL_LEVEL=${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}
readonly BUILD_SECONDS=7200 PROGRESS_SECONDS=20
# Without --foreground, Ctrl-C would not reach the compilers.
readonly NINJA=(timeout --foreground "$BUILD_SECONDS" ninja -j "$CMAKE_BUILD_PARALLEL_LEVEL")

# The sanitizers' verbs choose another build.
preset=release build_dir=build

# fail_with_log MESSAGE
fail_with_log() {
  tail -n 60 "$build_dir/build.log" >&2
  die "$1; the whole output is in $build_dir/build.log"
}

# CMake names the missing libraries, but it cannot start without these.
require_build_tools() {
  local tool missing=()
  for tool in cmake ninja "${CC:-cc}" "${CXX:-c++}"; do
    command -v "${tool%% *}" >/dev/null || missing+=("$tool")
  done
  [ ${#missing[@]} = 0 ] || die "the build needs these programs, which are not in PATH: ${missing[*]}; see docs/start/build.md"
}

prepare_build() {
  install_packages "${BUILD_PACKAGES[@]}"
  [ "$DEBIAN_ARCHITECTURE" != arm64 ] || provide_wiredtiger /
  [ ! -f "$build_dir/build.ninja" ] || return 0
  has_apt || require_build_tools
  say "preparing the first build" >&2
  mkdir -p "$build_dir"
  cmake --preset "$preset" >"$build_dir/build.log" 2>&1 || fail_with_log "the build could not be prepared"
  sed -n '/^CMake Warning at/,/^$/p' "$build_dir/build.log" >&2
}

# Tells how far ninja is, which writes a line for each step: at a terminal in one line, elsewhere now and then.
show_progress() {
  local line what said=-$PROGRESS_SECONDS
  [ ! -t 2 ] || printf 'building' >&2
  while IFS= read -r line; do
    # The first step of every build is to look for new files.
    [[ $line =~ ^\[([0-9]+)/([0-9]+)\]\ (.*)$ && $line != *'Re-checking globbed directories'* ]] || continue
    # Of an object, which is FOLDER/CMakeFiles/TARGET.dir/FILE, the target says most.
    what=${BASH_REMATCH[3]##* }
    what=${what##*CMakeFiles/}
    what=${what%%.dir/*}
    what="step ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]}: $what"
    if [ -t 2 ]; then
      printf '\r\033[K%s' "$what" >&2
    elif [ $((SECONDS - said)) -ge "$PROGRESS_SECONDS" ]; then
      said=$SECONDS
      say "$what" >&2
    fi
  done
  [ ! -t 2 ] || printf '\r\033[K' >&2
}

# compile TARGET...: prints nothing if they are up to date, and otherwise the progress. The log has the rest.
compile() {
  "${NINJA[@]}" -C "$build_dir" "$@" 2>&1 | tee "$build_dir/build.log" | show_progress || fail_with_log "the build failed"
}

# build_quietly TARGET...: for verbs that need programs.
build_quietly() {
  prepare_build
  compile "$@"
}

verb_build() {
  prepare_build
  "${NINJA[@]}" -C "$build_dir" "$@"
}
