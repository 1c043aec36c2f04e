# Where programs look for shared libraries. The compiler's libstdc++ may be newer than the system's, and unknown to the loader.
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
execute_process(COMMAND "${CMAKE_CXX_COMPILER}" ${flags} -print-file-name=libstdc++.so.6 OUTPUT_VARIABLE CONCLAVE_LIBSTDCXX
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
set(CONCLAVE_LIBSTDCXX_DIR "")
if(IS_ABSOLUTE "${CONCLAVE_LIBSTDCXX}" AND NOT CMAKE_CROSSCOMPILING)  # a compiler that has no such file prints only the name
  file(REAL_PATH "${CONCLAVE_LIBSTDCXX}" CONCLAVE_LIBSTDCXX)
  cmake_path(GET CONCLAVE_LIBSTDCXX PARENT_PATH CONCLAVE_LIBSTDCXX_DIR)
  # The loader searches the system's folders anyway. Named here, they would come before LD_LIBRARY_PATH.
  list(FILTER CONCLAVE_LIBSTDCXX_DIR EXCLUDE REGEX "^(/usr)?/lib(64|/${CMAKE_LIBRARY_ARCHITECTURE})?$")
endif()
list(APPEND CMAKE_BUILD_RPATH ${CONCLAVE_LIBSTDCXX_DIR})
# std::format converts 16-bit floats with functions that Debian 12's libgcc_s lacks. The static libgcc has them, and no unwinder.
string(APPEND CMAKE_CXX_STANDARD_LIBRARIES " -lgcc")

# conclave_search_path(TARGET FOLDER...): for every target that is installed. If its path changed at the installation, CMake would
# reserve room for that with empty entries, and the loader takes an empty entry for the current folder.
function(conclave_search_path target)
  set_target_properties(${target} PROPERTIES BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH "${ARGN}" INSTALL_RPATH_USE_LINK_PATH ON)
endfunction()
