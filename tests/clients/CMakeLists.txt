conclave_test(session_core cpp/core UNIT LAYERS session_core INTERNALS session_core)
conclave_test(client cpp UNIT FORKS LAYERS client)

# The C library: programs compiled as C11 against its header and shared library alone, and run against real members.
conclave_test(client_c c TIMEOUT 600 RUNS conclaved)
target_compile_definitions(client_c_test PRIVATE CONCLAVE_BIN_DIR="${bin}")
if(NOT CONCLAVE_SANITIZE)  # valgrind cannot run what a sanitizer has instrumented
  target_compile_definitions(client_c_test PRIVATE CONCLAVE_VALGRIND="/usr/bin/valgrind")
endif()
file(GLOB programs CONFIGURE_DEPENDS c/programs/*.c c/programs/*.cpp)
foreach(program IN LISTS programs)
  cmake_path(GET program STEM stem)
  add_executable(c_${stem} "${program}")
  target_link_libraries(c_${stem} PRIVATE conclave_shared Threads::Threads)
  target_compile_options(c_${stem} PRIVATE -Wall -Wextra -pedantic -Werror)
  set_target_properties(c_${stem} PROPERTIES C_STANDARD 11 C_STANDARD_REQUIRED ON C_EXTENSIONS OFF RUNTIME_OUTPUT_DIRECTORY "${bin}/client_c")
  add_dependencies(client_c_test c_${stem})
endforeach()

# The exported symbols and the binary interface, against the record in clients/c/abi.
conclave_script_test(client_c_abi c/abi.py ARGS --cc "${CMAKE_C_COMPILER}" $<TARGET_FILE:conclave_shared>)
conclave_script_test(client_c_abi_checker c/abi.py ARGS --cc "${CMAKE_C_COMPILER}" --self-test)

# The reference pages of C and C++ are complete and free of warnings.
conclave_script_test(doxygen "${conclave_SOURCE_DIR}/docs/doxygen/check.sh" ARGS doxygen)

# The Python package, as it is in the tree. NAME_test.py is the test python_NAME, with the options in the variable python_NAME_options.
set(python_cancellation_options TIMEOUT 600)
set(python_interpreter_lock_options ALONE)
set(python_frameworks_options RELEASE)
set(python_wheel_options RELEASE)
file(GLOB scripts CONFIGURE_DEPENDS python/*_test.py)
foreach(script IN LISTS scripts)
  string(REGEX REPLACE ".*/(.*)_test\\.py$" "python_\\1" name "${script}")
  if(thread_sanitizer AND name MATCHES "^python_(client|locks)$")
    # These start no other Python, so a preloaded runtime lets the sanitizer watch the client library too.
    conclave_command_test(${name} PYTHON_PACKAGE COMMAND env "CONCLAVE_LIBRARY=$<TARGET_FILE:conclave_shared>"
      /usr/bin/ld.so --preload libtsan.so.2 /usr/bin/python3 "${script}" "${bin}")
  else()
    conclave_script_test(${name} "${script}" PYTHON_PACKAGE ${${name}_options} ARGS "${bin}")
  endif()
endforeach()

conclave_script_test(packaging_python_from_git python/from_git.py RELEASE TIMEOUT 3600 ${in_one_preset} ARGS "${bin}")

# The thin clients. They need Go or Node, so even their unit tests are not in the quick suite.
conclave_script_test(go_unit go/unit_test.py TIMEOUT 900 ARGS "${conclave_BINARY_DIR}")
conclave_script_test(go_install go/install_test.py RELEASE TIMEOUT 900 ARGS "${bin}")
conclave_command_test(js_unit COMMAND node "${CMAKE_CURRENT_SOURCE_DIR}/js/client_test.mjs")
conclave_command_test(js_service COMMAND node "${CMAKE_CURRENT_SOURCE_DIR}/js/service_test.mjs")
conclave_command_test(js_timelines COMMAND node "${CMAKE_CURRENT_SOURCE_DIR}/js/timelines_test.mjs")
conclave_script_test(js_install js/install_test.py RELEASE ARGS "${bin}")
# go_unit compiles Go's standard library for the race detector, which all of these would otherwise do at once.
foreach(name workload moments)
  conclave_script_test(scenarios_${name} scenarios/${name}_test.py TIMEOUT 900 PYTHON_PACKAGE SHARDS 2 AFTER go_unit ARGS "${bin}")
endforeach()
foreach(name operations recovery)
  conclave_script_test(scenarios_${name} scenarios/${name}_test.py RELEASE TIMEOUT 900 PYTHON_PACKAGE SHARDS 2 AFTER go_unit ARGS "${bin}")
endforeach()
# Hundreds of TLS handshakes, or megabytes of JSON under the race detector, must fit into one call's timeout.
conclave_script_test(scenarios_service scenarios/service_test.py RELEASE TIMEOUT 900 PYTHON_PACKAGE SHARDS 2 AFTER go_unit
  ALONE_CASES burst_through_a_proxy ARGS "${bin}")
conclave_script_test(scenarios_keys scenarios/keys_test.py TIMEOUT 900 PYTHON_PACKAGE SHARDS 2 AFTER go_unit
  ALONE_CASES large_prefix ARGS "${bin}")
conclave_script_test(scenarios_native_suites scenarios/native_suites_test.py TIMEOUT 900 AFTER go_unit ARGS "${bin}")
conclave_test_program(cpp_driver scenarios/cpp_driver.cpp LIBS conclave_recipes nlohmann_json::nlohmann_json)
# A member must load its snapshot within the seven seconds that etcd's client waits there.
conclave_script_test(scenarios_drill scenarios/drill_test.py RELEASE TIMEOUT 900 PYTHON_PACKAGE BUSY AFTER go_unit ALONE_CASES snapshot_that_loads
  ARGS "${bin}")
