# The standard library is precompiled for the layers, and with Catch2 for the tests. That saves each batch a few seconds.
# g++ refuses the file, and reads the headers as text, if -fPIC differs or only one of the two is optimised with -O2 or more.
# Only headers that most batches need belong here: each batch instantiates the templates that the precompiled ones use.
set(CONCLAVE_STANDARD_HEADERS <algorithm> <array> <atomic> <charconv> <chrono> <condition_variable> <deque> <expected> <functional> <map>
  <memory> <mutex> <optional> <set> <span> <sstream> <string> <thread> <unordered_map> <variant> <vector>)

# g++ never writes the same precompiled file twice, so ccache would find nothing that was compiled with another one. It hashes the file
# beside it that ends in .sum instead, and the target <TARGET>_sum fills that with the preprocessed headers.
function(conclave_precompiled_sum target)
  set(folder "${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir")
  set(sum "${folder}/cmake_pch.hxx.gch.sum")
  list(TRANSFORM ARGN PREPEND "#include " OUTPUT_VARIABLE includes)
  list(JOIN includes "\n" includes)
  file(CONFIGURE OUTPUT "${folder}/headers.cpp" CONTENT "${includes}\n")
  list(TRANSFORM CMAKE_SYSROOT PREPEND --sysroot= OUTPUT_VARIABLE sysroot)
  get_directory_property(include_path INCLUDE_DIRECTORIES)
  list(TRANSFORM include_path PREPEND -isystem)
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
  add_custom_command(OUTPUT "${sum}"
    COMMAND "${CMAKE_CXX_COMPILER}" ${sysroot} ${flags} ${include_path} -std=c++${CMAKE_CXX_STANDARD} -E -P -dD -MD -MT "${sum}" -MF "${sum}.d" -o "${sum}" "${folder}/headers.cpp"
    DEPENDS "${folder}/headers.cpp" DEPFILE "${sum}.d" COMMENT "Preprocessing ${target}")
  add_custom_target(${target}_sum DEPENDS "${sum}")
endfunction()

# conclave_precompile(NAME HEADER...): the target conclave_precompiled_<NAME>. Builds without batches use none, so that they find a
# missing include. Neither do other projects, whose flags and compiler cache are their own.
function(conclave_precompile name)
  set(target conclave_precompiled_${name})
  file(CONFIGURE OUTPUT "${conclave_BINARY_DIR}/${target}.cpp" CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL "${conclave_BINARY_DIR}/${target}.cpp")
  conclave_warnings(${target})  # -Wpedantic changes a predefined macro
  if(CONCLAVE_UNITY AND PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_precompile_headers(${target} PRIVATE ${ARGN})
    set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "")  # ccache would take the old result for an input of the new one
    conclave_precompiled_sum(${target} ${ARGN})
  endif()
endfunction()

function(conclave_use_precompiled target name)
  get_target_property(headers conclave_precompiled_${name} PRECOMPILE_HEADERS)
  if(headers)
    target_precompile_headers(${target} REUSE_FROM conclave_precompiled_${name})
    add_dependencies(${target} conclave_precompiled_${name}_sum)
    set_target_properties(${target} PROPERTIES PCH_WARN_INVALID OFF)
  endif()
endfunction()

conclave_precompile(layers ${CONCLAVE_STANDARD_HEADERS})
conclave_precompile(layers_below_O2 ${CONCLAVE_STANDARD_HEADERS})
conclave_optimise(conclave_precompiled_layers_below_O2 -O1)
set_target_properties(conclave_precompiled_layers conclave_precompiled_layers_below_O2 PROPERTIES POSITION_INDEPENDENT_CODE ON)
