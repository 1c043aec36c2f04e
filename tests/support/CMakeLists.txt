add_library(conclave_test_main STATIC main.cpp)
find_package(Catch2 3 QUIET GLOBAL)
if(Catch2_FOUND)
  target_link_libraries(conclave_test_main PUBLIC Catch2::Catch2)
  set(catch <catch2/catch_all.hpp>)
else()
  set(catch <catch2/catch.hpp>)
endif()
conclave_precompile(tests ${CONCLAVE_STANDARD_HEADERS} <filesystem> <fstream> ${catch})

file(GLOB sources CONFIGURE_DEPENDS src/*.cpp)
add_library(conclave_test_support STATIC ${sources})
target_include_directories(conclave_test_support PUBLIC include)
target_link_libraries(conclave_test_support PUBLIC conclave_base)
conclave_warnings(conclave_test_support)
conclave_optimise(conclave_test_support -O2)  # its checkers replay long histories

# Real members and other processes.
add_library(conclave_test_cluster STATIC processes/cluster.cpp processes/process.cpp)
target_include_directories(conclave_test_cluster PUBLIC processes)
target_link_libraries(conclave_test_cluster PUBLIC conclave_client conclave_test_support)
conclave_warnings(conclave_test_cluster)
conclave_paths_for(processes/process.cpp)

# An HTTP client that sends any bytes.
add_library(conclave_test_http STATIC processes/raw_http.cpp)
target_include_directories(conclave_test_http PUBLIC processes)
target_link_libraries(conclave_test_http PUBLIC conclave_test_support OpenSSL::SSL OpenSSL::Crypto)
conclave_warnings(conclave_test_http)

# Delays the flushes of every program that is started under it.
add_executable(conclave-slow-disk faults/slow_disk.c)
target_compile_options(conclave-slow-disk PRIVATE -Wall -Wextra)

conclave_script_test(support_harness self_test/harness_test.py ARGS $<TARGET_FILE_DIR:conclave-slow-disk>)
conclave_test(support_test self_test UNIT LAYERS base)
