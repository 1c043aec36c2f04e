# After a change most of the time of a build is linking the tests, which gold does in less than half of it. What is shipped is linked as usual.
find_program(GOLD ld.gold)
if(GOLD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_link_options(-fuse-ld=gold)
endif()

# Tests do not ship, so only the code under test is hardened.
get_directory_property(options COMPILE_OPTIONS)
list(REMOVE_ITEM options ${CONCLAVE_HARDENING})
set_directory_properties(PROPERTIES COMPILE_OPTIONS "${options}")

# The code under test is optimised; the tests need not be. They compile fastest with -Og, which leaves less to assemble than -O0.
add_compile_options($<$<CONFIG:Release,RelWithDebInfo>:-Og> ${CONCLAVE_QUICK_ASAN})
if(CONCLAVE_SANITIZE STREQUAL "address")
  add_compile_options(-fno-sanitize=undefined)  # it doubles the time to compile a test, and the product's code has it anyway
endif()
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)

set(bin "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set(conclaved "${bin}/conclaved")
include(../cmake/tests.cmake)

foreach(folder support common server clients ctl recipes examples smoke cluster chaos kubernetes simulation fuzz bench project)
  add_subdirectory(${folder})
endforeach()
