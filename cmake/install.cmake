# What is installed for programs that use conclave, and its descriptions for CMake and pkg-config:
# - for C++: libconclave-client.a and the headers of the client and the recipes; find_package(conclave) and conclave::client, conclave.pc;
# - for C: libconclave.so and its headers; find_package(conclave COMPONENTS c) and conclave::c, conclave-c.pc.
# The archive has a name of its own, because the linker would take the shared library, which shows no C++, in its place.
#
# One archive holds the objects of all layers under the client and of Asio, so that a program links one library in no particular order and
# the headers of the inner layers, the generated ones among them, stay inside.
include(CMakePackageConfigHelpers)

set(api_dirs common/base/include clients/cpp/core/include clients/cpp/include clients/testing/include recipes/core/include recipes/include)
set(api_headers
  common/base/include/conclave/base/backup_status.hpp
  common/base/include/conclave/base/error.hpp
  common/base/include/conclave/base/ids.hpp
  common/base/include/conclave/base/reserve.hpp
  common/base/include/conclave/base/result.hpp
  common/base/include/conclave/base/strong_id.hpp
  clients/cpp/core/include/conclave/client/access.hpp
  clients/cpp/core/include/conclave/client/keys.hpp
  clients/cpp/core/include/conclave/client/request.hpp
  clients/cpp/core/include/conclave/client/types.hpp
  clients/cpp/include/conclave/asio_operation.hpp
  clients/cpp/include/conclave/client.hpp
  clients/cpp/include/conclave/client_asio.hpp
  clients/cpp/include/conclave/connection_file.hpp
  clients/cpp/include/conclave/io_thread.hpp
  clients/cpp/include/conclave/prompt_results.hpp
  clients/cpp/include/conclave/range_scan.hpp
  clients/cpp/include/conclave/signal_stop.hpp
  clients/testing/include/conclave/testing/cluster.hpp)
file(GLOB recipe_headers CONFIGURE_DEPENDS RELATIVE "${conclave_SOURCE_DIR}" "${conclave_SOURCE_DIR}/recipes/include/conclave/recipes/*.hpp")
list(APPEND api_headers ${recipe_headers})
# The port into the client and the building blocks over it, for programs with a recipe of their own, such as those in examples/.
set(blocks cached_view call election hub item_record keeper key_map listeners mirror names place queue reboot_slots record run_together served_request service_record task waiting wakener)
list(TRANSFORM blocks REPLACE "(.+)" "recipes/core/include/conclave/recipes_core/\\1.hpp")
list(APPEND api_headers ${blocks}
  common/base/include/conclave/base/time.hpp
  clients/cpp/core/include/conclave/client/store.hpp
  clients/cpp/include/conclave/client_loop.hpp
  recipes/include/conclave/recipes/own/run.hpp)
list(TRANSFORM api_dirs PREPEND "${conclave_SOURCE_DIR}/")
list(TRANSFORM api_headers PREPEND "${conclave_SOURCE_DIR}/")

add_library(conclave_package STATIC)
foreach(layer base posix net protocol session_core client asio recipes_core locksmith_core locksmith_fleet recipes testing)
  target_sources(conclave_package PRIVATE $<TARGET_OBJECTS:conclave_${layer}>)
  # A batch is one object, of which a program uses little. With this the linker can leave out the rest (--gc-sections).
  target_compile_options(conclave_${layer} PRIVATE -ffunction-sections)
endforeach()
target_sources(conclave_package PUBLIC FILE_SET HEADERS BASE_DIRS ${api_dirs} FILES ${api_headers})
set_target_properties(conclave_package PROPERTIES OUTPUT_NAME conclave-client EXPORT_NAME client LINKER_LANGUAGE CXX
  VERIFY_INTERFACE_HEADER_SETS ON)
target_compile_features(conclave_package PUBLIC cxx_std_23)
# The linker may take the program's copy of a template for the archive too.
target_compile_definitions(conclave_package INTERFACE ${CONCLAVE_MONOTONIC_WAITS})
target_link_libraries(conclave_package INTERFACE OpenSSL::SSL OpenSSL::Crypto Threads::Threads)

