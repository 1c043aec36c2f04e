# The hardening flags of Debian 13 (dpkg-buildflags with hardening=+all), for everything that ships. A project that builds conclave's
# client as a part of itself keeps its own flags, and the sanitizers do not see through fortified calls.
if(NOT PROJECT_IS_TOP_LEVEL OR CONCLAVE_SANITIZE OR CONCLAVE_FUZZ)
  return()
endif()

set(CONCLAVE_HARDENING -fstack-protector-strong -fstack-clash-protection -Wformat -Werror=format-security)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  list(APPEND CONCLAVE_HARDENING -fcf-protection)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  list(APPEND CONCLAVE_HARDENING -mbranch-protection=standard)
endif()
# Fortification needs optimisation. Some compilers predefine the macro, and a packager may have chosen a level already.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT CMAKE_CXX_FLAGS MATCHES "_FORTIFY_SOURCE")
  list(APPEND CONCLAVE_HARDENING -U_FORTIFY_SOURCE -Wp,-D_FORTIFY_SOURCE=2)
endif()
add_compile_options(${CONCLAVE_HARDENING})
add_link_options(LINKER:-z,relro,-z,now)
