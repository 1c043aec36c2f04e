# ./dev package, image and docs: the files that a release consists of.

readonly PACKAGED=(conclaved conclavectl conclave-restore conclave_package conclave_shared locksmithd locksmithctl locksmith-fleetlock conclave-scheduler conclave-discovery)
readonly IMAGE_PROGRAMS=(conclaved conclavectl conclave-restore conclave-kubernetes locksmith-fleetlock locksmithctl conclave-scheduler conclave-discovery)

# The Debian packages and the Python wheel, in build/packages: what apt and pip install on a machine that has no compiler.
verb_package() {
  install_packages "${BUILD_PACKAGES[@]}" dpkg-dev file doxygen
  cmake --preset release >/dev/null
  build_quietly "${PACKAGED[@]}"
  rm -rf build/packages
  (cd build && cpack >package.log 2>&1) || { tail -n 30 build/package.log >&2; die "the packages could not be made"; }
  /usr/bin/python3 clients/python/tools/build_backend.py build/lib/libconclave.so build/packages >/dev/null || die "the wheel could not be made"
  say "the packages:"
  local file
  for file in build/packages/*.deb build/packages/*.whl; do say "  $file"; done
  say "install with: apt install ./build/packages/conclave-server_*.deb ./build/packages/conclave-client_*.deb"
  say "and for Python, in a virtual environment: pip install build/packages/conclave_client-*.whl"
}

verb_image() {
  install_packages "${BUILD_PACKAGES[@]}" binutils ca-certificates tzdata
  build_quietly "${IMAGE_PROGRAMS[@]}"
  python3 deploy/image/build_image.py build/bin build/conclave-image.tar
  say "load it with: podman load -i build/conclave-image.tar"
}

verb_docs() {
  install_packages doxygen mkdocs mkdocs-material
  docs/site/build.py build/site
  say "the site is in build/site; to read it at http://127.0.0.1:8000, run: python3 -m http.server -b 127.0.0.1 -d build/site"
}
