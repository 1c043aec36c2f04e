# ./dev package, image and docs: the files that a release consists of.
# shellcheck disable=SC2154  # build.sh sets build_dir

readonly PACKAGED=(conclaved conclavectl conclave-restore conclave_package conclave_shared locksmithd locksmithctl locksmith-fleetlock conclave-scheduler conclave-discovery)
# What the static programs need beyond the packages of the build (deploy/archive).
readonly STATIC_LIBRARIES=(libcap-dev libmount-dev libzstd-dev)
readonly STATIC_PACKAGES=("${STATIC_LIBRARIES[@]}" dpkg-dev meson gperf python3-jinja2 ca-certificates tzdata)

require_debian() { has_apt || die "the packages and the image are made from Debian's libraries; run this on Debian, or in a Debian container"; }

build_static() {
  require_debian
  install_packages "${BUILD_PACKAGES[@]}" "${STATIC_PACKAGES[@]}"
  local outdated
  outdated=$(LC_ALL=C apt-get install --simulate --only-upgrade "${BUILD_PACKAGES[@]}" "${STATIC_LIBRARIES[@]}" libc6-dev 2>/dev/null |
    awk '$1 == "Inst" && $2 ~ /-dev$/ { print $2 }' | xargs) || true
  [ -z "$outdated" ] || say "warning: the programs will contain libraries for which apt has updates; to mend that, first run: apt-get install $outdated" >&2
  build_quietly static_programs
}

make_archive() {
  build_static
  deploy/archive/build_archive.py "$build_dir" "$build_dir/packages" >/dev/null
}

make_wheel_and_c_library() {
  build_quietly static_wheel_library
  deploy/archive/build_wheel.py "$build_dir" "$build_dir/packages" >/dev/null
  deploy/archive/build_c_library.py "$build_dir" "$build_dir/packages" >/dev/null
}

# make_image FILE
make_image() {
  build_static
  deploy/image/build_image.py "$build_dir" "$1"
}

# The archive, the Debian packages, the C library, the Python wheel, the npm package and the Go module, in build/packages.
verb_package() {
  select_architecture "$@"
  [ "$build_dir" = build ] || { package_cross_build; return; }
  require_debian
  install_packages "${BUILD_PACKAGES[@]}" "${STATIC_PACKAGES[@]}" file doxygen
  prepare_build
  cmake --preset release >/dev/null
  build_quietly "${PACKAGED[@]}"
  rm -rf build/packages
  (cd build && cpack >package.log 2>&1) || { tail -n 30 build/package.log >&2; die "the packages could not be made"; }
  make_wheel_and_c_library
  make_archive
  package_thin_clients build/packages
  say "the packages:"
  local file
  for file in build/packages/*.tar.gz build/packages/*.deb build/packages/*.whl build/packages/*.tgz build/packages/go; do say "  $file"; done
  say "the archive runs on any Linux; see docs/start/install.md"
  say "on this Debian release, install with: apt install ./build/packages/conclave-server_*.deb ./build/packages/conclave-client_*.deb"
  say "and for Python, in a virtual environment: pip install build/packages/conclave_client-*.whl"
  say "for C on another distribution, unpack build/packages/libconclave-*.tar.gz; see docs/reference/archive.md"
  say "for Go and JavaScript, see docs/use/go.md and docs/use/javascript.md"
}

# package_thin_clients DIRECTORY
package_thin_clients() {
  local version
  version=$(sed -nE 's/^project\(conclave VERSION ([^ ]+).*/\1/p' CMakeLists.txt)
  /usr/bin/python3 clients/go/tools/make_proxy.py "$version" "$1/go" || die "the Go module could not be packed"
  # This is the archive that `npm pack` makes. Debian's npm would add hundreds of packages to every machine that builds the server's.
  tar -czf "$1/conclave-client-$version.tgz" -C clients --transform 's,^js,package,' --sort=name --owner=0 --group=0 \
    js/{package.json,README.md,index.d.ts,src} || die "the npm package could not be made"
}

verb_image() {
  select_architecture "$@"
  make_image "$build_dir/conclave-image.tar"
  say "load it with: podman load -i $build_dir/conclave-image.tar"
}

verb_docs() {
  install_packages doxygen mkdocs mkdocs-material
  docs/site/build.py build/site
  say "the site is in build/site; to read it at http://127.0.0.1:8000, run: python3 -m http.server -b 127.0.0.1 -d build/site"
}
