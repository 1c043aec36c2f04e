#!/bin/bash
# bare_debian.sh DIRECTORY [option of mmdebstrap...]: makes a tree of this machine's Debian release that has nothing but apt. Needs root.
set -euo pipefail
shopt -s nullglob
readonly root=$1
# Installers write sources.list; images and mmdebstrap write a file that ends in debian.sources.
sources=(/etc/apt/sources.list.d/*debian.sources)
[ ${#sources[@]} -gt 0 ] || sources=(/etc/apt/sources.list)
mmdebstrap --variant=apt "${@:2}" "$(. /etc/os-release && printf '%s' "$VERSION_CODENAME")" "$root" "${sources[@]}"
# How this machine reaches its package archives holds inside, too.
cp /etc/resolv.conf /etc/hosts "$root/etc/"
for file in /etc/apt/apt.conf.d/*; do
  if grep -q '^Acquire' "$file"; then cp "$file" "$root/etc/apt/apt.conf.d/"; fi
done
[ ! -d /usr/local/share/ca-certificates ] || cp -r /usr/local/share/ca-certificates "$root/usr/local/share/"
