#!/bin/bash
# install.sh PACKAGE...: installs Debian packages for their programs, without starting or enabling the services that come with them.
# Services that the machine already has stay as they are. Needs root. DPKG_ROOT names another root directory, as it does for dpkg.
set -euo pipefail
export LC_ALL=C
readonly ETC=${DPKG_ROOT:-}/etc INSTALL_SECONDS=1800

# Packages that are only unpacked count too, because an installation can fail halfway.
present_packages() {
  dpkg-query -W -f='${db:Status-Status} ${binary:Package}\n' | awk '$1 != "not-installed" && $1 != "config-files" { print $2 }' | sort
}

# The links that start something at boot. A dangling link, which a removed package leaves behind, starts nothing.
boot_links() {
  { find "$ETC"/systemd/{system,user} "$ETC"/rc?.d/S* -type l -xtype f 2>/dev/null || true; } | sort
}

# The names of the units and init scripts in the new packages. A machine cannot boot without systemd's own units.
new_services() {
  present_packages | comm -13 "$scratch/packages" - | sed '/^systemd$/d' | xargs -r dpkg-query -L |
    sed -nE 's,.*/(systemd/system|systemd/user|init\.d)/([^/]+)$,\2,p'
}

# Removes only new links. `systemctl disable etcd` would also disable an etcd.service that the user wrote.
disable_new_services() {
  local link service services disabled=()
  services=$(new_services)
  while IFS= read -r link; do
    service=$(basename "$(readlink "$link")")
    grep -qxF -- "$service" <<<"$services" || continue
    case $link in
      # update-rc.d would make a missing link again at the next upgrade, but it respects a stop link.
      "$ETC"/rc?.d/S*) mv "$link" "${link%/S*}/K${link##*/S}" ;;
      *) rm "$link" ;;
    esac
    disabled+=("${service%.service}")
  done < <(boot_links | comm -13 "$scratch/links" -)
  [ ${#disabled[@]} = 0 ] || echo "these new services are neither started nor enabled: $(printf '%s\n' "${disabled[@]}" | sort -u | xargs)"
}

# Not in /tmp, which may be mounted noexec.
scratch=$(mktemp -d "${DPKG_ROOT:-}/var/lib/conclave-dev.XXXXXX")
readonly scratch
present_packages >"$scratch/packages"
boot_links >"$scratch/links"
trap 'disable_new_services; rm -rf "$scratch"' EXIT
# With these traps the shell waits for apt to end before it looks for new links.
trap 'exit 130' INT TERM HUP

# Packages start and restart services through these two programs. Unlike a policy-rc.d, a search path affects only this installation.
mkdir "$scratch/bin"
ln -s /bin/true "$scratch/bin/invoke-rc.d"
ln -s /bin/true "$scratch/bin/deb-systemd-invoke"
export DEBIAN_FRONTEND=noninteractive SYSTEMD_OFFLINE=1 NEEDRESTART_SUSPEND=1
install=(apt-get install -y -qq --no-install-recommends --no-remove -o "DPkg::Path=$scratch/bin:/usr/sbin:/usr/bin:/sbin:/bin")

timeout --foreground "$INSTALL_SECONDS" apt-get update -qq
# The user may have built such a library by hand, so the build or the test decides whether it is missing.
candidates=$(apt-cache policy "$@" 2>/dev/null | awk '/^[^ ]/ { name = $1 } $1 == "Candidate:" && $2 != "(none)" { print name }') || true
offered=()
for package in "$@"; do
  if [ -f "$package" ] || grep -qxF -e "$package:" -e "${package%:*}:" <<<"$candidates"; then
    offered+=("$package")
  else
    echo "apt has no package $package; going on without it"
  fi
done
[ ${#offered[@]} -gt 0 ] || exit 0
set -- "${offered[@]}"
count=$("${install[@]}" --simulate "$@" | awk '/^Inst / { count++ } END { print count + 0 }')
echo "packages to install, with all dependencies: $count"
timeout --foreground "$INSTALL_SECONDS" "${install[@]}" "$@" >/dev/null
