# The programs that ./dev bench runs, and their own tests.

# The load generator.
conclave_program(conclave-bench load NO_INSTALL OPTIMISE -O2 PRIVATE_LIBS nlohmann_json::nlohmann_json)

# conclave_bench_program(NAME FOLDER LIBRARY...)
function(conclave_bench_program name folder)
  file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.cpp)
  conclave_test_program(${name} ${sources} LIBS conclave_command_line ${ARGN})
  target_compile_definitions(${name} PRIVATE CONCLAVE_VERSION="${PROJECT_VERSION}")
  conclave_optimise(${name} -O1)
endfunction()

# The lower bound of a replicated write: the messages and flushes of one put, and nothing else.
conclave_bench_program(conclave-least-chain chain)
# A scheduler, agents that only pretend to work, and a user.
conclave_bench_program(conclave-scheduler-bench scheduler/src conclave_recipes conclave_scheduler)
# The time in which a lock or a queue item changes hands.
conclave_test_program(conclave-handover-bench cloud/native/main.cpp LIBS conclave_recipes)

# Benchmarks of single functions, private ones too. ./dev bench micro installs Google Benchmark and builds them.
find_package(benchmark QUIET)
if(benchmark_FOUND)
  conclave_bench_program(conclave-micro micro conclave_storage conclave_session_core benchmark::benchmark)
  conclave_optimise(conclave-micro -O3)
  set_target_properties(conclave-micro PROPERTIES EXCLUDE_FROM_ALL ON)
  target_include_directories(conclave-micro PRIVATE "${conclave_SOURCE_DIR}/server/mvcc/src" "${conclave_SOURCE_DIR}/clients/cpp/core/src")
endif()

conclave_test(bench self_test RELEASE IDLE LAYERS load)
conclave_script_test(bench_compare self_test/compare_test.py RELEASE)
set_property(TEST bench_compare PROPERTY ENVIRONMENT_MODIFICATION "PYTHONPATH=path_list_append:${conclave_SOURCE_DIR}/tests")
# Fails if an operation of any protocol has no row in ./dev bench operations.
conclave_command_test(bench_operations IMPORTS . COMMAND /usr/bin/python3 -m bench.operations --list)
conclave_script_test(bench_least_chain self_test/least_chain.sh RELEASE ARGS $<TARGET_FILE:conclave-least-chain> "${CMAKE_CURRENT_BINARY_DIR}")
conclave_script_test(bench_slow_disk self_test/slow_disk.sh RELEASE ARGS $<TARGET_FILE:conclave-slow-disk> "${CMAKE_CURRENT_BINARY_DIR}")
