# After a change most of the time of a build is linking the tests, which gold does in less than half of it. What is shipped is linked as usual.
find_program(GOLD ld.gold)
if(GOLD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT CONCLAVE_SANITIZE)
  add_link_options(-fuse-ld=gold)
endif()

# The code under test is optimised; the tests need not be. They compile fastest with -Og, which leaves less to assemble than -O0.
add_compile_options($<$<CONFIG:Release,RelWithDebInfo>:-Og>)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)

include(../cmake/idle.cmake)

# One Catch2 program per layer; a layer's tests link that layer and tests/support only.
add_library(conclave_test_main STATIC support/main.cpp)
find_package(Catch2 3 QUIET)
if(Catch2_FOUND)
  target_link_libraries(conclave_test_main PUBLIC Catch2::Catch2)
  set(catch <catch2/catch_all.hpp>)
else()
  set(catch <catch2/catch.hpp>)
endif()
conclave_precompile(tests ${CONCLAVE_STANDARD_HEADERS} <filesystem> <fstream> ${catch})

file(GLOB support_sources CONFIGURE_DEPENDS support/src/*.cpp)
add_library(conclave_test_support STATIC ${support_sources})
target_include_directories(conclave_test_support PUBLIC support/include)
target_link_libraries(conclave_test_support PUBLIC conclave_base)
conclave_warnings(conclave_test_support)
conclave_optimise_less(conclave_test_support)  # its checkers search

# Real members and other processes, for the tests of several programs.
add_library(conclave_test_cluster STATIC integration/cluster.cpp integration/process.cpp)
target_include_directories(conclave_test_cluster PUBLIC integration)
target_link_libraries(conclave_test_cluster PUBLIC conclave_client conclave_test_support)
conclave_warnings(conclave_test_cluster)
conclave_paths_for(integration/process.cpp)

conclave_test(NAME base IDLE LAYERS base)
conclave_test(NAME support_test IDLE LAYERS base)
conclave_test(NAME raft IDLE LAYERS raft)
conclave_test(NAME mvcc IDLE LAYERS mvcc)
conclave_test(NAME engine IDLE LAYERS engine)
target_include_directories(engine_test PRIVATE "${CMAKE_SOURCE_DIR}/server/engine/src")  # the cluster clock is private to the layer
conclave_test(NAME codec IDLE LAYERS codec)
target_include_directories(codec_test PRIVATE "${CMAKE_SOURCE_DIR}/server/codec/src")  # and which version brought which field
conclave_test(NAME protocol IDLE LAYERS protocol)
conclave_test(NAME session_core IDLE LAYERS session_core)
target_include_directories(session_core_test PRIVATE "${CMAKE_SOURCE_DIR}/clients/cpp/core/src")  # its containers are private to the layer
conclave_test(NAME contract LAYERS storage)
conclave_test(NAME storage LAYERS storage FORKS)
target_include_directories(storage_test PRIVATE "${CMAKE_SOURCE_DIR}/server/storage/src")  # so are WiredTiger's handles
conclave_test(NAME backup_core IDLE LAYERS backup_core)
conclave_test(NAME backup LAYERS backup)
conclave_test(NAME archive IDLE LAYERS archive)
target_include_directories(archive_test PRIVATE "${CMAKE_SOURCE_DIR}/backup/archive/src")
add_executable(archive_probe archive/probe/main.cpp)
target_link_libraries(archive_probe PRIVATE conclave_archive)
conclave_warnings(archive_probe)
conclave_test(NAME restore LAYERS restore shipper)
conclave_test(NAME net LAYERS net)
conclave_test(NAME client LAYERS client FORKS)
conclave_test(NAME transport LAYERS transport)
conclave_test(NAME http_core IDLE LAYERS http_core)
conclave_test(NAME http LAYERS http LIBS ${NGHTTP2})
conclave_test(NAME grpc_core IDLE LAYERS grpc_core)
conclave_test(NAME grpc LAYERS grpc grpc_standard LIBS ${NGHTTP2})
target_sources(grpc_test PRIVATE http/http2_client.cpp)
target_include_directories(grpc_test PRIVATE http)
# The clients of Debian are modules of its own Python.
add_test(NAME grpc_clients COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/grpc/clients.py" $<TARGET_FILE:grpc_test>)
set_tests_properties(grpc_clients PROPERTIES TIMEOUT 180)
conclave_test(NAME telemetry IDLE LAYERS telemetry)
conclave_test(NAME dashboard_origins IDLE LAYERS dashboard)
conclave_test(NAME gateway_core IDLE LAYERS gateway_core)
conclave_test(NAME app LAYERS app)
target_include_directories(app_test PRIVATE "${CMAKE_SOURCE_DIR}/server/app/src")  # the threads of the loop are private
conclave_test(NAME bench IDLE LAYERS load)
conclave_test(NAME command_line IDLE LAYERS command_line)
# All our programs' options, in one program.
conclave_test(NAME command_lines IDLE LAYERS command_line app load
  LIBS conclave_ctl conclave_scheduler_program conclave_discovery_program conclave_locksmithctl conclave_locksmith_daemon conclave_locksmith_fleetlock)
target_include_directories(command_lines_test PRIVATE "${CMAKE_SOURCE_DIR}")
conclave_test(NAME locksmith_report IDLE LAYERS locksmith_report)
conclave_test(NAME scheduler_core IDLE LAYERS scheduler_core)
conclave_test(NAME scheduler_api IDLE LAYERS scheduler_api LIBS nlohmann_json::nlohmann_json)
add_subdirectory(client_c)
add_subdirectory(examples)
add_subdirectory(simulation)

# Real processes: three members, clients, kill -9.
conclave_test(NAME integration LAYERS client TIMEOUT 600)
find_package(nlohmann_json REQUIRED)
target_link_libraries(integration_test PRIVATE nlohmann_json::nlohmann_json)
add_library(silent_names MODULE integration/silent_names.c)
target_link_libraries(silent_names PRIVATE ${CMAKE_DL_LIBS})
target_compile_definitions(integration_test PRIVATE CONCLAVE_SILENT_NAMES="$<TARGET_FILE:silent_names>")
add_dependencies(integration_test conclaved conclavectl silent_names)

# conclavectl as people and scripts use it: commands, pipes, a terminal.
foreach(part access commands pipes reach terminal completion)
  add_test(NAME ctl_${part} COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/ctl/${part}_test.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
  set_tests_properties(ctl_${part} PROPERTIES TIMEOUT 600)
endforeach()

# Every request through every member of a healthy cluster, and not one error; by hand with more requests (docs/testing.md).
add_executable(every_request every_request/main.cpp every_request/rounds.cpp every_request/together.cpp every_request/tally.cpp)
target_link_libraries(every_request PRIVATE conclave_test_cluster)
conclave_warnings(every_request)
add_dependencies(every_request conclaved)
add_test(NAME every_request COMMAND every_request --requests 300 --timeout 20)
set_tests_properties(every_request PROPERTIES TIMEOUT 600)

# Recipes in real processes against real members.
conclave_test(NAME recipes LAYERS recipes client LIBS conclave_asio TIMEOUT 600)
target_link_libraries(recipes_test PRIVATE conclave_test_cluster)
add_executable(recipes_worker recipes_worker/main.cpp)
target_link_libraries(recipes_worker PRIVATE conclave_recipes conclave_client)
conclave_warnings(recipes_worker)
add_dependencies(recipes_test conclaved recipes_worker)

# locksmith: its pure core, its groups against real members.
conclave_test(NAME locksmith_core IDLE LAYERS locksmith_core)
conclave_test(NAME locksmith_groups LAYERS locksmith_groups TIMEOUT 300)
target_link_libraries(locksmith_groups_test PRIVATE conclave_test_cluster)
add_dependencies(locksmith_groups_test conclaved)
conclave_test(NAME locksmith_daemon LAYERS locksmith_daemon TIMEOUT 600)
target_link_libraries(locksmith_daemon_test PRIVATE conclave_test_cluster)
target_link_libraries(locksmith_daemon_test PRIVATE ${SYSTEMD})
add_dependencies(locksmith_daemon_test conclaved locksmithd)

# locksmithctl against real members.
conclave_test(NAME locksmith_ctl LAYERS client LIBS conclave_locksmithctl TIMEOUT 300)
target_link_libraries(locksmith_ctl_test PRIVATE conclave_test_cluster)
target_sources(locksmith_ctl_test PRIVATE locksmith_daemon/fake_logind.cpp)
target_include_directories(locksmith_ctl_test PRIVATE locksmith_daemon)
target_link_libraries(locksmith_ctl_test PRIVATE ${SYSTEMD})
add_executable(locksmithctl_as locksmith_ctl/as_user/main.cpp)
target_link_libraries(locksmithctl_as PRIVATE conclave_locksmithctl)
conclave_warnings(locksmithctl_as)
add_dependencies(locksmith_ctl_test conclaved locksmithctl locksmithctl_as)
# The page of conclaved has every flag.
add_test(NAME conclaved_man
  COMMAND "${CMAKE_SOURCE_DIR}/tests/locksmith_man/pages.sh" "${CMAKE_SOURCE_DIR}/server/app/man" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set_tests_properties(conclaved_man PROPERTIES TIMEOUT 60)
# The manual pages of locksmith.
add_test(NAME locksmith_man
  COMMAND "${CMAKE_SOURCE_DIR}/tests/locksmith_man/pages.sh" "${CMAKE_SOURCE_DIR}/examples/locksmith/man" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set_tests_properties(locksmith_man PROPERTIES TIMEOUT 60)

# locksmith-fleetlock against real members.
conclave_test(NAME locksmith_fleetlock LAYERS client LIBS conclave_locksmith_fleetlock nlohmann_json::nlohmann_json TIMEOUT 300)
target_link_libraries(locksmith_fleetlock_test PRIVATE conclave_test_cluster)
target_sources(locksmith_fleetlock_test PRIVATE http/raw_http.cpp locksmith_daemon/notify_socket.cpp)
target_include_directories(locksmith_fleetlock_test PRIVATE locksmith_daemon)
add_dependencies(locksmith_fleetlock_test conclaved locksmith-fleetlock)

# The scheduler's program: real members, schedulers, agents and work, and the settings that its manual page names.
conclave_test(NAME scheduler LAYERS client LIBS nlohmann_json::nlohmann_json TIMEOUT 600)
target_link_libraries(scheduler_test PRIVATE conclave_test_cluster)
add_dependencies(scheduler_test conclaved conclave-scheduler)
add_test(NAME scheduler_man
  COMMAND "${CMAKE_SOURCE_DIR}/tests/locksmith_man/pages.sh" "${CMAKE_SOURCE_DIR}/examples/scheduler/man" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set_tests_properties(scheduler_man PROPERTIES TIMEOUT 60)

# Service discovery: its pure core, the program's parts.
conclave_test(NAME discovery_core IDLE LAYERS discovery_core)
conclave_test(NAME discovery LAYERS discovery_core LIBS conclave_discovery_program)
add_test(NAME discovery_man
  COMMAND "${CMAKE_SOURCE_DIR}/tests/locksmith_man/pages.sh" "${CMAKE_SOURCE_DIR}/examples/discovery/man" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set_tests_properties(discovery_man PROPERTIES TIMEOUT 60)

find_package(Python3 REQUIRED COMPONENTS Interpreter)

# These use names that mean something else in the files beside them.
set_source_files_properties(storage/revision_times_test.cpp storage/snapshot_receipt_test.cpp storage/write_early_test.cpp
  storage/runs_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# What members serve over HTTP: transcripts of every call, and programs written for etcd, where Debian's packages of them are installed.
add_test(NAME gateway COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/gateway/transcripts.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved")
add_test(NAME gateway_clients
  COMMAND /usr/bin/python3 "${CMAKE_SOURCE_DIR}/tests/gateway/third_party.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved")
add_test(NAME gateway_client_programs COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/gateway/client_programs.py"
  "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved" "${CMAKE_BINARY_DIR}")
foreach(part changing_members crowd_memory access)
  add_test(NAME gateway_${part} COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/gateway/${part}.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved"
    "${CMAKE_BINARY_DIR}")
endforeach()
set_tests_properties(gateway_client_programs gateway_changing_members gateway_crowd_memory gateway_access PROPERTIES TIMEOUT 900)
foreach(part etcdctl v2_property v2_waits bounds slow_watcher slow_clients many_waiters leadership queues few_descriptors priorities moving
    certificates journal watch_needs_leader unknown_outcomes)
  add_test(NAME gateway_${part} COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/gateway/${part}.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved")
endforeach()
add_library(hanging_disk MODULE gateway/hanging_disk.c)
target_link_libraries(hanging_disk PRIVATE ${CMAKE_DL_LIBS})
add_test(NAME gateway_disk_hangs COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/gateway/disk_hangs.py"
  "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved" $<TARGET_FILE:hanging_disk>)
set_tests_properties(gateway gateway_clients gateway_etcdctl gateway_v2_property gateway_bounds gateway_slow_watcher gateway_slow_clients gateway_many_waiters gateway_leadership
  gateway_queues gateway_few_descriptors gateway_priorities gateway_moving gateway_v2_waits gateway_disk_hangs
  PROPERTIES TIMEOUT 300)

# What a release has written opens whole (docs/testing.md).
file(GLOB released CONFIGURE_DEPENDS upgrade/testdata/*.tar.xz)
add_test(NAME upgrade_directory COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/upgrade/directory.py" check
  "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved" ${released})
set_tests_properties(upgrade_directory PROPERTIES TIMEOUT 120)
# The programs of the last release, built from git once for all presets. The idle test begins early; the fixture waits for it, or builds them.
set(release d3e0663)
set(release_dir "${CMAKE_SOURCE_DIR}/build/releases/${release}")
set(build_release "${CMAKE_SOURCE_DIR}/tests/upgrade/build_release.sh" "${CMAKE_SOURCE_DIR}" ${release} "${release_dir}")
add_test(NAME upgrade_programs_early COMMAND ${when_idle} ${build_release})
set_tests_properties(upgrade_programs_early PROPERTIES ${idle_properties} RESOURCE_LOCK ninja DEPENDS build COST 200)
add_test(NAME upgrade_programs COMMAND ${build_release})
set_tests_properties(upgrade_programs PROPERTIES FIXTURES_SETUP release RUN_SERIAL ON TIMEOUT 3600)
foreach(part rolling released)
  add_test(NAME upgrade_${part} COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/upgrade/${part}.py" "${release_dir}/bin"
    "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
  set_tests_properties(upgrade_${part} PROPERTIES FIXTURES_REQUIRED release TIMEOUT 600)
endforeach()

# Two rounds of each disaster; by hand with more (docs/testing.md).
add_test(NAME disaster COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/disaster/disaster.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}"
  --seed 0 --rounds 14)
set_tests_properties(disaster PROPERTIES TIMEOUT 600 COST 100)

# Members that come, go, move and die.
add_library(service_records MODULE members/service_records.c)
foreach(part grow heal calm settings meet replace)
  add_test(NAME members_${part} COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/members/members.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}" ${part})
  set_tests_properties(members_${part} PROPERTIES TIMEOUT 600 ENVIRONMENT "CONCLAVE_SERVICE_RECORDS=$<TARGET_FILE:service_records>")
endforeach()
add_test(NAME members_listed COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/members/listed.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set_tests_properties(members_listed PROPERTIES TIMEOUT 900 COST 100)

# Backups of real members, and clusters that are made of them.
file(GLOB backup_tests CONFIGURE_DEPENDS RELATIVE "${CMAKE_CURRENT_SOURCE_DIR}/backup" backup/*_test.py)
list(TRANSFORM backup_tests REPLACE "_test.py$" "")
foreach(part IN LISTS backup_tests)
  add_test(NAME backup_${part} COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/backup/${part}_test.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
  set_tests_properties(backup_${part} PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()
add_test(NAME restore_man
  COMMAND "${CMAKE_SOURCE_DIR}/tests/locksmith_man/pages.sh" "${CMAKE_SOURCE_DIR}/backup/restore/man" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set_tests_properties(restore_man PROPERTIES TIMEOUT 60)

# What people meet when the quota or memory runs out.
foreach(part quota memory)
  add_test(NAME room_${part} COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/room/room.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}" ${part})
  set_tests_properties(room_${part} PROPERTIES TIMEOUT 300 LABELS memory)
endforeach()

# Services found over DNS and behind HAProxy, with real members, agents and web servers.
add_test(NAME discovery_live COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/discovery/live.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set_tests_properties(discovery_live PROPERTIES TIMEOUT 180)
add_test(NAME discovery_files COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/discovery/files.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set_tests_properties(discovery_files PROPERTIES TIMEOUT 180)

# The dashboard in Chromium, with real members.
add_test(NAME dashboard COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/dashboard/browser.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved")
add_test(NAME dashboard_secure COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/dashboard/secure.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved")
add_test(NAME dashboard_ipv6 COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/dashboard/ipv6.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved")
set_tests_properties(dashboard dashboard_ipv6 dashboard_secure PROPERTIES TIMEOUT 180)

# The scheduler's HTTP interface and page, with real members, schedulers and agents.
foreach(part calls streams refused secure page)
  add_test(NAME scheduler_http_${part}
    COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/scheduler_http/${part}.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
  set_tests_properties(scheduler_http_${part} PROPERTIES TIMEOUT 180)
endforeach()
# They bound how much memory a program takes, which with a sanitizer is the sanitizer's: `./dev asan` and `tsan` leave them out.
set_tests_properties(gateway_v2_waits gateway_slow_clients gateway_many_waiters scheduler_http_streams PROPERTIES LABELS memory)

# Health and metrics of real members, and what is loaded into Prometheus and Grafana.
conclave_test(NAME pages LAYERS client TIMEOUT 300)
target_link_libraries(pages_test PRIVATE conclave_test_cluster)
target_sources(pages_test PRIVATE http/raw_http.cpp)
target_link_libraries(pages_test PRIVATE OpenSSL::SSL OpenSSL::Crypto)
add_dependencies(pages_test conclaved conclavectl)
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME deploy COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/deploy/check.py" "${CMAKE_SOURCE_DIR}")
add_test(NAME deploy_units COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/deploy/units.py" "${CMAKE_SOURCE_DIR}")
add_test(NAME deploy_maintainer_scripts COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/deploy/maintainer_scripts.py" "${CMAKE_SOURCE_DIR}")
set_tests_properties(deploy deploy_units deploy_maintainer_scripts PROPERTIES TIMEOUT 120)
add_test(NAME deploy_live
  COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/deploy/live.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved" "${CMAKE_SOURCE_DIR}")
add_test(NAME deploy_values
  COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/deploy/values.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/conclaved")
set_tests_properties(deploy_live deploy_values PROPERTIES TIMEOUT 180)

add_subdirectory(fuzz)

# The laws of the house that the compiler does not check; the scripts say which.
add_test(NAME tree COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tools/check_tree.py" "${CMAKE_SOURCE_DIR}")
add_test(NAME tree_checker COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tools/check_tree.py" --self-test)
get_property(pure_layers GLOBAL PROPERTY CONCLAVE_PURE_LAYERS)
set(pure_archives ${pure_layers})
list(TRANSFORM pure_archives REPLACE "(.+)" "\\1=$<TARGET_FILE:conclave_\\1>")
add_test(NAME purity COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tools/check_purity.py" ${pure_archives})
add_test(NAME bench_compare COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/bench_compare/compare_test.py")
add_test(NAME bench_least_chain COMMAND "${CMAKE_SOURCE_DIR}/tests/bench/least_chain.sh" $<TARGET_FILE:conclave-least-chain> "${CMAKE_CURRENT_BINARY_DIR}")
add_test(NAME bench_slow_disk COMMAND "${CMAKE_SOURCE_DIR}/tests/bench/slow_disk.sh" $<TARGET_FILE:conclave-slow-disk> "${CMAKE_CURRENT_BINARY_DIR}")
set_tests_properties(bench_least_chain bench_slow_disk PROPERTIES TIMEOUT 120)
add_test(NAME lint COMMAND "${CMAKE_SOURCE_DIR}/tools/lint.sh")
add_test(NAME purity_checker COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tools/check_purity.py" --self-test)
set_tests_properties(lint tree tree_checker bench_compare purity purity_checker PROPERTIES TIMEOUT 60)

# Headers compile alone: those that are installed, and in a build without batches those of every layer.
if(CONCLAVE_UNITY)
  set(alone_headers conclave_package_verify_interface_header_sets)
  # Without batches clang-tidy would read the same headers for each file.
  add_test(NAME tidy COMMAND ${when_idle} "${CMAKE_SOURCE_DIR}/tools/lint.sh" --tidy "${CMAKE_BINARY_DIR}")
  set_tests_properties(tidy PROPERTIES ${idle_properties} RESOURCE_LOCK ninja DEPENDS build)
else()
  set(alone_headers all_verify_interface_header_sets)
endif()
add_test(NAME headers COMMAND ${when_idle} "${CMAKE_COMMAND}" --build "${CMAKE_BINARY_DIR}" --target ${alone_headers})
set_tests_properties(headers PROPERTIES ${idle_properties} RESOURCE_LOCK ninja DEPENDS build)

# What is installed is used by a program. Not with sanitizers, which the program would need too.
if(NOT CONCLAVE_SANITIZE)
  add_test(NAME packaging_library
    COMMAND "${CMAKE_SOURCE_DIR}/tests/packaging/library.sh" "${CMAKE_COMMAND}" "${CMAKE_BINARY_DIR}" "${CMAKE_CXX_COMPILER}"
      "${CMAKE_C_COMPILER}")
  add_test(NAME packaging_programs
    COMMAND "${CMAKE_SOURCE_DIR}/tests/packaging/programs.sh" "${CMAKE_COMMAND}" "${CMAKE_BINARY_DIR}" "${PROJECT_VERSION}")
  add_test(NAME packaging_debian COMMAND "${CMAKE_SOURCE_DIR}/tests/packaging/debian.sh" "${CMAKE_BINARY_DIR}")
  set_tests_properties(packaging_programs packaging_debian PROPERTIES TIMEOUT 600)
  set_tests_properties(packaging_debian PROPERTIES COST 100)
  set_tests_properties(packaging_library PROPERTIES ${idle_properties} COST 50)
endif()

foreach(part progress one_build first_run)
  add_test(NAME dev_${part} COMMAND "${CMAKE_SOURCE_DIR}/tests/dev/${part}.sh" "${CMAKE_SOURCE_DIR}")
  set_tests_properties(dev_${part} PROPERTIES TIMEOUT 60)
endforeach()
if(CCACHE AND NOT CONCLAVE_SANITIZE)
  add_test(NAME dev_second_clone COMMAND ${when_idle} "${CMAKE_SOURCE_DIR}/tests/dev/second_clone.sh" "${CMAKE_SOURCE_DIR}")
  set_tests_properties(dev_second_clone PROPERTIES ${idle_properties})
endif()

# The builds with sanitizers have other targets and tests, and are seldom made.
foreach(preset asan tsan)
  add_test(NAME preset_${preset} COMMAND "${CMAKE_COMMAND}" --preset ${preset} -B "${CMAKE_CURRENT_BINARY_DIR}/preset_${preset}"
    WORKING_DIRECTORY "${CMAKE_SOURCE_DIR}")
endforeach()

# Every command of the documentation, as it stands there.
file(GLOB pages CONFIGURE_DEPENDS RELATIVE "${CMAKE_SOURCE_DIR}" "${CMAKE_SOURCE_DIR}/docs/*.md" "${CMAKE_SOURCE_DIR}/examples/*/README.md")
foreach(page README.md ${pages})
  string(REGEX REPLACE "^docs/|\\.md$" "" name "${page}")
  string(REPLACE "/" "_" name "docs_${name}")
  add_test(NAME ${name} COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/docs/page.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}"
    "${CMAKE_SOURCE_DIR}/${page}")
  set_tests_properties(${name} PROPERTIES TIMEOUT 150)
