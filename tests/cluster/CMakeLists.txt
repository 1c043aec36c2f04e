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

# Hung disks and greedy clients; ./dev bench failures measures the timing. Python cannot load a client library that has sanitizers.
if(NOT CONCLAVE_SANITIZE)
  foreach(part clients http_waiters hung_disks renewals)
    conclave_script_test(failures_${part} failures/${part}_test.py TIMEOUT 600 ARGS "${bin}")
    conclave_uses_python_package(failures_${part})
  endforeach()
endif()

# Two rounds of each disaster; by hand with more (docs/internals/testing.md).
conclave_script_test(disaster disaster/disaster.py TIMEOUT 900 COST 100 DISK ARGS "${bin}" --seed 0 --rounds 14)

# The quota or the memory runs out.
foreach(part quota memory)
  conclave_script_test(room_${part} quota/room.py ALONE MEMORY ARGS "${bin}" ${part})
endforeach()

conclave_script_test(room_disk quota/small_volume_test.py TIMEOUT 600 ALONE ARGS "${bin}")
conclave_script_test(room_full_disk quota/full_disk_test.py MEMORY ARGS "${bin}")
conclave_script_test(room_transfers quota/transfers_test.py MEMORY ARGS "${bin}")
conclave_script_test(room_readers quota/slow_readers_test.py MEMORY ARGS "${bin}")
conclave_script_test(cluster_damage quota/damage_test.py TIMEOUT 900 DISK ARGS "${bin}")

# A sample of the moments at which the power can fail; by hand with more (docs/internals/testing.md).
add_library(report_flushes MODULE power_cuts/report_flushes.c)
foreach(story writes new_directory snapshot repair rejoin recovery restore backup)
  conclave_script_test(power_cuts_${story} power_cuts/power_cuts.py ARGS "${bin}" $<TARGET_FILE:report_flushes> ${story} --cuts 8)
endforeach()

add_subdirectory(upgrade)
