# locksmith_report: what locksmithctl prints, from values to text and JSON.
conclave_layer(NAME locksmith_report DIR examples/locksmith/ctl/report PURE DEPENDS base locksmith_core PUBLIC_LIBS nlohmann_json::nlohmann_json)
conclave_compile_quickly(conclave_locksmith_report)

file(GLOB locksmithctl_sources CONFIGURE_DEPENDS src/*.cpp src/*.hpp)
list(FILTER locksmithctl_sources EXCLUDE REGEX "/main\\.cpp$")
# Everything but main(), so that the parsers can be tested.
add_library(conclave_locksmithctl STATIC ${locksmithctl_sources})
target_include_directories(conclave_locksmithctl PUBLIC src)
# A reboot is asked for as locksmithd does it.
target_include_directories(conclave_locksmithctl PRIVATE "${CMAKE_SOURCE_DIR}/examples/locksmith")
target_link_libraries(conclave_locksmithctl PUBLIC conclave_locksmith_groups conclave_locksmith_report conclave_command_line
  PRIVATE conclave_locksmith_daemon)
target_compile_definitions(conclave_locksmithctl PUBLIC CONCLAVE_VERSION="${PROJECT_VERSION}")
conclave_warnings(conclave_locksmithctl)
conclave_compile_quickly(conclave_locksmithctl)
add_executable(locksmithctl src/main.cpp)
target_link_libraries(locksmithctl PRIVATE conclave_locksmithctl)
conclave_warnings(locksmithctl)
conclave_compile_quickly(locksmithctl)
install(TARGETS locksmithctl RUNTIME)
