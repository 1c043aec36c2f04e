set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME locksmith)
# locksmith: machines that reboot a few at a time. A pure core, its coroutines over the port of the recipes, their face over a client
# with this machine's zone database, and programs on top.
find_package(nlohmann_json REQUIRED)
conclave_layer(NAME locksmith_core DIR examples/locksmith/core PURE DEPENDS base PRIVATE_LIBS nlohmann_json::nlohmann_json)
conclave_layer(NAME locksmith_fleet DIR examples/locksmith/fleet DEPENDS base session_core recipes_core locksmith_core)
conclave_layer(NAME locksmith_groups DIR examples/locksmith/groups
  DEPENDS base session_core client recipes_core recipes locksmith_core locksmith_fleet PRIVATE_LIBS absl::time)
foreach(layer core fleet groups)
  conclave_compile_quickly(conclave_locksmith_${layer})
endforeach()

# Programs have a directory and rules of their own.
foreach(part daemon ctl fleetlock man deploy)
  add_subdirectory(${part})
endforeach()
