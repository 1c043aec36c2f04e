# Benchmarks of single functions, with Google Benchmark. Built only when asked for: ninja conclave-micro.
find_package(benchmark QUIET)
if(NOT benchmark_FOUND)
  message(STATUS "conclave-micro: Google Benchmark (libbenchmark-dev) is not there")
  return()
endif()
file(GLOB micro_sources CONFIGURE_DEPENDS *.cpp *.hpp)
add_executable(conclave-micro EXCLUDE_FROM_ALL ${micro_sources})
# What is private to a layer is measured too.
target_include_directories(conclave-micro PRIVATE "${CMAKE_SOURCE_DIR}/server/mvcc/src" "${CMAKE_SOURCE_DIR}/clients/cpp/core/src")
target_link_libraries(conclave-micro PRIVATE conclave_storage conclave_codec conclave_session_core benchmark::benchmark)
conclave_warnings(conclave-micro)
