#!/bin/bash
# installer install|install-for-bundle|uninstall [ROOT]: does for the archive what dpkg and deploy/debian do for the packages.
# `conclavectl setup` runs it, and shows its output. With ROOT it writes below that directory, and leaves the running systemd alone.
# Exit status 2 means that it has refused, and has changed no installed file.
#
# After an interruption it can be run again: each file is listed before it is written, and replaced by a rename. The archive's
# checksums are recorded last, so a repetition still restarts the units.
set -euo pipefail
shopt -s nullglob inherit_errexit
umask 022
export LC_ALL=C

# Flatcar's /usr/local is read-only. locksmithd and conclavectl know this path too.
readonly PREFIX=/opt/conclave
readonly UNITS=/etc/systemd/system LINKS=/usr/local/bin PROFILE=/etc/profile.d/conclave.sh
readonly STAMP='# Installed by conclavectl, which upgrades this file unless you edit it. Checksum:'
readonly SYSTEMD_MIN=247 SYSTEMD_WITH_KEY_DIRECTORIES=251
action=${1:-} root=${2:+$(realpath -m -- "$2")}
archive=$(realpath -- "${BASH_SOURCE[0]%/*}/../..")
readonly action root archive
readonly target=$root$PREFIX
readonly state=$target/.installed
readonly staging=$state/staging

refuse() { echo "$*" >&2; exit 2; }
fail() { echo "$*" >&2; exit 1; }
exists() { [ -e "$1" ] || [ -L "$1" ]; }
has_systemd() { [ -z "$root" ] && [ -d /run/systemd/system ]; }
version_in() { "$1/bin/conclavectl" --version 2>/dev/null | grep -o -m 1 -E '[0-9]+\.[0-9]+\.[0-9]+' || true; }
systemd_version() { systemctl --version | sed -n '1s/^systemd \([0-9]*\).*/\1/p'; }
is_systemd_before() { [ -z "$root" ] && [ "$(systemd_version)" -lt "$1" ]; }
archive_files() { cut -c 67- "$archive/SHA256SUMS"; }

lock() {
  exec 9<"$state"
  flock --nonblock 9 || refuse "another installation is changing $target; wait until it has ended"
}

# Files in /etc may be the administrator's. Ours begin with the checksum of their other lines.
stamp() { sed -i "1i $STAMP $(cksum <"$1")" "$1"; }
is_unchanged() {
  local first
  [ -f "$1" ] && [ ! -L "$1" ] && { read -r first && [ "$first" = "$STAMP $(cksum)" ]; } <"$1"
}
is_own_link() { [ -L "$1" ] && [ "$(readlink "$1")" = "$PREFIX/bin/${1##*/}" ]; }

# copy SOURCE DESTINATION. The copy is made in its directory, whose SELinux label it thereby gets.
copy() {
  [ -d "${2%/*}" ] || mkdir -p "${2%/*}"
  dd if="$1" of="$2.part" conv=fsync status=none
  mv -f -T "$2.part" "$2"
}

