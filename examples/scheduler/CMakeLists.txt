set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME scheduler)
# scheduler_core: what a scheduler decides and how it writes down what it knows; nothing but values.
find_package(nlohmann_json REQUIRED)
conclave_layer(NAME scheduler_core DIR examples/scheduler/core PURE DEPENDS base PRIVATE_LIBS nlohmann_json::nlohmann_json)

# scheduler: leader, agent and users as coroutines over the port of the recipes, so that they run in the simulation and over a client.
conclave_layer(NAME scheduler DIR examples/scheduler/work DEPENDS base session_core recipes_core scheduler_core)

add_subdirectory(api)
foreach(layer scheduler_core scheduler scheduler_api scheduler_http)
  conclave_optimise_less(conclave_${layer})
endforeach()

# conclave-scheduler: one program for agents, schedulers and users. Everything but main(), so that it can be tested.
file(GLOB scheduler_program_sources CONFIGURE_DEPENDS program/src/*.cpp program/src/*.hpp)
list(FILTER scheduler_program_sources EXCLUDE REGEX "/main\\.cpp$")
find_package(tomlplusplus REQUIRED)
add_library(conclave_scheduler_program STATIC ${scheduler_program_sources})
target_include_directories(conclave_scheduler_program PUBLIC program/src)
target_link_libraries(conclave_scheduler_program PUBLIC conclave_client conclave_recipes conclave_scheduler conclave_scheduler_http conclave_command_line conclave_locksmith_report
  conclave_locksmith_groups
  nlohmann_json::nlohmann_json tomlplusplus::tomlplusplus)
target_compile_definitions(conclave_scheduler_program PUBLIC CONCLAVE_VERSION="${PROJECT_VERSION}")
conclave_warnings(conclave_scheduler_program)
conclave_compile_quickly(conclave_scheduler_program)
add_executable(conclave-scheduler program/src/main.cpp)
target_link_libraries(conclave-scheduler PRIVATE conclave_scheduler_program)
conclave_warnings(conclave-scheduler)
conclave_compile_quickly(conclave-scheduler)
install(TARGETS conclave-scheduler RUNTIME)
add_subdirectory(deploy)
add_subdirectory(man)
