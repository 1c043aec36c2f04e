# The settings of every build for arm64, native or cross. docs/internals/arm64.md has the reasons.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  return()
endif()

# Members of both architectures must compute the same results. By default arm64 has an unsigned char, and rounds a * b + c only once.
add_compile_options(-fsigned-char -ffp-contract=off)
# g++ would print pages of notes about calling conventions that changed in its version 10.
add_compile_options(-Wno-psabi)

if(NOT CONCLAVE_PROGRAMS)
  return()
endif()
set(wiredtiger "${conclave_SOURCE_DIR}/build/arm64-libraries/wiredtiger")  # made by dev.d/arm64.sh
if(EXISTS "${wiredtiger}")
  list(PREPEND CMAKE_PREFIX_PATH "${wiredtiger}")
  if(CMAKE_CROSSCOMPILING)
    list(APPEND CMAKE_FIND_ROOT_PATH "${wiredtiger}")
  endif()
else()
  message(WARNING "On arm64, WiredTiger 3.2.1 can corrupt data unless it has the memory barriers that deploy/archive/recipes/wiredtiger.sh "
    "adds. On Debian, ./dev build provides such a library. Elsewhere, add them to the WiredTiger that you build with.")
endif()
