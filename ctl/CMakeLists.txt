set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME client)

conclave_layer(setup ONE_BATCH OPTIMISE -Og PRIVATE_LIBS OpenSSL::Crypto absl::strings nlohmann_json::nlohmann_json)

# The largest batch of ./dev up, and all of it runs once for a command: -Og compiles in a quarter less time than -O1.
conclave_program(conclavectl ctl ONE_BATCH OPTIMISE -Og PUBLIC_LIBS nlohmann_json::nlohmann_json
  PRIVATE_LIBS OpenSSL::Crypto absl::strings absl::time)
conclave_man_pages(man)

# With these, `conclavectl setup install` installs the archive.
set(archive_only COMPONENT archive EXCLUDE_FROM_ALL)
install(PROGRAMS "${conclave_SOURCE_DIR}/deploy/archive/installer.sh" DESTINATION libexec/conclave RENAME installer ${archive_only})
install(FILES "${conclave_SOURCE_DIR}/deploy/archive/profile.sh" DESTINATION share/conclave ${archive_only})

# The hooks and the rolling updates of the Helm chart. Only the image has this program.
conclave_layer(rollout OPTIMISE -O1)
conclave_program(conclave-kubernetes kubernetes NO_INSTALL OPTIMISE -Og PUBLIC_LIBS nlohmann_json::nlohmann_json PRIVATE_LIBS OpenSSL::Crypto absl::strings)
