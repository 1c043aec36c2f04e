# Warnings of g++ are errors in our own code; clang has others.
function(conclave_warnings target)
  target_compile_options(${target} PRIVATE -Wall -Wextra -Wpedantic -Wconversion -Wsign-conversion -Wshadow
    -Wnon-virtual-dtor -Woverloaded-virtual -Wold-style-cast -Wcast-align -Wimplicit-fallthrough
    -Wswitch)
  # Debian's Abseil includes <ciso646>, which has a #warning.
  target_compile_options(${target} PRIVATE -Wno-cpp)
  # In a batch the sources count as headers of one another, so this and -Wsubobject-linkage speak of what is right in each file.
  if(CONCLAVE_UNITY)
    target_compile_options(${target} PRIVATE -Wno-shadow)
  endif()
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    return()
  endif()
  # Sanitizers cause false warnings, as the manual of g++ says.
  if(CONCLAVE_WERROR AND NOT CONCLAVE_SANITIZE)
    target_compile_options(${target} PRIVATE -Werror)
  endif()
  if(CONCLAVE_UNITY)
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage)
  endif()
  # g++ reports false positives of these inside the standard library when it inlines at -O2, and of the second one in Asio's coroutines
  # when it inlines less. Batches inline the most, and would print pages of them; builds without batches show them.
  foreach(warning maybe-uninitialized mismatched-new-delete array-bounds stringop-overflow stringop-overread restrict dangling-pointer)
    target_compile_options(${target} PRIVATE -Wno-$<$<NOT:$<BOOL:${CONCLAVE_UNITY}>>:error=>${warning})
  endforeach()
endfunction()

# conclave_optimise(TARGET LEVEL): another level than -O3 in a release. Such a target also compiles quickly with
# the address sanitizer.
function(conclave_optimise target level)
  target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:${level}>)
  if(CONCLAVE_SANITIZE STREQUAL "address")
    target_compile_options(${target} PRIVATE ${CONCLAVE_QUICK_ASAN})
  endif()
endfunction()
