set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME discovery)

# Pure logic: health check states, the DNS zone, caches and rate limits.
conclave_layer(discovery_core PRIVATE_LIBS absl::strings)

# The roster and the claim of a reboot's drain, over the Store port, so that the simulation runs them too.
conclave_layer(discovery_fleet ONE_BATCH PRIVATE_LIBS nlohmann_json::nlohmann_json)

# One program: the agent, the DNS server, the renderer and the operator commands.
conclave_program(conclave-discovery discovery_program ONE_BATCH OPTIMISE -O2
  PUBLIC_LIBS nlohmann_json::nlohmann_json tomlplusplus::tomlplusplus ${LDNS} ${SYSTEMD} PRIVATE_LIBS CURL::libcurl absl::strings)

# The templates are part of the program.
file(GLOB templates CONFIGURE_DEPENDS templates/*.mustache)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${templates})
set(TEMPLATES "")
foreach(template IN LISTS templates)
  get_filename_component(name "${template}" NAME_WE)
  file(READ "${template}" text)
  string(APPEND TEMPLATES "      {\"${name}\", R\"mustache(${text})mustache\"},\n")
endforeach()
configure_file(program/src/render/ready_templates.cpp.in "${CMAKE_CURRENT_BINARY_DIR}/ready_templates.cpp" @ONLY)
target_sources(conclave_discovery_program PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/ready_templates.cpp")

conclave_man_pages(man)
file(GLOB units CONFIGURE_DEPENDS deploy/*.service)
install(FILES ${units} DESTINATION lib/systemd/system)
install(PROGRAMS deploy/20-discovery DESTINATION lib/locksmith/steps.d)
install(FILES deploy/conclave-discovery.default DESTINATION ${CMAKE_INSTALL_DATADIR}/conclave)
