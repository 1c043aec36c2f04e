# Cross-compiles for arm64 with Debian's cross compiler. CMAKE_SYSROOT must name a directory with Debian's arm64 packages, which
# dev.d/arm64.sh unpacks. The code generators flatc and protoc are the builder's.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_C_COMPILER aarch64-linux-gnu-gcc)
set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
foreach(kind LIBRARY INCLUDE PACKAGE)
  set(CMAKE_FIND_ROOT_PATH_MODE_${kind} ONLY)
endforeach()
set(ENV{PKG_CONFIG_SYSROOT_DIR} "${CMAKE_SYSROOT}")
set(ENV{PKG_CONFIG_LIBDIR} "${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig")

# The cross compiler prefers its own copies of glibc and libstdc++, which get no security updates. -B puts those of the root first.
file(GLOB gcc_libraries "${CMAKE_SYSROOT}/usr/lib/gcc/aarch64-linux-gnu/*")
foreach(kind EXE SHARED MODULE)
  set(CMAKE_${kind}_LINKER_FLAGS_INIT "\"-B${gcc_libraries}\" \"-B${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu\"")
endforeach()

# The processor of AWS Graviton 2. QEMU's default also authenticates pointers, which makes it several times slower.
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64 -cpu neoverse-n1 -L "${CMAKE_SYSROOT}")
