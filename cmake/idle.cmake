# Tests with real members mostly wait. Tests that have no clock use that time: they have the label `idle` and idle priority, and
# ./dev test runs them beside the others. After a fresh clone their programs are compiled in that time too, by the test `build`.
set(when_idle chrt --idle 0)
set(idle_properties LABELS idle TIMEOUT 3600)
if(CONCLAVE_SANITIZE)
  set(idle_properties LABELS idle TIMEOUT 14400)  # each half of the simulation takes nearly an hour of a processor there
endif()

# Makes `before_tests` depend on everything that `all` compiles in DIRECTORY and below, except for the programs of idle tests.
function(conclave_build_before_tests directory)
  get_directory_property(targets DIRECTORY "${directory}" BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    get_target_property(excluded ${target} EXCLUDE_FROM_ALL)
    get_target_property(idle ${target} CONCLAVE_IDLE)
    if(NOT type STREQUAL "UTILITY" AND NOT excluded AND NOT idle)
      add_dependencies(before_tests ${target})
    endif()
  endforeach()
  get_directory_property(children DIRECTORY "${directory}" SUBDIRECTORIES)
  foreach(child IN LISTS children)
    conclave_build_before_tests("${child}")
  endforeach()
endfunction()

add_custom_target(before_tests)
cmake_language(DEFER CALL conclave_build_before_tests "${conclave_SOURCE_DIR}")

add_test(NAME build COMMAND ${when_idle} "${CMAKE_COMMAND}" --build "${conclave_BINARY_DIR}")
set_tests_properties(build PROPERTIES ${idle_properties} RESOURCE_LOCK ninja)
