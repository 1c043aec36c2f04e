set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME discovery)

# States of checks, the names of a DNS zone and bursts of changes, as values.
conclave_layer(discovery_core)

# One program for agents, DNS servers, renderers and people.
conclave_program(conclave-discovery discovery_program ONE_BATCH OPTIMISE -O2
  PUBLIC_LIBS nlohmann_json::nlohmann_json tomlplusplus::tomlplusplus ${LDNS})
# g++ 12 takes the frames of asio::awaitable, which have their own new and delete, for a mismatch when it inlines only one of them.
target_compile_options(conclave_discovery_program PRIVATE -Wno-mismatched-new-delete)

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
install(FILES deploy/conclave-discovery.default DESTINATION ${CMAKE_INSTALL_DATADIR}/conclave)
