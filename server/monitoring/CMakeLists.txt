# dashboard: the page at /ui and what it asks. Its files are part of the program: a member serves them wherever it runs.
conclave_layer(NAME dashboard DIR server/dashboard
  DEPENDS base raft mvcc engine transport gateway_core http_core http telemetry)
conclave_compile_quickly(conclave_dashboard)
file(GLOB page CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/page/*")
set(embedded "${CMAKE_CURRENT_BINARY_DIR}/embedded_files.cpp")
add_custom_command(
  OUTPUT "${embedded}"
  COMMAND ${CMAKE_COMMAND} "-DFROM=${CMAKE_CURRENT_SOURCE_DIR}/page" "-DTO=${embedded}" -P "${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake"
  DEPENDS ${page} "${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake"
  COMMENT "Embedding the dashboard's files")
target_sources(conclave_dashboard PRIVATE "${embedded}")
# Without a target of its own the command would wait for all libraries below, and the layers above would wait for it.
add_custom_target(conclave_dashboard_files DEPENDS "${embedded}")
add_dependencies(conclave_dashboard conclave_dashboard_files)
