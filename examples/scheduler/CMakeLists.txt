set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME scheduler)

# The scheduler's decisions and records, as values.
conclave_layer(scheduler_core ONE_BATCH OPTIMISE -O2 PRIVATE_LIBS nlohmann_json::nlohmann_json absl::strings)

# Leader, agent and users as coroutines over the port of the recipes, so that they run in the simulation and over a client.
conclave_layer(scheduler OPTIMISE -O2)

# The HTTP API and its page.
conclave_layer(scheduler_http OPTIMISE -O2 PRIVATE_LIBS nlohmann_json::nlohmann_json absl::strings)
conclave_embed_page(scheduler_http conclave::scheduler::api)

# One program for agents, schedulers and users.
conclave_program(conclave-scheduler scheduler_program ONE_BATCH OPTIMISE -O1
  PUBLIC_LIBS nlohmann_json::nlohmann_json tomlplusplus::tomlplusplus PRIVATE_LIBS absl::strings absl::time ${SYSTEMD})

conclave_man_pages(man)
file(GLOB units CONFIGURE_DEPENDS deploy/*.service)
install(FILES ${units} DESTINATION lib/systemd/system)
install(PROGRAMS deploy/10-scheduler DESTINATION lib/locksmith/steps.d)
install(FILES deploy/conclave-scheduler.sysusers DESTINATION lib/sysusers.d RENAME conclave-scheduler.conf)
install(FILES deploy/conclave-scheduler.default DESTINATION ${CMAKE_INSTALL_DATADIR}/conclave)
