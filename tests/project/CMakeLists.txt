# The project as a whole: its rules, documentation, samples, packages and ./dev.
set(tree "${conclave_SOURCE_DIR}")

# Rules that the compiler does not check; the scripts say which.
conclave_script_test(tree lint/check_tree.py ARGS "${tree}")
conclave_script_test(tree_checker lint/check_tree.py ARGS --self-test)
get_property(pure_archives GLOBAL PROPERTY CONCLAVE_PURE_LAYERS)
list(TRANSFORM pure_archives REPLACE "(.+)" "\\1=$<TARGET_FILE:conclave_\\1>")
conclave_script_test(purity lint/check_purity.py ARGS ${pure_archives})
conclave_script_test(purity_checker lint/check_purity.py ARGS --self-test)
conclave_script_test(lint lint/lint.sh IDLE)
conclave_script_test(lint_go lint/lint.sh IDLE ARGS --go)
conclave_script_test(lint_javascript lint/lint.sh TIMEOUT 900 ARGS --javascript "${conclave_BINARY_DIR}")

# The options of all programs, in one program.
conclave_test(command_lines command_lines IDLE
  LAYERS command_line options restore ctl load scheduler_program discovery_program locksmithctl locksmith_daemon locksmith_fleetlock)
target_include_directories(command_lines_test PRIVATE "${tree}")
conclave_script_test(program_flags program_flags.py ARGS "${bin}")

# The sample programs of the clients and the recipes, compiled as their users compile them.
conclave_test(examples samples RUNS conclaved)
target_compile_definitions(examples_test PRIVATE CONCLAVE_BIN_DIR="${bin}")
function(conclave_samples prefix pattern library)
  file(GLOB sources CONFIGURE_DEPENDS "${tree}/${pattern}")
  foreach(source IN LISTS sources)
    cmake_path(GET source STEM stem)
    set(sample example_${prefix}_${stem})
    add_executable(${sample} "${source}")
    target_link_libraries(${sample} PRIVATE ${library})
    target_compile_options(${sample} PRIVATE -Wall -Wextra -pedantic -Werror)
    set_target_properties(${sample} PROPERTIES OUTPUT_NAME ${prefix}_${stem} C_STANDARD 11 C_EXTENSIONS OFF
      RUNTIME_OUTPUT_DIRECTORY "${bin}/examples")
    add_dependencies(examples_test ${sample})
  endforeach()
endfunction()
conclave_samples(cpp "clients/cpp/examples/*.cpp" conclave_client)
conclave_samples(c "clients/c/examples/*.c" conclave_shared)
conclave_samples(recipes "recipes/examples/*.cpp" "conclave_recipes;conclave_testing")

# Every command of the documentation, as it stands there.
file(GLOB pages CONFIGURE_DEPENDS RELATIVE "${tree}" "${tree}/docs/*/*.md" "${tree}/examples/*/*.md")
list(FILTER pages EXCLUDE REGEX "^docs/decisions/")
set(docs_start_first-lock_options SKIP_IF CONCLAVE_SANITIZE "the page loads this build's library into Python, which lacks the sanitizer's runtime")
# The pages that run no command are one test. If one of them gains a command, that test runs it until the build is configured again.
set(other_pages "")
foreach(page README.md CONTRIBUTING.md ${pages})
  file(READ "${tree}/${page}" text)
  string(REGEX REPLACE "<!-- test: options -->[ \n]*```sh\n" "" text "${text}")
  if(NOT text MATCHES "```sh\n")
    list(APPEND other_pages "${tree}/${page}")
    continue()
  endif()
  string(REGEX REPLACE "^docs/|\\.md$" "" name "${page}")
  string(REPLACE "/" "_" name "docs_${name}")
  conclave_script_test(${name} docs/page.py TIMEOUT 150 ${${name}_options} ARGS "${bin}" "${tree}/${page}")
endforeach()
conclave_script_test(docs_other_pages docs/page.py ARGS "${bin}" ${other_pages})
conclave_script_test(docs_operations_commands docs/operations.py ARGS "${bin}")
conclave_script_test(docs_page_checker docs/page_test.py ARGS "${bin}")
conclave_script_test(docs_shell_example docs/shell_example_test.py ARGS "${bin}")
conclave_script_test(header_samples docs/header_samples.py IDLE ${in_one_preset} ARGS "${CMAKE_CXX_COMPILER}" "${CMAKE_C_COMPILER}")
conclave_script_test(docs_links docs/links.py ARGS "${tree}")
conclave_script_test(docs_generated docs/generate.py ARGS --check "${bin}")
conclave_script_test(docs_site docs/site_test.py RELEASE TIMEOUT 300 ARGS "${bin}")
conclave_script_test(docs_changing_steps docs/changing.py ARGS "${bin}")

conclave_script_test(dev_install dev/install_test.py RELEASE ARGS "${tree}")
conclave_script_test(dev_elsewhere dev/elsewhere_test.py RELEASE ARGS "${tree}")
conclave_script_test(dev_nothing_static dev/nothing_static.sh RELEASE ARGS "${conclave_BINARY_DIR}")
conclave_script_test(deploy_units packaging/units.py RELEASE ARGS "${tree}")
conclave_script_test(deploy_maintainer_scripts packaging/maintainer_scripts.py RELEASE ARGS "${tree}")
foreach(part progress one_build arm64 toolchain selection skipped release)
  conclave_script_test(dev_${part} dev/${part}.sh RELEASE ARGS "${tree}")
endforeach()

