# The example programs under clients/*/examples and recipes/examples, compiled as their users compile them and run by examples_test.
conclave_test(NAME examples LAYERS client TIMEOUT 300)
target_link_libraries(examples_test PRIVATE conclave_test_cluster)
target_compile_definitions(examples_test PRIVATE CONCLAVE_BIN_DIR="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
add_dependencies(examples_test conclaved)

# conclave_examples(PREFIX PATTERN LIBRARY): each source is a program.
function(conclave_examples prefix pattern library)
  file(GLOB sources CONFIGURE_DEPENDS "${CMAKE_SOURCE_DIR}/${pattern}")
  foreach(source IN LISTS sources)
    cmake_path(GET source STEM stem)
    set(example example_${prefix}_${stem})
    add_executable(${example} "${source}")
    target_link_libraries(${example} PRIVATE ${library})
    target_compile_options(${example} PRIVATE -Wall -Wextra -pedantic -Werror)
    set_target_properties(${example} PROPERTIES OUTPUT_NAME ${prefix}_${stem} C_STANDARD 11 C_EXTENSIONS OFF
      RUNTIME_OUTPUT_DIRECTORY "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/examples")
    add_dependencies(examples_test ${example})
  endforeach()
endfunction()

conclave_examples(cpp "clients/cpp/examples/*.cpp" conclave_client)
conclave_examples(c "clients/c/examples/*.c" conclave_shared)
conclave_examples(recipes "recipes/examples/*.cpp" conclave_recipes)
# g++ 12 takes Asio's coroutine frames, which have their own new and delete, for a mismatch when it inlines only one.
target_compile_options(example_cpp_awaits PRIVATE -Wno-mismatched-new-delete)

# What users read beside the examples: the manual page knows what conclavectl knows.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME ctl_man COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/ctl_man/man_test.py" $<TARGET_FILE:conclavectl>
  "${CMAKE_SOURCE_DIR}/tools/ctl/man/conclavectl.1")
set_tests_properties(ctl_man PROPERTIES TIMEOUT 60)
