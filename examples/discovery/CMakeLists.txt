set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME discovery)
# discovery_core: states of checks, the names of a DNS zone, bursts of changes; nothing but values.
conclave_layer(NAME discovery_core DIR examples/discovery/core PURE DEPENDS base session_core recipes_core)

# The templates are part of the program.
file(GLOB templates CONFIGURE_DEPENDS templates/*.mustache)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${templates})
set(TEMPLATES "")
foreach(template IN LISTS templates)
  get_filename_component(name "${template}" NAME_WE)
  file(READ "${template}" text)
  string(APPEND TEMPLATES "      {\"${name}\", R\"mustache(${text})mustache\"},\n")
endforeach()
configure_file(program/src/ready_templates.cpp.in "${CMAKE_CURRENT_BINARY_DIR}/ready_templates.cpp" @ONLY)

# conclave-discovery: one program for agents, DNS servers, renderers and people. Everything but main(), so that it can be tested.
find_library(LDNS ldns REQUIRED)
find_package(tomlplusplus REQUIRED)
file(GLOB discovery_sources CONFIGURE_DEPENDS program/src/*.cpp program/src/*.hpp)
list(FILTER discovery_sources EXCLUDE REGEX "/main\\.cpp$")
add_library(conclave_discovery_program STATIC ${discovery_sources} "${CMAKE_CURRENT_BINARY_DIR}/ready_templates.cpp")
target_include_directories(conclave_discovery_program PUBLIC program/src)
target_link_libraries(conclave_discovery_program PUBLIC conclave_client conclave_recipes conclave_discovery_core conclave_command_line conclave_http conclave_net
  nlohmann_json::nlohmann_json tomlplusplus::tomlplusplus ${LDNS} PRIVATE conclave_v2_nodes)
target_compile_definitions(conclave_discovery_program PUBLIC CONCLAVE_VERSION="${PROJECT_VERSION}")
conclave_warnings(conclave_discovery_program)
conclave_optimise_less(conclave_discovery_program)
# g++ 12 takes the frames of asio::awaitable, which have their own new and delete, for a mismatch when it inlines only one of them.
target_compile_options(conclave_discovery_program PRIVATE -Wno-mismatched-new-delete)
add_executable(conclave-discovery program/src/main.cpp)
target_link_libraries(conclave-discovery PRIVATE conclave_discovery_program)
conclave_warnings(conclave-discovery)
conclave_compile_quickly(conclave-discovery)
install(TARGETS conclave-discovery RUNTIME)
add_subdirectory(deploy)
add_subdirectory(man)
