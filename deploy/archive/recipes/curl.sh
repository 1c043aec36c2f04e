# shellcheck shell=bash
# Only HTTP and HTTPS. Without a CA bundle of its own, libcurl uses OpenSSL's, which runtime/authorities.cpp finds.
cmake -S . -B out -G Ninja -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSROOT="$ROOT" -DCMAKE_C_FLAGS="$CFLAGS -O1" \
  -DBUILD_SHARED_LIBS=OFF -DBUILD_CURL_EXE=OFF -DBUILD_TESTING=OFF -DBUILD_LIBCURL_DOCS=OFF -DBUILD_MISC_DOCS=OFF \
  -DPICKY_COMPILER=OFF -DHTTP_ONLY=ON -DCURL_USE_OPENSSL=ON -DUSE_NGHTTP2=ON \
  -DCURL_CA_BUNDLE=none -DCURL_CA_PATH=none -DCURL_CA_FALLBACK=ON \
  -DCURL_USE_LIBPSL=OFF -DCURL_USE_LIBSSH2=OFF -DUSE_LIBIDN2=OFF -DCURL_ZLIB=OFF -DCURL_BROTLI=OFF -DCURL_ZSTD=OFF \
  -DHAVE_POLL_FINE=1
# With select(), which curl 7 chooses if it cannot run its probe, a member with many connections could not reach its bucket.
grep -E '^#define HAVE_POLL(_FINE)? 1' out/lib/curl_config.h
ninja -C out -j "$JOBS" lib/libcurl.a
cp out/lib/libcurl.a "$PREFIX/lib"
