# The C library: programs compiled as C11 against its header and shared library alone, run against real members by client_c_test.
conclave_test(NAME client_c LAYERS client TIMEOUT 600)
set_tests_properties(client_c PROPERTIES COST 40)
target_link_libraries(client_c_test PRIVATE conclave_test_cluster)
target_compile_definitions(client_c_test PRIVATE CONCLAVE_BIN_DIR="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
add_dependencies(client_c_test conclaved)

# What is exported, and the binary interface, against the record in clients/c/abi (one architecture has one record).
find_package(Python3 REQUIRED COMPONENTS Interpreter)
find_program(ABIDIFF abidiff)
if(ABIDIFF AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  set(abi Python3::Interpreter "${CMAKE_CURRENT_SOURCE_DIR}/abi.py" --cc "${CMAKE_C_COMPILER}")
  add_test(NAME client_c_abi COMMAND ${abi} $<TARGET_FILE:conclave_shared>)
  add_test(NAME client_c_abi_checker COMMAND ${abi} --self-test)
  set_tests_properties(client_c_abi client_c_abi_checker PROPERTIES TIMEOUT 60)
endif()

# The reference pages of C and C++ are complete and free of warnings.
find_program(DOXYGEN doxygen)
if(DOXYGEN)
  add_test(NAME doxygen COMMAND "${CMAKE_SOURCE_DIR}/docs/doxygen/check.sh" "${DOXYGEN}")
  set_tests_properties(doxygen PROPERTIES TIMEOUT 60)
endif()

# Neither Python nor valgrind runs what a sanitizer has instrumented.
if(NOT CONCLAVE_SANITIZE)
  target_compile_definitions(client_c_test PRIVATE CONCLAVE_PYTHON="${Python3_EXECUTABLE}"
    CONCLAVE_SHARED_LIBRARY="$<TARGET_FILE:conclave_shared>")
endif()
find_program(VALGRIND valgrind)
if(VALGRIND AND NOT CONCLAVE_SANITIZE)
  target_compile_definitions(client_c_test PRIVATE CONCLAVE_VALGRIND="${VALGRIND}")
endif()

# conclave_c_program(NAME SOURCE): a program of a user of the C library.
function(conclave_c_program name source)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE conclave_shared Threads::Threads)
  target_compile_options(${name} PRIVATE -Wall -Wextra -pedantic -Werror)
  set_target_properties(${name} PROPERTIES C_STANDARD 11 C_STANDARD_REQUIRED ON C_EXTENSIONS OFF
    RUNTIME_OUTPUT_DIRECTORY "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/client_c")
  add_dependencies(client_c_test ${name})
endfunction()

file(GLOB programs CONFIGURE_DEPENDS programs/*.c programs/*.cpp)
foreach(program IN LISTS programs)
  cmake_path(GET program STEM stem)
  conclave_c_program(c_${stem} "${program}")
endforeach()
set_tests_properties(client_c PROPERTIES COST 40)
