# The pure half of the C++ client (retries, sequences, watch resume, lease renewal), and its Asio half.
conclave_layer(session_core)
conclave_layer(client PUBLIC_LIBS conclave_asio Threads::Threads PRIVATE_LIBS OpenSSL::SSL OpenSSL::Crypto)

# Throw-away clusters for the tests of users.
conclave_layer(testing OPTIMISE -O1)

# The C ABI over the C++ client, and libconclave.so, which holds everything and exports nothing else.
conclave_layer(client_c ONE_BATCH OPTIMISE -O1)
set_target_properties(conclave_client_c PROPERTIES CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
target_compile_definitions(conclave_client_c PRIVATE CONCLAVE_VERSION="${PROJECT_VERSION}")

file(GLOB_RECURSE c_headers CONFIGURE_DEPENDS c/include/*.h)
add_library(conclave_shared SHARED)
target_sources(conclave_shared PRIVATE $<TARGET_OBJECTS:conclave_client_c>
  PUBLIC FILE_SET HEADERS BASE_DIRS c/include FILES ${c_headers})
target_link_libraries(conclave_shared PRIVATE conclave_recipes conclave_testing)
set(symbol_map "${CMAKE_CURRENT_SOURCE_DIR}/c/libconclave.map")
target_link_options(conclave_shared PRIVATE "LINKER:--version-script=${symbol_map}" LINKER:--no-undefined)
# A program in C or Python may run where libstdc++ is older than the compiler's, or may have loaded such a one already. The version
# script hides the copy. Sanitizers must see the shared library's allocations.
include(CheckLinkerFlag)
check_linker_flag(CXX -static-libstdc++ CONCLAVE_HAS_STATIC_LIBSTDCXX)
set(runtime_dir ${CONCLAVE_LIBSTDCXX_DIR})
if(CONCLAVE_HAS_STATIC_LIBSTDCXX AND NOT CONCLAVE_SANITIZE AND NOT CONCLAVE_FUZZ)
  target_link_options(conclave_shared PRIVATE -static-libstdc++)
  set(runtime_dir "")
endif()
if(PROJECT_IS_TOP_LEVEL)
  conclave_search_path(conclave_shared ${runtime_dir})
endif()
# The soname changes when a program that was linked before would no longer work: tests/clients/c compares with the recorded interface.
set_target_properties(conclave_shared PROPERTIES OUTPUT_NAME conclave EXPORT_NAME c LINKER_LANGUAGE CXX
  VERSION ${PROJECT_VERSION} SOVERSION 0 LINK_DEPENDS "${symbol_map}" LIBRARY_OUTPUT_DIRECTORY "${conclave_BINARY_DIR}/lib")
