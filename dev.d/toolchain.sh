# conclave needs a newer GCC, CMake and Node.js than Debian 12 and 13 have. Those in PATH are used if they are new enough. Otherwise
# micromamba installs conda-forge's into the user's cache, and only ./dev puts them in its PATH.

readonly GCC_VERSION=16 CMAKE_VERSION=4.4 NODE_VERSION=26
# Debian has this one. It formats the sources, and builds the fuzz targets and for arm64. The test `tidy` keeps the sources valid for it.
# shellcheck disable=SC2034  # other parts of ./dev use it
readonly CLANG_VERSION=22
readonly TOOLCHAIN=${XDG_CACHE_HOME:-${HOME:-}/.cache}/conclave/toolchain/gcc$GCC_VERSION-cmake$CMAKE_VERSION-node$NODE_VERSION
PATH=$TOOLCHAIN/bin:$PATH

# is_older VERSION COMMAND...: whether the command prints an older version. If it prints none, the build or the test will say why.
is_older() {
  local printed
  printed=$("${@:2}" 2>/dev/null) || true
  [[ $printed =~ [0-9]+(\.[0-9]+)* ]] && ! printf '%s\n' "$1" "${BASH_REMATCH[0]}" | sort --version-sort --check=quiet
}

# conda_install WHAT FOLDER ARGUMENT...: installs packages in $TOOLCHAIN/FOLDER.
conda_install() {
  command -v micromamba >/dev/null ||
    die "this needs $1, which ./dev installs if micromamba is in PATH; see docs/start/build.md"
  install_with_apt ca-certificates
  say "installing $1 from conda-forge in $TOOLCHAIN/$2" >&2
  rm -rf "${TOOLCHAIN:?}/$2"  # an installation that was interrupted
  mkdir -p "$TOOLCHAIN/bin"
  micromamba create --quiet --yes --override-channels --channel conda-forge --prefix "$TOOLCHAIN/$2" "${@:3}" >&2 ||
    die "micromamba could not install $1"
}

# conda-forge's GCC would use its own C library, and would put the path of its libstdc++ into static programs too, which then crash.
provide_gcc() {
  local machine name prefix=$TOOLCHAIN/gcc
  [ -z "${CXX:-}" ] && is_older "$GCC_VERSION" c++ -dumpfullversion || return 0
  machine=$(uname -m)
  conda_install "GCC $GCC_VERSION" gcc "gxx_impl_linux-${machine/x86_64/64}=$GCC_VERSION"
  rm -f "$prefix"/lib/gcc/*/*/specs
  # lib also has the zlib and zstd of the compiler's own programs, which must not take the place of Debian's.
  mkdir "$prefix/runtime"
  ln -s "$prefix"/lib/lib{stdc++,gcc_s,atomic,*san}.so.* "$prefix/runtime"
  for name in cc gcc g++ c++; do
    cat >"$TOOLCHAIN/bin/$name" <<WRAPPER
#!/bin/sh
case " \$* " in *" -static"*) ;; *) set -- "\$@" "-Wl,-rpath,$prefix/runtime" ;; esac
exec "$prefix/bin/$machine-conda-linux-gnu-$name" --sysroot=/ "\$@"
WRAPPER
    chmod +x "$TOOLCHAIN/bin/$name"
  done
}

provide_cmake() {
  is_older "$CMAKE_VERSION" cmake --version || return 0
  conda_install "CMake $CMAKE_VERSION" cmake "cmake=$CMAKE_VERSION"
  ln -sf "$TOOLCHAIN"/cmake/bin/{ctest,cpack,cmake} "$TOOLCHAIN/bin"
}

provide_node() {
  ! command -v node >/dev/null || is_older "$NODE_VERSION" node --version || return 0
  conda_install "Node.js $NODE_VERSION" node "nodejs=$NODE_VERSION"
  ln -sf "$TOOLCHAIN"/node/bin/{npm,npx,node} "$TOOLCHAIN/bin"
}
