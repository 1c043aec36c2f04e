# arm64: WiredTiger for every build, the cross build of ./dev package arm64, and ./dev test-arm64. See docs/internals/arm64.md.
# shellcheck disable=SC2034,SC2154  # build.sh and test.sh share their variables

# provide_wiredtiger ROOT: cmake/arm64.cmake finds the result.
provide_wiredtiger() { deploy/archive/build_libraries.py --architecture arm64 --root "$1" build/arm64-libraries wiredtiger; }

# add_gcc_runtime ROOT: GCC's headers and libraries for arm64, which are newer than Debian's.
add_gcc_runtime() {
  conda_install "the arm64 libraries of GCC $GCC_VERSION" gcc-arm64 --platform linux-aarch64 {libstdcxx,libgcc}-devel_linux-aarch64="$GCC_VERSION" \
    "libstdcxx=$GCC_VERSION"
  cp -rL "$TOOLCHAIN"/gcc-arm64/lib/gcc/aarch64-conda-linux-gnu "$1/usr/lib/gcc"
  ln -sr "$1"/usr/lib/gcc/aarch64-linux-gnu/*/libatomic.a "$1"/usr/lib/gcc/aarch64-conda-linux-gnu/*/  # Abseil asks for it
  cp --remove-destination "$TOOLCHAIN/gcc-arm64/lib/libstdc++.so.6" "$1/usr/lib/aarch64-linux-gnu"
}

# Some of Debian's arm64 libraries cannot be installed beside their x86-64 twins, so the cross build unpacks all into a directory.
provide_cross_root() {
  local libraries versions
  mapfile -t libraries < <(printf '%s\n' "${BUILD_PACKAGES[@]}" | grep -E -- '-dev$|^catch2$' | grep -vx libwiredtiger-dev)
  libraries+=("${STATIC_LIBRARIES[@]}" libc6-dev "libgcc-$(aarch64-linux-gnu-g++ -dumpversion)-dev" tar coreutils)
  # The root is renewed when the builder's own libraries are upgraded, so both archives get a security update together.
  versions=$(dpkg-query --show "${libraries[@]}"; say "GCC $GCC_VERSION")
  [ ! -d "$build_dir/root" ] || [ "$versions" != "$(cat "$build_dir/root.versions" 2>/dev/null)" ] || return 0
  say "unpacking Debian's arm64 libraries into $build_dir/root" >&2
  # The objects go too. Files keep the dates of their packages, so ninja would not notice a new header.
  rm -rf "$build_dir"
  deploy/archive/apt.py --architecture arm64 "$build_dir/root" "${libraries[@]}"
  add_gcc_runtime "$build_dir/root"
  say "$versions" >"$build_dir/root.versions"
}

# select_architecture [ARCHITECTURE]: prepares and selects the cross build, unless the architecture is that of this machine.
select_architecture() {
  [ $# -gt 0 ] && [ "$*" != "$DEBIAN_ARCHITECTURE" ] || return 0
  [ "$*" = arm64 ] || die "cannot build for '$*': give arm64, or nothing for this machine's architecture"
  require_debian
  install_packages "${BUILD_PACKAGES[@]}" "${STATIC_PACKAGES[@]}" g++-aarch64-linux-gnu "clang-$CLANG_VERSION"
  build_dir=build/arm64
  provide_cross_root
  provide_wiredtiger "$build_dir/root"
  [ -f "$build_dir/build.ninja" ] ||
    cmake --preset release -B "$build_dir" --toolchain "$PWD/cmake/arm64_toolchain.cmake" "-DCMAKE_SYSROOT=$PWD/$build_dir/root" \
      >"$build_dir/build.log" 2>&1 || fail_with_log "the cross build could not be prepared"
}

package_cross_build() {
  rm -rf "$build_dir/packages"
  make_archive
  make_wheel_and_c_library
  make_image "$build_dir/conclave-image.tar" >/dev/null
  say "the packages for arm64:"
  printf '  %s\n' "$build_dir"/packages/*.{tar.gz,whl} "$build_dir/conclave-image.tar"
}

test_arm64_mixed() {
  build_dir=build build_quietly conclaved conclavectl conclave-restore
  package_cross_build
  [ -d "$build_dir/python" ] || deploy/archive/apt.py --architecture arm64 "$build_dir/python" python3
  PYTHONPATH=$PWD/tests/support:$PWD/tests/cluster/upgrade timeout --foreground "$TEST_SECONDS" \
    /usr/bin/python3 -B tests/arm64/mixed_test.py build/bin -v --only "${1:-}"
}

test_arm64_unit() {
  export CONCLAVE_TEST_EMULATED=1
  prepare_tests "the unit tests" -L unit -R "${1:-.}"
  run_group unit "$CMAKE_BUILD_PARALLEL_LEVEL" -L unit -R "${1:-.}"
  summarize
}

# test-arm64 [mixed|unit [PATTERN]]
verb_test_arm64() {
  [[ $# -le 2 && ${1:-unit} =~ ^(mixed|unit)$ ]] || die "usage: ./dev test-arm64 [mixed|unit [PATTERN]]"
  [ "$DEBIAN_ARCHITECTURE" = amd64 ] || die "test-arm64 needs Debian on x86-64; on an arm64 machine, run ./dev test"
  install_packages qemu-user
  select_architecture arm64
  [ "${1:-}" = unit ] || test_arm64_mixed "${2:-}"
  [ "${1:-}" = mixed ] || test_arm64_unit "${2:-}"
}
