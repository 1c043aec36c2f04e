cmake_minimum_required(VERSION 4.4)
project(conclave VERSION 0.6.0 LANGUAGES CXX C)

# In a build of one's own (FetchContent, add_subdirectory) only the client and the recipes are built, with the targets that
# find_package gives: conclave::client, conclave::client_asio and conclave::c. Nothing is set outside of this folder.
include(cmake/compiler.cmake)

# A libstdc++ that was built for a glibc before 2.30, as conda-forge's is, waits on a condition variable by the time of day. If that
# is set back by an hour, a timed wait lasts an hour longer. The code is all in headers, so this macro chooses the monotonic clock.
set(CONCLAVE_MONOTONIC_WAITS _GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)
add_compile_definitions(${CONCLAVE_MONOTONIC_WAITS})

if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bin")
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release)
  endif()
  set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g1")
  set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)  # packages need no tests
endif()
# Packagers of the client libraries turn the first off, and so does pip.
include(CMakeDependentOption)
cmake_dependent_option(CONCLAVE_PROGRAMS "Build the server, the tools and the tests, beside the client libraries" ON PROJECT_IS_TOP_LEVEL OFF)
# A compiler that is not known here yet must not stop those who only use conclave.
option(CONCLAVE_WERROR "Treat the warnings of g++ as errors" ${CONCLAVE_PROGRAMS})

# The sources of a target are compiled together, some at a time, which takes less than half of the processor time: most of it is spent
# on the headers they share. Names in anonymous namespaces are therefore unique within a target. Without it a missing include is found,
# which the preset debug does.
option(CONCLAVE_UNITY "Compile the sources of a target of conclave in batches" ON)
set(CMAKE_UNITY_BUILD ${CONCLAVE_UNITY})
set(CMAKE_UNITY_BUILD_BATCH_SIZE 16)

# How many KiB g++ takes before it looks for memory that it can use again. With batches of sources it would do so all the time, which costs
# a tenth of the processor time.
set(HEAP "--param=ggc-min-heapsize=500000")

find_program(CCACHE ccache)
if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # With names relative to the tree, so that a second clone finds what the first one compiled. The last two settings are for
  # precompiled headers (cmake/precompiled.cmake); no source uses __DATE__ or __TIME__.
  set(CACHED "${CMAKE_COMMAND}" -E env "CCACHE_BASEDIR=${CMAKE_SOURCE_DIR}" "CCACHE_IGNOREOPTIONS=${HEAP}"
    CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_PCH_EXTSUM=1 "${CCACHE}")
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CACHED})
  set(CMAKE_C_COMPILER_LAUNCHER ${CACHED})
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # Names of files in assertions, too, are relative to the tree.
  add_compile_options("-fmacro-prefix-map=${conclave_SOURCE_DIR}/=" "$<$<COMPILE_LANGUAGE:CXX>:${HEAP}>")
endif()

include(cmake/search_path.cmake)
include(cmake/arm64.cmake)
include(cmake/dependencies.cmake)
include(GNUInstallDirs)
include(cmake/warnings.cmake)
include(cmake/sanitizers.cmake)
include(cmake/hardening.cmake)
include(cmake/flatc.cmake)
include(cmake/precompiled.cmake)
include(cmake/layer.cmake)
include(cmake/asio.cmake)

add_subdirectory(common)
add_subdirectory(clients)
add_subdirectory(recipes)
include(cmake/install.cmake)
if(NOT CONCLAVE_PROGRAMS)
  return()
endif()

add_subdirectory(ctl)
add_subdirectory(server)
foreach(example locksmith scheduler discovery)
  add_subdirectory(examples/${example})
endforeach()
include(cmake/package.cmake)
include(cmake/wheel.cmake)

enable_testing()
add_subdirectory(tests)
