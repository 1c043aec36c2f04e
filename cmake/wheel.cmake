# The target static_wheel_library links the objects of libconclave.so a second time, with OpenSSL and the C++ library inside, for the
# manylinux wheel and the archive of the C library (build_wheel.py and build_c_library.py in deploy/archive). The version script hides
# both from the other copies in a process.
# libgcc_s stays shared: manylinux allows it, and the static one needs glibc 2.35.
add_library(static_wheel_library MODULE EXCLUDE_FROM_ALL $<TARGET_OBJECTS:conclave_client_c>
  "${static_tools}/runtime/authorities.cpp" "${static_tools}/runtime/wheel/start.cpp")
conclave_warnings(static_wheel_library)

# The target conclave_package would bring the shared OpenSSL with it, so this takes only its file. Debian 13's libcrypto needs zlib and zstd.
target_link_libraries(static_wheel_library PRIVATE $<TARGET_FILE:conclave_package> -l:libssl.a -l:libcrypto.a -l:libz.a -l:libzstd.a)
add_dependencies(static_wheel_library conclave_package static_libraries)

# The library is never unloaded, because OpenSSL's destructors run whenever a thread ends. The map shows whose licences the wheel needs.
get_target_property(symbol_map conclave_shared LINK_DEPENDS)
target_link_options(static_wheel_library PRIVATE -static-libstdc++ "LINKER:--version-script=${symbol_map}"
  LINKER:--no-undefined,--gc-sections,--strip-all,-z,nodelete "LINKER:-Map=${static_dir}/lib/libconclave-wheel.map"
  LINKER:--wrap=arc4random,--wrap=X509_get_default_cert_dir,--wrap=X509_get_default_cert_file)
# With the soname of libconclave.so, a program that was linked with either library runs with the other.
get_target_property(soversion conclave_shared SOVERSION)
target_link_options(static_wheel_library PRIVATE LINKER:-soname,libconclave.so.${soversion})
# The file of versions changes with a security update of OpenSSL.
set_target_properties(static_wheel_library PROPERTIES OUTPUT_NAME conclave-wheel LIBRARY_OUTPUT_DIRECTORY "${static_dir}/lib"
  SKIP_BUILD_RPATH ON LINK_DEPENDS "${symbol_map};${static_dir}/libraries/versions")
