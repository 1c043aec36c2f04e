# The random test of the whole product (docs/internals/chaos.md). CI runs only short fixed scripts.
conclave_test_program(check_history check_history.cpp LIBS conclave_test_support nlohmann_json::nlohmann_json)
set(imports IMPORTS . clients/scenarios)
conclave_script_test(chaos_oracles oracles_test.py ${imports} ARGS $<TARGET_FILE_DIR:check_history>)

get_directory_property(latest_bin DIRECTORY ../cluster/upgrade DEFINITION old_bin)
file(GLOB scripts CONFIGURE_DEPENDS scripts/*.chaos)
set(mistakes_options RELEASE)
set(recovery_options RELEASE)
set(rollback_options RELEASE)
get_directory_property(upgrade_options DIRECTORY ../cluster/upgrade DEFINITION with_latest)
# A script keeps some twenty processes busy. Beside them, other tests would miss their timeouts.
foreach(script IN LISTS scripts)
  cmake_path(GET script STEM name)
  conclave_script_test(chaos_script_${name} main.py ${${name}_options} TIMEOUT 900 ALONE PYTHON_PACKAGE AFTER go_unit ${imports}
    ARGS --build "${conclave_BINARY_DIR}" --release "${latest_bin}" --busy "${script}")
endforeach()
set_tests_properties(chaos_script_upgrade PROPERTIES FIXTURES_REQUIRED upgrade_latest_programs)
