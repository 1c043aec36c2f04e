# Debian packages, made by CPack from the install rules (`./dev package`): a package for each component. The directories whose programs
# go into one set CMAKE_INSTALL_DEFAULT_COMPONENT_NAME.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME conclave)
set(CPACK_PACKAGE_CONTACT "maintainers of conclave <maintainers@conclave.invalid>")
set(CPACK_PACKAGE_DIRECTORY "${conclave_BINARY_DIR}/packages")
set(CPACK_STRIP_FILES ON)
set(CPACK_PRE_BUILD_SCRIPTS "${CMAKE_CURRENT_LIST_DIR}/package_files.cmake")
# Settings go to /etc, everything else below /usr.
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_ALL server client library development locksmith scheduler discovery)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS "${conclave_BINARY_DIR}/lib")
set(CPACK_CONCLAVE_LIBSTDCXX "${CONCLAVE_LIBSTDCXX}")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "")
set(CPACK_DEBIAN_PACKAGE_SECTION net)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libs)

# conclave_debian(COMPONENT NAME DESCRIPTION [DEPENDS ...] [UNITS ...] [USERS ...] [SETTINGS SOURCE=/etc/FILE ...])
# UNITS are stopped by a removal, started again by a reinstallation and, except for the member, restarted by an upgrade; USERS are
# files below /usr/lib/sysusers.d; SETTINGS are installed as configuration files, which dpkg keeps as the administrator
# changed them.
function(conclave_debian component name description)
  cmake_parse_arguments(D "" "" "DEPENDS;UNITS;USERS;SETTINGS" ${ARGN})
  string(TOUPPER ${component} upper)
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${name} PARENT_SCOPE)
  set(CPACK_DEBIAN_${upper}_DESCRIPTION "${description}
conclave is a replicated key-value store for locks, leases, leader election and
service discovery. It also serves the API of etcd." PARENT_SCOPE)
  set(documents DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/${name} COMPONENT ${component} EXCLUDE_FROM_ALL)
  install(FILES "${conclave_SOURCE_DIR}/deploy/debian/copyright" "${conclave_SOURCE_DIR}/deploy/debian/changelog" ${documents})
  install(FILES "${conclave_SOURCE_DIR}/CHANGELOG.md" RENAME NEWS.md ${documents})
  string(REPLACE ";" ", " depends "${D_DEPENDS}")
  set(CPACK_DEBIAN_${upper}_PACKAGE_DEPENDS "${depends}" PARENT_SCOPE)
  if(NOT D_UNITS)
    return()
  endif()
  # Each package has its own copy, so that none depends on another.
  install(PROGRAMS "${conclave_SOURCE_DIR}/deploy/systemd/crash-hook.sh" DESTINATION libexec/${name} RENAME crash-hook COMPONENT ${component})
  set(control "${conclave_BINARY_DIR}/debian/${name}")
  string(REPLACE ";" " " UNITS "${D_UNITS}")
  string(REPLACE ";" " " USERS "${D_USERS}")
  foreach(script preinst postinst prerm postrm)
    configure_file("${conclave_SOURCE_DIR}/deploy/debian/${script}.in" "${control}/${script}" @ONLY
      FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
  endforeach()
  set(files)
  foreach(setting IN LISTS D_SETTINGS)
    string(REGEX MATCH "^(.*)=(.*)$" split "${setting}")
    string(APPEND files "${CMAKE_MATCH_2}\n")
    get_filename_component(folder "${CMAKE_MATCH_2}" DIRECTORY)
    get_filename_component(file "${CMAKE_MATCH_2}" NAME)
    install(FILES "${conclave_SOURCE_DIR}/${CMAKE_MATCH_1}" DESTINATION "${folder}" RENAME "${file}" COMPONENT ${component} EXCLUDE_FROM_ALL)
  endforeach()
  file(WRITE "${control}/conffiles" "${files}")
  set(CPACK_DEBIAN_${upper}_PACKAGE_CONTROL_EXTRA "${control}/preinst;${control}/postinst;${control}/prerm;${control}/postrm;${control}/conffiles" PARENT_SCOPE)
endfunction()

conclave_debian(server conclave-server "coordination service: server and restore program"
  DEPENDS "systemd | systemd-standalone-sysusers"
  UNITS conclaved.service USERS conclaved.conf
  SETTINGS deploy/debian/conclaved.toml=/etc/conclave/conclaved.toml)
conclave_debian(client conclave-client "coordination service: command-line client")
# Programs and alerts name its pages.
install(DIRECTORY "${conclave_SOURCE_DIR}/docs" DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/conclave-client COMPONENT client EXCLUDE_FROM_ALL
  REGEX "/docs/(doxygen|site)$" EXCLUDE)
foreach(program locksmith discovery scheduler)
  file(GLOB pages "${conclave_SOURCE_DIR}/examples/${program}/*.md" "${conclave_SOURCE_DIR}/examples/${program}/*.svg")
  install(FILES ${pages} DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/conclave-client/examples/${program} COMPONENT client EXCLUDE_FROM_ALL)
endforeach()
conclave_debian(library libconclave0 "coordination service: client library for C and other languages")
# CPack would also write such a file for each package's own libstdc++, and so offer that to other packages.
file(CONFIGURE OUTPUT "${conclave_BINARY_DIR}/debian/shlibs" CONTENT "libconclave 0 libconclave0 (>= ${PROJECT_VERSION})\n")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_CONTROL_EXTRA "${conclave_BINARY_DIR}/debian/shlibs")
conclave_debian(development libconclave-dev "coordination service: development files for C++ and C"
  DEPENDS "libconclave0 (= ${PROJECT_VERSION})" libssl-dev)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SUGGESTS "libasio-dev, conclave-server")
conclave_debian(locksmith conclave-locksmith "coordination service: reboot manager"
  DEPENDS tzdata "default-dbus-system-bus | dbus-system-bus"
  UNITS locksmithd.service locksmith-fleetlock.service
  SETTINGS examples/locksmith/deploy/locksmithd.default=/etc/default/locksmithd
    examples/locksmith/fleetlock/deploy/fleetlock.toml=/etc/conclave/fleetlock.toml)
file(APPEND "${conclave_BINARY_DIR}/debian/conclave-locksmith/conffiles" "/etc/needrestart/restart.d/locksmithd.service\n")  # package_files.cmake adds it
conclave_debian(scheduler conclave-scheduler "coordination service: job scheduler"
  DEPENDS "systemd | systemd-standalone-sysusers" tzdata
  UNITS conclave-scheduler.service conclave-scheduler-agent.service conclave-scheduler-api.service USERS conclave-scheduler.conf
  SETTINGS examples/scheduler/deploy/conclave-scheduler.default=/etc/default/conclave-scheduler)
conclave_debian(discovery conclave-discovery "coordination service: service registry with DNS and templates"
  UNITS conclave-discovery-agent.service conclave-discovery-dns.service conclave-discovery-render.service
  SETTINGS examples/discovery/deploy/conclave-discovery.default=/etc/default/conclave-discovery)
include(CPack)

include("${CMAKE_CURRENT_LIST_DIR}/static.cmake")
