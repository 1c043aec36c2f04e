# shellcheck shell=bash
# Debian 13 has this library, but Debian 12 does not. Every optional dependency is off, whatever the builder has installed:
# sd_notify, sd-bus and writing to the journal need none.
mapfile -t without < <(sed -nE "s/^option\('([^']+)', type : 'combo', choices : \['auto', 'true', 'false'\].*/-D\1=false/p" meson_options.txt)
cat >machine.ini <<END
[binaries]
c = '$CC'
ar = '$AR'
pkgconfig = 'pkg-config'
[host_machine]
system = 'linux'
cpu_family = '${HOST%%-*}'
cpu = '${HOST%%-*}'
endian = 'little'
END
unset CXX
CFLAGS="$CFLAGS -O1" meson setup out --cross-file machine.ini --buildtype plain -Dmode=release -Dstatic-libsystemd=pic \
  -Dtests=false -Dtranslations=false -Defi=false -Ddns-over-tls=false "${without[@]}"
ninja -C out -j "$JOBS" version.h
ninja -C out -j "$JOBS" libsystemd.a
cp out/libsystemd.a "$PREFIX/lib"