conclave_script_test(dev_debian_alone dev/debian_alone.py RELEASE ${in_one_preset} ARGS "${bin}")
conclave_script_test(dev_needs dev/needs_test.py ARGS "${conclave_BINARY_DIR}")
conclave_script_test(dev_cases dev/cases_test.py ARGS "${bin}")
conclave_script_test(dev_second_clone dev/second_clone.sh RELEASE TIMEOUT 900 ${in_one_preset} ARGS "${tree}")
conclave_script_test(presets dev/presets_test.py RELEASE ${in_one_preset} ARGS "${conclave_BINARY_DIR}")

set(empty_environment SKIP_IF CONCLAVE_SANITIZE "it gives the programs an empty environment, without the sanitizer's settings")
conclave_script_test(dev_demo dev/demo_test.py RELEASE ALONE_CASES Story ${empty_environment} ARGS "${bin}")
conclave_script_test(docs_use_fleet_commands docs/fleet.py RELEASE TIMEOUT 600 ${empty_environment} ARGS "${bin}")
conclave_script_test(docs_two_admins docs/two_admins.py RELEASE TIMEOUT 600 ${empty_environment} ARGS "${bin}")
conclave_script_test(docs_safe_copy docs/safe_copy.py RELEASE TIMEOUT 600 ${empty_environment} ARGS "${bin}")
conclave_script_test(docs_second_year docs/second_year.py RELEASE TIMEOUT 600 ${empty_environment} ARGS "${bin}")
conclave_script_test(docs_lock_snippets docs/lock_snippets_test.py TIMEOUT 600 ${empty_environment} ARGS "${bin}")

# Headers compile alone: those that are installed, and in a build without batches those of every layer.
set(alone_headers $<IF:$<BOOL:${CONCLAVE_UNITY}>,conclave_package,all>_verify_interface_header_sets)
conclave_command_test(headers RELEASE IDLE SKIP_IF CONCLAVE_SANITIZE "it only compiles"
  COMMAND "${CMAKE_COMMAND}" --build "${conclave_BINARY_DIR}" --target ${alone_headers})
conclave_script_test(tidy lint/lint.sh IDLE ${in_one_preset} ARGS --tidy "${conclave_BINARY_DIR}")

conclave_script_test(search_path packaging/search_path.py ARGS "${bin}" "${CMAKE_CXX_COMPILER}")

# Programs use what is installed.
set(installs SKIP_IF CONCLAVE_SANITIZE "it checks installed files, which must not depend on a sanitizer's libraries")
conclave_script_test(installed_library packaging/library.sh TIMEOUT 900 ${installs}
  ARGS "${CMAKE_COMMAND}" "${conclave_BINARY_DIR}" "${CMAKE_CXX_COMPILER}" "${CMAKE_C_COMPILER}" find_package)
conclave_script_test(packaging_library packaging/library.sh RELEASE TIMEOUT 3600 ${installs}
  ARGS "${CMAKE_COMMAND}" "${conclave_BINARY_DIR}" "${CMAKE_CXX_COMPILER}" "${CMAKE_C_COMPILER}" other_ways)
conclave_script_test(packaging_libraries_alone packaging/libraries_alone.py RELEASE ${in_one_preset} ARGS "${bin}")
conclave_script_test(packaging_c_library packaging/c_library.py RELEASE ${installs} ARGS "${bin}")
conclave_script_test(oldest_compilers packaging/oldest_compilers.py RELEASE TIMEOUT 3600 ${in_one_preset} ARGS "${bin}")
conclave_script_test(packaging_examples packaging/examples.py RELEASE ${installs} ARGS "${CMAKE_COMMAND}" "${conclave_BINARY_DIR}" "${CMAKE_CXX_COMPILER}")
# This one runs with sanitizers too, so its programs need their flags.
set(sanitizer_flags_address -g -fsanitize=address,undefined -fno-sanitize-recover=all)
set(sanitizer_flags_thread -g -fsanitize=thread)
# The test builds this program itself, but clang-tidy needs a compile command for it.
add_library(global_client OBJECT EXCLUDE_FROM_ALL packaging/programs/global_client.cpp)
target_link_libraries(global_client PRIVATE conclave::client)
conclave_script_test(installed_services packaging/services.py RELEASE TIMEOUT 900
  ARGS "${CMAKE_COMMAND}" "${bin}" "${CMAKE_CXX_COMPILER}" "${CMAKE_C_COMPILER}" ${sanitizer_flags_${CONCLAVE_SANITIZE}})
conclave_script_test(packaging_archive packaging/archive.py RELEASE TIMEOUT 900 ${installs} ARGS "${bin}")
conclave_script_test(packaging_archive_install packaging/archive_install.py RELEASE TIMEOUT 900 ${installs} ARGS "${bin}")
conclave_script_test(packaging_archive_stories ../smoke/programs_test.py RELEASE ${installs} IMPORTS examples/locksmith/fleet ARGS "${static_dir}/bin")
conclave_script_test(packaging_hardening packaging/hardening.py RELEASE SKIP_IF not_release "only the preset release ships" ARGS "${bin}")
conclave_script_test(packaging_image packaging/image.py RELEASE ${installs} ARGS "${bin}")
conclave_script_test(packaging_symbols packaging/symbols.py ${installs} ARGS $<TARGET_FILE:conclave_package> $<TARGET_FILE:conclave_shared>)
conclave_script_test(packaging_programs packaging/programs.sh RELEASE TIMEOUT 600 ${installs} ARGS "${CMAKE_COMMAND}" "${conclave_BINARY_DIR}" "${PROJECT_VERSION}")
conclave_script_test(packaging_debian packaging/debian.sh RELEASE ${installs}
  ARGS "${conclave_BINARY_DIR}" $<IF:$<BOOL:${files_in_memory}>,in-memory,on-disk>)
set_tests_properties(headers packaging_examples PROPERTIES RESOURCE_LOCK ninja)
