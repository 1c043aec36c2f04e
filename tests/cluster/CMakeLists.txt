# Whole clusters of real members.

# Clients, TLS, kill -9.
add_library(silent_names MODULE integration/silent_names.c)
target_link_libraries(silent_names PRIVATE ${CMAKE_DL_LIBS})
conclave_test(integration integration TIMEOUT 600 COST 100 ALONE UNTIMED LIBS nlohmann_json::nlohmann_json RUNS conclaved conclavectl silent_names)
target_compile_definitions(integration_test PRIVATE CONCLAVE_SILENT_NAMES="$<TARGET_FILE:silent_names>")

# Every request through every member of a healthy cluster, and not one error; by hand with more requests (docs/internals/testing.md).
file(GLOB sources CONFIGURE_DEPENDS every_request/*.cpp)
conclave_test_program(every_request ${sources} LIBS conclave_test_cluster)
add_dependencies(every_request conclaved)
conclave_command_test(every_request TIMEOUT 600 ALONE COMMAND $<TARGET_FILE:every_request> --requests 300 --timeout 20)

# Members that join, leave, move and die.
add_library(service_records MODULE members/service_records.c)
foreach(part grow heal calm settings meet replace)
  conclave_script_test(members_${part} members/members.py TIMEOUT 600 ARGS "${bin}" ${part})
  set_property(TEST members_${part} APPEND PROPERTY ENVIRONMENT "CONCLAVE_SERVICE_RECORDS=$<TARGET_FILE:service_records>")
endforeach()
set_tests_properties(members_grow members_heal members_calm PROPERTIES RUN_SERIAL ON)
conclave_script_test(members_listed members/listed.py TIMEOUT 900 COST 100 ARGS "${bin}")

# Zones, replicas, declared members, and what a member needs in a container.
file(GLOB scripts CONFIGURE_DEPENDS zones/*_test.py)
foreach(script IN LISTS scripts)
  string(REGEX REPLACE ".*/(.*)_test.py$" "\\1" part "${script}")
  conclave_script_test(cluster_${part} "${script}" TIMEOUT 600 ARGS "${bin}")
endforeach()
set_tests_properties(cluster_doctor PROPERTIES TIMEOUT 900 COST 100)

# Two rounds of each disaster; by hand with more (docs/internals/testing.md).
conclave_script_test(disaster disaster/disaster.py TIMEOUT 600 COST 100 DISK ARGS "${bin}" --seed 0 --rounds 14)

# The quota or the memory runs out.
foreach(part quota memory)
  conclave_script_test(room_${part} quota/room.py ALONE MEMORY ARGS "${bin}" ${part})
endforeach()

conclave_script_test(room_disk quota/small_volume_test.py TIMEOUT 600 ALONE ARGS "${bin}")
conclave_script_test(room_transfers quota/transfers_test.py MEMORY ARGS "${bin}")
conclave_script_test(room_readers quota/slow_readers_test.py MEMORY ARGS "${bin}")
conclave_script_test(cluster_damage quota/damage_test.py TIMEOUT 900 DISK ARGS "${bin}")

# Directories that a release has written open whole.
file(GLOB released CONFIGURE_DEPENDS upgrade/testdata/*.tar.xz)
conclave_script_test(upgrade_directory upgrade/directory.py DISK ARGS check "${conclaved}" ${released})
# The programs of the last release, built from git once for all presets. The idle test begins early; the fixture waits for it, or builds them.
set(release d3e0663)
set(release_dir "${conclave_SOURCE_DIR}/build/releases/${release}")
set(release_arguments "${conclave_SOURCE_DIR}" ${release} "${release_dir}")
conclave_script_test(upgrade_programs_early upgrade/build_release.sh IDLE COST 200 ARGS ${release_arguments})
set_tests_properties(upgrade_programs_early PROPERTIES RESOURCE_LOCK ninja)
conclave_script_test(upgrade_programs upgrade/build_release.sh TIMEOUT 3600 ALONE ARGS ${release_arguments})
set_tests_properties(upgrade_programs PROPERTIES FIXTURES_SETUP release)
foreach(part rolling released)
  conclave_script_test(upgrade_${part} upgrade/${part}.py TIMEOUT 600 DISK ARGS "${release_dir}/bin" "${bin}")
  set_tests_properties(upgrade_${part} PROPERTIES FIXTURES_REQUIRED release)
endforeach()
set_property(TEST upgrade_released PROPERTY ENVIRONMENT_MODIFICATION "PYTHONPATH=path_list_append:${CMAKE_CURRENT_SOURCE_DIR}/disaster")