# For programs that include conclave/client_asio.hpp: they bring their own Asio, with their own settings.
add_library(conclave_package_asio INTERFACE)
set_target_properties(conclave_package_asio PROPERTIES EXPORT_NAME client_asio)
target_link_libraries(conclave_package_asio INTERFACE conclave_package)

# The names that an installed conclave has, for those who build it with their own program.
add_library(conclave::client ALIAS conclave_package)
add_library(conclave::client_asio ALIAS conclave_package_asio)
add_library(conclave::c ALIAS conclave_shared)
# A project that builds conclave as a part of itself compiles only the library that it links, and installs none of conclave's files.
if(NOT PROJECT_IS_TOP_LEVEL)
  set_target_properties(conclave_package conclave_shared conclave_client_c PROPERTIES EXCLUDE_FROM_ALL ON)
  return()
endif()

install(TARGETS conclave_package conclave_package_asio EXPORT conclave
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT development
  FILE_SET HEADERS DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT development)

install(TARGETS conclave_shared EXPORT conclave_c
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library NAMELINK_COMPONENT development
  FILE_SET HEADERS DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT development)

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/conclave)
# Releases keep the API of earlier ones, so find_package(conclave 0.1) accepts 0.2.
write_basic_package_version_file("${conclave_BINARY_DIR}/conclaveConfigVersion.cmake" COMPATIBILITY SameMajorVersion)
install(FILES "${CMAKE_CURRENT_LIST_DIR}/conclaveConfig.cmake" "${conclave_BINARY_DIR}/conclaveConfigVersion.cmake"
  DESTINATION ${package_dir} COMPONENT development)
install(EXPORT conclave FILE conclaveTargets.cmake NAMESPACE conclave:: DESTINATION ${package_dir} COMPONENT development)
install(EXPORT conclave_c FILE conclaveTargetsC.cmake NAMESPACE conclave:: DESTINATION ${package_dir} COMPONENT development)

file(RELATIVE_PATH pc_to_prefix "/${CMAKE_INSTALL_LIBDIR}/pkgconfig" "/")
foreach(pc conclave conclave-asio conclave-c)
  configure_file("${CMAKE_CURRENT_LIST_DIR}/${pc}.pc.in" "${conclave_BINARY_DIR}/${pc}.pc" @ONLY)
  install(FILES "${conclave_BINARY_DIR}/${pc}.pc" DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)
endforeach()

if(NOT CONCLAVE_PROGRAMS)
  return()
endif()

# What shells offer while a command line is typed; each program's files go with its component.
if(CMAKE_INSTALL_PREFIX STREQUAL "/usr")
  set(zsh_dir ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions)
else()
  set(zsh_dir ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
endif()
foreach(pair conclavectl:client conclaved:server conclave-restore:server conclave-scheduler:scheduler conclave-discovery:discovery locksmithctl:locksmith locksmithd:locksmith locksmith-fleetlock:locksmith)
  string(REPLACE ":" ";" pair ${pair})
  list(GET pair 0 program)
  list(GET pair 1 component)
  foreach(shell bash zsh)
    configure_file("${conclave_SOURCE_DIR}/common/command_line/completions/${shell}.in" "${CMAKE_BINARY_DIR}/completions/${shell}/${program}" @ONLY)
  endforeach()
  install(FILES "${CMAKE_BINARY_DIR}/completions/bash/${program}" DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT ${component})
  install(FILES "${CMAKE_BINARY_DIR}/completions/zsh/${program}" RENAME _${program} DESTINATION ${zsh_dir} COMPONENT ${component})
endforeach()

# Each program's alert rules go with it: conclave.rules.yml with the server, NAME.rules.yml with the component NAME.
file(GLOB alert_rules CONFIGURE_DEPENDS "${conclave_SOURCE_DIR}/deploy/prometheus/*.rules.yml")
foreach(rules IN LISTS alert_rules)
  get_filename_component(component "${rules}" NAME_WE)
  string(REPLACE conclave server component ${component})
  file(REAL_PATH "${rules}" rules)  # those of the server are a link into the Helm chart
  install(FILES "${rules}" DESTINATION ${CMAKE_INSTALL_DATADIR}/conclave/prometheus COMPONENT ${component})
endforeach()
