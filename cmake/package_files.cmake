# Run by CPack between installing and packing: gives the files the form that Debian's policy asks for.
get_filename_component(tree "${CMAKE_CURRENT_LIST_DIR}" DIRECTORY)

# The development package has the reference of both APIs, and the examples.
file(GLOB development "${CPACK_TEMPORARY_DIRECTORY}/*/usr/share/doc/libconclave-dev")
execute_process(COMMAND "${tree}/docs/doxygen/make.sh" "${development}/reference" COMMAND_ERROR_IS_FATAL ANY)
foreach(folder clients/cpp clients/c recipes)
  get_filename_component(name ${folder} NAME)
  file(COPY "${tree}/${folder}/examples/" DESTINATION "${development}/examples/${name}" NO_SOURCE_PERMISSIONS)
endforeach()

# No install rule has this file, because the archive would get it too, and its programs use no library that needrestart could find changed.
configure_file("${tree}/examples/locksmith/deploy/needrestart-hook" "${CPACK_TEMPORARY_DIRECTORY}/locksmith/etc/needrestart/restart.d/locksmithd.service"
  COPYONLY FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)

# Debian's libstdc++ is older than the compiler's. Each package has its own copy, so that none depends on another.
file(REAL_PATH "${CPACK_CONCLAVE_LIBSTDCXX}" libstdcxx)
file(GLOB components RELATIVE "${CPACK_TEMPORARY_DIRECTORY}" "${CPACK_TEMPORARY_DIRECTORY}/*")
foreach(component IN LISTS components)
  set(usr "${CPACK_TEMPORARY_DIRECTORY}/${component}/usr")
  file(GLOB programs "${usr}/bin/*")
  if(programs)
    set(copy "${usr}/lib/conclave-${component}/libstdc++.so.6")
    file(MAKE_DIRECTORY "${usr}/lib/conclave-${component}")
    execute_process(COMMAND strip --strip-unneeded -o "${copy}" "${libstdcxx}" COMMAND_ERROR_IS_FATAL ANY)
    file(CHMOD "${copy}" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  endif()
  foreach(program IN LISTS programs)  # without $ORIGIN, which needs /proc, and the folders that a compiler may have added
    file(RPATH_SET FILE "${program}" NEW_RPATH "/usr/lib/conclave-${component}")
  endforeach()
endforeach()

file(GLOB_RECURSE files LIST_DIRECTORIES true "${CPACK_TEMPORARY_DIRECTORY}/*")
foreach(file IN LISTS files)
  if(IS_DIRECTORY "${file}")  # whatever the umask is
    file(CHMOD "${file}" DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
  elseif(file MATCHES "/libconclave-dev/(reference|examples)/")
    file(CHMOD "${file}" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  elseif(file MATCHES "/usr/share/(man/man[1-8]/[^/]+|doc/[^/]+/(changelog|NEWS.md))$")
    execute_process(COMMAND gzip --best --no-name "${file}" COMMAND_ERROR_IS_FATAL ANY)
  endif()
endforeach()
