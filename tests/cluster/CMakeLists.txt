# Whole clusters of real members.

# Clients, TLS, kill -9.
add_library(silent_names MODULE integration/silent_names.c)
target_link_libraries(silent_names PRIVATE ${CMAKE_DL_LIBS})
conclave_test(integration integration TIMEOUT 600 ALONE_TAG LIBS nlohmann_json::nlohmann_json RUNS conclaved conclavectl silent_names)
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
conclave_script_test(members_listed members/listed.py TIMEOUT 900 RELEASE_CASES "is_a_warning|under_load|longer_list|access_control|moved_away|valid_name"
  ARGS "${bin}")
foreach(part node_zone process_one readiness root_user stale_member zones)
  conclave_script_test(members_${part} members/${part}_test.py TIMEOUT 600 ARGS "${bin}")
endforeach()

# Lost quorums and lost data.
conclave_script_test(recovery recovery/recovery_test.py TIMEOUT 600 ARGS "${bin}")
# CI keeps one case for each kind of loss, and the one in which two clusters could serve.
conclave_script_test(recovery_doctor recovery/doctor_test.py TIMEOUT 900 SHARDS 2
  RELEASE_CASES "drill|mount|only_root|recover_after|doctor_reads|doctor_waits|log_in|rehearsal|a_file_of|recover_from|later_writes|is_stopped"
  ARGS "${bin}")
conclave_script_test(recovery_partial_failures recovery/partial_failures_test.py TIMEOUT 600 RELEASE_CASES ^Advice ARGS "${bin}")
foreach(part start_modes succession who_serves)
  conclave_script_test(recovery_${part} recovery/${part}_test.py TIMEOUT 600 ARGS "${bin}")
endforeach()
conclave_script_test(recovery_drill recovery/drill/drill_test.py RELEASE TIMEOUT 900 PYTHON_PACKAGE AFTER go_unit
  IMPORTS . chaos clients/scenarios examples/locksmith/fleet ARGS "${bin}")

# Disks that fill, hang, damage files or lose power.
conclave_script_test(disks_small_volume disks/small_volume_test.py TIMEOUT 600 BUSY RELEASE_CASES "random_walk|overwrites|restored_values|unreachable_backup"
  ARGS "${bin}")
conclave_script_test(disks_full disks/full_disk_test.py MEMORY ARGS "${bin}")
conclave_script_test(disks_damage disks/damage_test.py TIMEOUT 900 DISK ARGS "${bin}")
conclave_script_test(disks_hung disks/hung_disks_test.py TIMEOUT 600 PYTHON_PACKAGE ARGS "${bin}")
# A sample of the moments at which the power can fail; by hand with more (docs/internals/testing.md).
add_library(report_flushes MODULE disks/power_cuts/report_flushes.c)
foreach(story writes new_directory snapshot repair rejoin recovery restore backup)
  conclave_script_test(disks_power_cuts_${story} disks/power_cuts/power_cuts.py ARGS "${bin}" $<TARGET_FILE:report_flushes> ${story} --cuts 8)
endforeach()

# Greedy clients, and a quota or memory that runs out; ./dev bench failures measures the timing.
conclave_script_test(overload overload/overload_test.py TIMEOUT 600 ARGS "${bin}")
foreach(part clients http_waiters renewals)
  conclave_script_test(overload_${part} overload/${part}_test.py TIMEOUT 600 PYTHON_PACKAGE ARGS "${bin}")
endforeach()
conclave_script_test(overload_blocked_output overload/blocked_output_test.py ARGS "${bin}")
conclave_test_needs(overload_blocked_output conclave-scheduler)
conclave_script_test(overload_small_machine overload/small_machine_test.py RELEASE TIMEOUT 600 BUSY MEMORY PYTHON_PACKAGE ARGS "${bin}")
foreach(part quota memory)
  conclave_script_test(overload_${part} overload/room.py BUSY MEMORY ARGS "${bin}" ${part})
endforeach()
foreach(part transfers slow_readers)
  conclave_script_test(overload_${part} overload/${part}_test.py RELEASE BUSY MEMORY ARGS "${bin}")
endforeach()
# DISK, because files in memory would count against the members' limit.
conclave_script_test(overload_crowds overload/crowds_test.py RELEASE TIMEOUT 900 BUSY MEMORY DISK PYTHON_PACKAGE IMPORTS . ARGS "${bin}")
conclave_script_test(overload_floods overload/floods_test.py RELEASE_CASES "each_method|v2_listings" TIMEOUT 1800 BUSY MEMORY DISK IMPORTS . ARGS "${bin}")

add_subdirectory(upgrade)
