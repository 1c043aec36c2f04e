# Sets `formats` to a digest of what defines the formats between members: the schemas without their comments, and the version numbers.
# `cmake -P formats.cmake` prints it.
cmake_path(SET tree NORMALIZE "${CMAKE_CURRENT_LIST_DIR}/../../..")
file(GLOB schemas RELATIVE "${tree}" "${tree}/common/protocol/schema/*.fbs")
list(TRANSFORM schemas APPEND " .+")
set(definitions ${schemas}
  "common/protocol/include/conclave/protocol/version.hpp version_min=[0-9]+"
  "common/protocol/include/conclave/protocol/version.hpp version_max=[0-9]+"
  "server/mvcc/include/conclave/mvcc/machine.hpp machine_version_max{[0-9]+}"
  "server/storage/include/conclave/storage/options.hpp directory_format=[0-9]+"
  "server/codec/src/batch_codec.cpp batch_format=[0-9]+"
  "server/codec/src/row_codec.cpp [a-z_]+_format=[0-9]+"
  "server/codec/src/snapshot_codec.cpp format_with_references=[0-9]+")

set(formats "")
foreach(definition IN LISTS definitions)
  string(REPLACE " " ";" definition "${definition}")
  list(POP_FRONT definition file pattern)
  file(READ "${tree}/${file}" text)
  string(REGEX REPLACE "//[^\n]*|[ \t\r\n]" "" text "${text}")
  string(REGEX MATCHALL "${pattern}" found "${text}")
  if(NOT found)
    message(WARNING "${file} has no ${pattern}: name its new place in ${CMAKE_CURRENT_LIST_FILE}")
  endif()
  string(SHA256 formats "${formats}${found}")
  if(NOT CMAKE_SCRIPT_MODE_FILE)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${tree}/${file}")
  endif()
endforeach()
string(SUBSTRING "${formats}" 0 16 formats)
if(CMAKE_SCRIPT_MODE_FILE)
  message("${formats}")
endif()