# Prints the units among the listed files that run the archive's programs, whether or not they were edited.
units_among() {
  local file
  while read -r file; do
    if [[ $file == lib/systemd/system/* ]] && grep -q -s "^ExecStart=.*$PREFIX/" "$root$UNITS/${file##*/}"; then echo "${file##*/}"; fi
  done
}

check_machine() {
  local name missing=()
  # Flatcar has a locksmithctl of its own, so that name proves nothing.
  for name in conclaved conclavectl conclave-discovery conclave-scheduler locksmith-fleetlock; do
    if [ -e "$root/usr/bin/$name" ] && ! is_own_link "$root/usr/bin/$name"; then
      refuse "$root/usr/bin/$name shows that conclave's packages are installed; use their conclavectl, or remove them first (do not purge them)"
    fi
  done
  # The units' hooks need some of these only when a certificate is renewed.
  for name in cmp find flock grep mountpoint nsenter sed systemctl systemd-sysusers unshare xargs; do
    command -v "$name" >/dev/null || missing+=("$name")
  done
  [ ${#missing[@]} = 0 ] || refuse "install these commands first: ${missing[*]}"
  [ ! -e "$target" ] || [ -O "$target" ] || refuse "$target belongs to another user, who could replace programs that run as root; move it away"
  ! is_systemd_before $SYSTEMD_MIN || refuse "the units need systemd $SYSTEMD_MIN or later for their keys, but this machine has $(systemd_version)"
}

# A forgotten folder must not undo an upgrade when its conclavectl installs renewed certificates.
check_not_older() {
  local own installed
  own=$(version_in "$archive") installed=$(version_in "$target")
  printf '%s\n' "$installed" "$own" | sort --version-sort --check=quiet ||
    refuse "this archive has version $own, but $installed is installed; install the bundle with $PREFIX/bin/conclavectl"
}

# Copies the archive into the current directory. It is the copy that is checked, so the original cannot change afterwards.
stage() {
  local file problems
  [ -s "$archive/SHA256SUMS" ] || refuse "$archive/SHA256SUMS is empty; unpack the archive again"
  while read -r file; do
    [ -e "$archive/$file" ] || refuse "$archive lacks $file; unpack the archive again"
  done < <(archive_files)
  # A list that was cut short has only right checksums. The archive's folders then have files that it lacks.
  file=$(cd "$archive" && find bin etc lib libexec share -type f 2>/dev/null | grep -vxF -f <(archive_files) | sed -n 1p) || true
  [ -z "$file" ] || refuse "$archive/SHA256SUMS lacks $file; unpack the archive again, into an empty folder"
  problems=$(cd "$archive" && archive_files | xargs -d '\n' cp --parents -t "$staging" 2>&1) ||
    refuse "cannot copy the archive to $target: ${problems%%$'\n'*}"
  problems=$(sha256sum --check --strict --quiet "$archive/SHA256SUMS" 2>&1) ||
    refuse "$archive was changed or is incomplete (${problems%%$'\n'*}); unpack the archive again"
  chmod -R u=rwX,go=rX .
  chmod 755 bin/* libexec/*/* lib/locksmith/steps.d/* share/conclave/{steps,actions}/*
}

# name_keys UNIT: for a systemd that cannot load a directory of credentials. With their defaults, the files of a bundle are optional.
name_keys() {
  local name lines='' names=(ca.pem client.pem client.key connection.toml)
  [[ $1 != */conclaved.service ]] || names=(ca.pem crl.pem member.pem member.key root.password)
  for name in "${names[@]}"; do lines+="\\nLoadCredential=tls_$name:\\1/$name\\nSetCredential=tls_$name:none"; done
  sed -i -E -e "s|^LoadCredential=tls:(.*)|# Before version $SYSTEMD_WITH_KEY_DIRECTORIES it passes only the files that are named.$lines|" \
    -e 's|%d|/run/credentials/%n|' "$1"
}

relocate() {
  local unit
  sed -i -E "s#/usr/((bin|libexec|share)/(conclave|locksmith))#$PREFIX/\\1#g" lib/systemd/system/* etc/*/* share/conclave/{steps,actions}/*
  # Hooks and checks call the programs by name. Steps do too, and locksmithctl runs them outside of any unit.
  sed -i "/^\\[Service\\]/a Environment=PATH=$PREFIX/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" lib/systemd/system/*
  sed -i "1a PATH=$PREFIX/bin:\$PATH" lib/locksmith/steps.d/*
  if is_systemd_before $SYSTEMD_WITH_KEY_DIRECTORIES; then
    for unit in lib/systemd/system/*; do name_keys "$unit"; done
  fi
  for unit in lib/systemd/system/* share/conclave/profile.sh; do stamp "$unit"; done
}

# systemd may run only files that are labelled as programs. restorecon would not do where /opt leads to /var/opt, unless the policy
# knows of that link.
label() {
  [ -z "$root" ] && [ -e /sys/fs/selinux/enforce ] || return 0
  chcon -R -t bin_t bin libexec lib/locksmith share/conclave/{steps,actions} || [ "$(</sys/fs/selinux/enforce)" = 0 ] ||
    refuse "cannot give the programs the SELinux type bin_t, which systemd needs to run them"
}

move_into_place() {
  local folder file files
  touch "$state/files"
  archive_files | sort -u - "$state/files" | copy /dev/stdin "$state/files"
  sync --file-system .
  find . -type d -print0 | (cd "$target" && xargs -0 install -d -m 755)
  find . -type d | while read -r folder; do
    files=()
    for file in "$folder"/* "$folder"/.[!.]*; do [ -d "$file" ] || files+=("$file"); done
    [ ${#files[@]} = 0 ] || mv -f -t "$target/$folder" "${files[@]}"
  done
}

# remove_outside PATH
remove_outside() {
  if is_unchanged "$1"; then rm "$1"; elif exists "$1"; then echo "Kept your own $1."; fi
}

# remove_files LIST: takes paths below the prefix, one on each line, and also removes their units and links.
remove_files() {
  local file units
  [ -n "$1" ] || return 0
  mapfile -t units < <(units_among <<<"$1")
  if has_systemd && [ ${#units[@]} != 0 ]; then
    systemctl stop "${units[@]}" || fail "cannot stop the units, so their files were not removed"
    # Nothing else would clear what crash-hook has reported. Most of these units do not exist.
    systemctl reset-failed "${units[@]}" "${units[@]/%.service/-crashed.service}" 2>/dev/null || true
  fi
  for file in "${units[@]}"; do
    rm -f "$root$UNITS"/*.wants/"$file"
    remove_outside "$root$UNITS/$file"
    if has_system_unit "$file"; then echo "The operating system's own $file may start at the next boot."; fi
  done
  while read -r file; do
    if [[ $file == bin/* ]] && [ -w "$root$LINKS" ] && is_own_link "$root$LINKS/${file#bin/}"; then rm "$root$LINKS/${file#bin/}"; fi
  done <<<"$1"
  xargs -d '\n' rm -f -- <<<"$1"
  # A folder stays if it has other files, and may be gone after an interruption.
  sed -n 's|/[^/]*$||p' <<<"$1" | sort -u -r | xargs -r -d '\n' rmdir --parents 2>/dev/null || true
}

has_system_unit() { [ -e "$root/usr/lib/systemd/system/$1" ] || [ -e "$root/lib/systemd/system/$1" ]; }

# install_outside FILE PATH
install_outside() {
  if ! exists "$2" || is_unchanged "$2"; then copy "$1" "$2"; else echo "Kept your own $2; conclave's is $PREFIX/$1."; fi
}

install_units() {
  local file unit
  for file in lib/systemd/system/*; do
    unit=${file##*/}
    # Flatcar's locksmithd is enabled, so ours would take over the reboots without being asked.
    if has_system_unit "$unit" && ! exists "$root$UNITS/$unit"; then
      echo "Kept the operating system's own $unit. To replace it, stop it and copy $PREFIX/$file to $UNITS."
    else
      install_outside "$file" "$root$UNITS/$unit"
    fi
  done
}

# sudo and ssh commands read no profile.
link_programs() {
  local file link
  if [ ! -w "$root$LINKS" ]; then
    echo "The programs are in the PATH of new logins. For this shell, run: . $PROFILE"
    return
  fi
  for file in bin/*; do
    link=$root$LINKS/${file#bin/}
    exists "$link" || ln -s "$PREFIX/$file" "$link"
    is_own_link "$link" || echo "Kept your own $link; conclave's is $PREFIX/$file."
  done
}

restart_units() {
  local unit failed=()
  for unit in $(units_among <"$state/files"); do
    systemctl is-active --quiet "$unit" || continue
    if [ "$unit" = conclaved.service ]; then
      # Members restart one at a time, in an order that only the operator knows.
      echo "conclaved was not restarted. Run 'conclavectl upgrade check', then 'systemctl restart conclaved' on one member at a time."
    elif systemctl restart "$unit"; then
      echo "Restarted ${unit%.service}."
    else
      failed+=("$unit")
    fi
  done
  [ ${#failed[@]} = 0 ] || fail "the programs are installed, but ${failed[*]} did not start again; see \`journalctl -u ${failed[0]}\`"
}

install_archive() {
  local file obsolete
  mkdir -p "$state"
  lock
  trap 'rm -rf "$staging"; rmdir "$state" "$target" 2>/dev/null || true' EXIT
  rm -rf "$staging"
  mkdir "$staging"
  cd "$staging"
  stage
  relocate
  label
  cmp -s "$archive/SHA256SUMS" "$state/checksums" || rm -f "$state/checksums"
  move_into_place
  cd "$target"
  obsolete=$(archive_files | sort | comm -13 - "$state/files")
  remove_files "$obsolete"
  archive_files | copy /dev/stdin "$state/files"
  for file in etc/*/*; do exists "$root/$file" || copy "$file" "$root/$file"; done
  cat lib/sysusers.d/* | SYSTEMD_LOG_LEVEL=warning systemd-sysusers ${root:+--root="$root"} -
  echo "Installed conclave $(version_in "$archive") in $target."
  install_units
  install_outside share/conclave/profile.sh "$root$PROFILE"
  link_programs
  sync --file-system . "$root/etc"
  if has_systemd; then
    systemctl daemon-reload
    [ -e "$state/checksums" ] || restart_units
  fi
  copy "$archive/SHA256SUMS" "$state/checksums"
  # This file marks an archive that is not installed yet, and the archive may have been unpacked right here.
  [ ! "$archive" -ef . ] || rm SHA256SUMS
}

uninstall_archive() {
  [ -e "$state/files" ] || refuse "no archive is installed in $target"
  lock
  cd "$target"
  remove_files "$(<"$state/files")"
  remove_outside "$root$PROFILE"
  if has_systemd; then systemctl daemon-reload; fi
  rm -r "$state"
  rmdir "$target" 2>/dev/null || echo "Kept $target, which has other files or is a link or a mount point."
  echo "Removed conclave's programs and units. The settings and keys in /etc, the data in /var/lib, and the users remain."
}

[ -n "$root" ] || [ $EUID = 0 ] || refuse "only root can install or remove the programs"
case $action in
  install) check_machine; install_archive ;;
  install-for-bundle) check_machine; check_not_older; install_archive ;;
  uninstall) uninstall_archive ;;
  *) refuse "run \`conclavectl setup install\` or \`conclavectl setup uninstall\` instead" ;;
esac
