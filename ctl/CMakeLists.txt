set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME client)

# The largest batch of ./dev up, and all of it runs once for a command: -Og compiles in a quarter less time than -O1.
conclave_program(conclavectl ctl ONE_BATCH OPTIMISE -Og PUBLIC_LIBS nlohmann_json::nlohmann_json
  PRIVATE_LIBS OpenSSL::Crypto absl::strings absl::time)
conclave_man_pages(man)
