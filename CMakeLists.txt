cmake_minimum_required(VERSION 3.24)
project(conclave VERSION 0.1.0 LANGUAGES CXX C)

# In a build of one's own (FetchContent, add_subdirectory) only the client and the recipes are built, with the targets that
# find_package gives: conclave::client, conclave::client_asio and conclave::c. Nothing is set outside of this folder.
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bin")
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release)
  endif()
  set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g1")
  set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)  # packages need no tests
endif()

# The sources of a target are compiled together, some at a time, which takes less than half of the processor time: most of it is spent
# on the headers they share. Names in anonymous namespaces are therefore unique within a target. Without it a missing include is found,
# which the builds with sanitizers do.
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

find_package(Threads REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(nlohmann_json REQUIRED)
find_program(FLATC flatc REQUIRED)

include(cmake/warnings.cmake)
include(cmake/sanitizers.cmake)
include(cmake/flatc.cmake)
include(cmake/precompiled.cmake)
include(cmake/layer.cmake)
include(cmake/protoc.cmake)
include(cmake/asio.cmake)

# Layers, in dependency order. An edge not in cmake/layers.txt fails here.
conclave_layer(NAME base DIR base PURE)
# The one file of a pure layer that may write to standard error is an object of its own, so that the check can tell it apart.
set_source_files_properties("${conclave_SOURCE_DIR}/base/src/assert.cpp" PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# What both ends of a connection need beside sockets: names looked up, TLS whose files are followed.
conclave_layer(NAME net DIR net DEPENDS base PUBLIC_LIBS conclave_asio OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
add_subdirectory(protocol)
add_subdirectory(clients/cpp)
add_subdirectory(recipes)
add_subdirectory(clients/c)
include(cmake/install.cmake)
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

find_package(absl CONFIG REQUIRED)
find_library(WIREDTIGER wiredtiger REQUIRED)
conclave_layer(NAME v2_nodes DIR protocol/v2_nodes PURE DEPENDS base)
conclave_layer(NAME raft DIR server/raft PURE DEPENDS base)
conclave_layer(NAME mvcc DIR server/mvcc PURE DEPENDS base PRIVATE_LIBS absl::btree absl::flat_hash_set)
conclave_layer(NAME engine DIR server/engine PURE DEPENDS base raft mvcc)
conclave_layer(NAME codec DIR server/codec PURE DEPENDS base protocol raft mvcc engine)
conclave_layer(NAME storage DIR server/storage DEPENDS base raft mvcc engine codec
  PRIVATE_LIBS ${WIREDTIGER} Threads::Threads absl::btree absl::flat_hash_map)
conclave_layer(NAME transport DIR server/transport DEPENDS base protocol raft mvcc engine codec
  PUBLIC_LIBS OpenSSL::SSL OpenSSL::Crypto Threads::Threads PRIVATE_LIBS conclave_net conclave_asio absl::flat_hash_map absl::flat_hash_set)

# Ninja begins with what comes first. The longest batches (server/http, after what generates its headers, and tools/ctl) come before the
# short ones, or one processor would wait for them at the end.
foreach(part server/http/core grpc server/dashboard server/http tools/ctl server/app command_line http backup server/telemetry
    bench examples/locksmith examples/scheduler examples/discovery)
  add_subdirectory(${part})
endforeach()

# Large layers are one batch each, because a second one costs 4 to 9 s for the same headers and templates. mvcc, where most
# changes begin, keeps its small batches.
foreach(layer raft engine codec storage recipes_core ctl gateway app client_c scheduler_core scheduler_program discovery_program)
  set_target_properties(conclave_${layer} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
endforeach()

include(cmake/package.cmake)

enable_testing()
add_subdirectory(tests)
