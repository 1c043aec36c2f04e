# Run by CPack between installing and packing: gives the files the form that Debian's policy asks for.
file(GLOB_RECURSE files LIST_DIRECTORIES true "${CPACK_TEMPORARY_DIRECTORY}/*")
foreach(file IN LISTS files)
  if(IS_DIRECTORY "${file}")  # whatever the umask is
    file(CHMOD "${file}" DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
  elseif(file MATCHES "/usr/share/(man/man[1-8]/[^/]+|doc/[^/]+/(changelog|NEWS.md))$")
    execute_process(COMMAND gzip --best --no-name "${file}" COMMAND_ERROR_IS_FATAL ANY)
  endif()
endforeach()
