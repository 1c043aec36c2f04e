# Reboot groups: policies, windows and a machine's state, and coroutines for them over the port of the recipes. The client library
# contains both layers for RebootLock, without their headers, so they may use no library that it does not need already.
conclave_layer(locksmith_core OPTIMISE -O1 PRIVATE_LIBS nlohmann_json::nlohmann_json)
target_compile_definitions(conclave_locksmith_core PRIVATE nlohmann=conclave_nlohmann)  # for the same reason as in cmake/asio.cmake
conclave_layer(locksmith_fleet OPTIMISE -O1)

# Reboot groups over a client, which locksmith and conclavectl share.
if(CONCLAVE_PROGRAMS)
  conclave_layer(locksmith_groups OPTIMISE -Og)
endif()
