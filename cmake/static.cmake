# The target static_programs links the objects of the programs a second time, statically, into static/bin. The archive and the image are
# made from there (docs/internals/archive.md). It needs Debian, but only when it is built.
set(static_programs conclaved conclavectl conclave-restore conclave-kubernetes conclave-scheduler conclave-discovery
  locksmithd locksmithctl locksmith-fleetlock)
set(static_dir "${conclave_BINARY_DIR}/static")
set(static_tools "${conclave_SOURCE_DIR}/deploy/archive")
string(REPLACE x86_64 amd64 static_architecture "${CMAKE_SYSTEM_PROCESSOR}")
string(REPLACE aarch64 arm64 static_architecture "${static_architecture}")
file(CONFIGURE OUTPUT "${static_dir}/build.json" CONTENT [[
{"version": "@PROJECT_VERSION@", "architecture": "@static_architecture@", "root": "@CMAKE_SYSROOT@/", "programs": "@static_programs@"}
]])

add_custom_target(static_libraries BYPRODUCTS "${static_dir}/libraries/versions" VERBATIM COMMENT "Providing static_libraries"
  COMMAND "${static_tools}/build_libraries.py" --architecture ${static_architecture} --root "${CMAKE_SYSROOT}/" "${static_dir}/libraries")

# Debian has no static toml++, but its headers contain the whole library.
file(CONFIGURE OUTPUT "${static_dir}/toml.cpp" CONTENT "#include <toml++/toml.h>\n")
add_library(static_toml STATIC EXCLUDE_FROM_ALL "${static_dir}/toml.cpp")
target_compile_definitions(static_toml PRIVATE TOML_HEADER_ONLY=0 TOML_IMPLEMENTATION)
set_target_properties(static_toml PROPERTIES OUTPUT_NAME tomlplusplus ARCHIVE_OUTPUT_DIRECTORY "${static_dir}" UNITY_BUILD OFF)
conclave_optimise(static_toml -O1)

file(GLOB static_runtime CONFIGURE_DEPENDS "${static_tools}/runtime/*.cpp")
add_library(static_runtime OBJECT EXCLUDE_FROM_ALL ${static_runtime})
target_link_libraries(static_runtime PRIVATE OpenSSL::Crypto)
conclave_warnings(static_runtime)
foreach(function getaddrinfo getgrnam getpwuid getpwuid_r X509_get_default_cert_dir X509_get_default_cert_file)
  target_link_options(static_runtime INTERFACE LINKER:--wrap=${function})
endforeach()

# A libstdc++.a that was built for an older glibc, as conda-forge's is, refers to these only weakly, and takes their absence for no threads.
foreach(function key_create key_delete getspecific setspecific once create detach join mutex_lock mutex_unlock
    cond_wait cond_signal cond_broadcast cond_destroy rwlock_rdlock rwlock_wrlock rwlock_unlock)
  target_link_options(static_runtime INTERFACE LINKER:--undefined=pthread_${function})
endforeach()

add_custom_target(static_programs)
foreach(program IN LISTS static_programs)
  add_executable(${program}_static EXCLUDE_FROM_ALL $<TARGET_OBJECTS:${program}>)
  get_target_property(program_libraries ${program} LINK_LIBRARIES)
  target_link_libraries(${program}_static PRIVATE static_runtime ${program_libraries} static_toml)
  target_link_options(${program}_static PRIVATE -static-pie LINKER:--gc-sections,--strip-all)
  set_target_properties(${program}_static PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${static_dir}"
    SKIP_BUILD_RPATH ON LINKER_LANGUAGE CXX CXX_LINKER_LAUNCHER "${static_tools}/link.py;${static_dir}"
    LINK_DEPENDS "${static_tools}/link.py;${static_dir}/libraries/versions")
  # Not OUTPUT_NAME: CMake also makes that name a target of ninja, so `ninja conclaved` would build the static program.
  add_custom_command(TARGET ${program}_static POST_BUILD BYPRODUCTS "${static_dir}/bin/${program}" VERBATIM
    COMMAND ln -f $<TARGET_FILE:${program}_static> "${static_dir}/bin/${program}")
  # The archive's other files come from `cmake --install`, which needs the dynamic program.
  add_dependencies(${program}_static static_libraries ${program})
  add_dependencies(static_programs ${program}_static)
endforeach()
