# Cross-compiles for arm64 with clang, because Debian's cross GCC is too old. CMAKE_SYSROOT must name a directory with Debian's arm64
# packages and GCC's runtime, which dev.d/arm64.sh unpacks. The code generators flatc and protoc are the builder's.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_C_COMPILER clang-22)
set(CMAKE_CXX_COMPILER clang++-22)
file(GLOB gcc_runtime "${CMAKE_SYSROOT}/usr/lib/gcc/aarch64-conda-linux-gnu/*")
foreach(language C CXX)
  set(CMAKE_${language}_COMPILER_TARGET aarch64-linux-gnu)
  set(CMAKE_${language}_FLAGS_INIT "\"--gcc-install-dir=${gcc_runtime}\"")
endforeach()

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
foreach(kind LIBRARY INCLUDE PACKAGE)
  set(CMAKE_FIND_ROOT_PATH_MODE_${kind} ONLY)
endforeach()
set(ENV{PKG_CONFIG_SYSROOT_DIR} "${CMAKE_SYSROOT}")
set(ENV{PKG_CONFIG_LIBDIR} "${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig")

# The processor of AWS Graviton 2. QEMU's default also authenticates pointers, which makes it several times slower.
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64 -cpu neoverse-n1 -L "${CMAKE_SYSROOT}")
