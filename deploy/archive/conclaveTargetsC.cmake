# The target conclave::c of the portable C library, wherever its archive was unpacked.
if(NOT TARGET conclave::c)
  get_filename_component(_conclave_prefix "${CMAKE_CURRENT_LIST_DIR}/../../.." ABSOLUTE)
  add_library(conclave::c SHARED IMPORTED)
  set_target_properties(conclave::c PROPERTIES IMPORTED_LOCATION "${_conclave_prefix}/lib/libconclave.so.0"
    IMPORTED_SONAME libconclave.so.0 INTERFACE_INCLUDE_DIRECTORIES "${_conclave_prefix}/include")
  unset(_conclave_prefix)
endif()