endforeach()
add_test(NAME docs_operations_commands COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/docs/operations.py"
  "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set_tests_properties(docs_operations_commands PROPERTIES TIMEOUT 300 RUN_SERIAL ON)
add_test(NAME docs_links COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/docs/links.py" "${CMAKE_SOURCE_DIR}")
add_test(NAME docs_changing_steps COMMAND Python3::Interpreter "${CMAKE_SOURCE_DIR}/tests/docs/changing.py" "${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
set_tests_properties(docs_links docs_changing_steps PROPERTIES TIMEOUT 60)

# Tests run three at a time (./dev test). These run alone, for they bound times or memory, or use short leases.
foreach(part priorities crowd_memory slow_watcher slow_clients many_waiters v2_waits bounds queues few_descriptors disk_hangs leadership)
  list(APPEND alone gateway_${part})
endforeach()
list(APPEND alone integration every_request members_grow members_heal members_calm backup_continuous room_quota room_memory scheduler
  scheduler_http_streams discovery_live deploy_values)
set_tests_properties(${alone} PROPERTIES RUN_SERIAL ON)
# The long ones begin first, so that none is left over at the end. Seconds, about.
set_tests_properties(locksmith_daemon integration gateway_client_programs recipes PROPERTIES COST 100)
set_tests_properties(storage backup_snapshot backup_night ctl_commands PROPERTIES COST 40)
