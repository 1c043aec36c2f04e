# scheduler_api: the scheduler's HTTP interface as values.
conclave_layer(NAME scheduler_api DIR examples/scheduler/api/core PURE DEPENDS base http_core scheduler_core
  PRIVATE_LIBS nlohmann_json::nlohmann_json)

# scheduler_http: its service over the HTTP server and a client, with the page, whose files are part of the program.
conclave_layer(NAME scheduler_http DIR examples/scheduler/api
  DEPENDS base session_core recipes_core client recipes scheduler_core scheduler http_core http scheduler_api)
file(GLOB page CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/page/*")
set(embed "${CMAKE_SOURCE_DIR}/server/dashboard/embed.cmake")
set(embedded "${CMAKE_CURRENT_BINARY_DIR}/embedded_files.cpp")
add_custom_command(
  OUTPUT "${embedded}"
  COMMAND ${CMAKE_COMMAND} "-DFROM=${CMAKE_CURRENT_SOURCE_DIR}/page" "-DTO=${embedded}" -DNAMESPACE=conclave::scheduler::api -P "${embed}"
  DEPENDS ${page} "${embed}"
  COMMENT "Embedding the scheduler's page")
target_sources(conclave_scheduler_http PRIVATE "${embedded}")
# Without a target of its own the command would wait for all libraries below, and the layers above would wait for it.
add_custom_target(conclave_scheduler_files DEPENDS "${embedded}")
add_dependencies(conclave_scheduler_http conclave_scheduler_files)
