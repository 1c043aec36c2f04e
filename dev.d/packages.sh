# Finds the Debian packages that a verb lacks, and has install.sh install them.

as_root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo -- "$@"; fi; }

has_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }

missing_packages() {
  local package installed
  installed=$(dpkg-query -W -f='${db:Status-Status} ${Package}\n' "$@" 2>/dev/null || true)
  for package in "$@"; do
    [[ $'\n'$installed$'\n' == *$'\n'"installed $package"$'\n'* ]] || printf '%s\n' "$package"
  done
}

install_with_apt() {
  local missing
  [ $# -gt 0 ] || return 0
  mapfile -t missing < <(missing_packages "$@")
  [ ${#missing[@]} -gt 0 ] || return 0
  [ "$(id -u)" = 0 ] || command -v sudo >/dev/null || die "these packages are missing; run as root: $PWD/dev.d/install.sh ${missing[*]}"
  say "installing with apt: ${missing[*]}"
  as_root dev.d/install.sh "${missing[@]}" || die "the packages could not be installed"
}

# install_packages NAME...: Debian's packages, or `node` for Node.js with npm. Debian's g++ and cmake build its source packages and
# earlier releases; conclave itself needs those of toolchain.sh.
install_packages() {
  local name debian=()
  # On other systems the packages have other names. CMake, or the test that needs a program, says what is missing.
  has_apt || return 0
  for name; do [ "$name" = node ] || debian+=("$name"); done
  install_with_apt "${debian[@]}"
  for name; do
    case $name in
      g++) provide_gcc ;;
      cmake) provide_cmake ;;
      node) provide_node ;;
    esac
  done
  hash -r
}
