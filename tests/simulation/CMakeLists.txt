# The simulated worlds, the program that runs their seeds, and the test that runs some of them.
file(GLOB simulation_sources CONFIGURE_DEPENDS scenarios.cpp core/*.cpp raft/*.cpp engine/*.cpp recipes/*.cpp scheduler/*.cpp locksmith/*.cpp members/*.cpp)
file(GLOB later_sources CONFIGURE_DEPENDS site/*.cpp founding/*.cpp zones/*.cpp disasters/*.cpp leases/*.cpp rollout/*.cpp campaign/*.cpp)
add_library(conclave_simulation STATIC ${simulation_sources} ${later_sources})
target_include_directories(conclave_simulation PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}")
target_link_libraries(conclave_simulation PUBLIC conclave_base conclave_raft conclave_mvcc conclave_engine
  conclave_codec conclave_peering conclave_lifecycle_core conclave_restore conclave_session_core conclave_recipes_core conclave_locksmith_fleet conclave_scheduler_core conclave_scheduler
  conclave_discovery_fleet conclave_test_support)
if(JEMALLOC AND NOT CONCLAVE_SANITIZE)
  target_link_libraries(conclave_simulation PUBLIC ${JEMALLOC})
endif()
conclave_warnings(conclave_simulation)
conclave_optimise(conclave_simulation -O2)
# Several batches, because it is built last and by both processors. Those folders share one that change together.
set_target_properties(conclave_simulation PROPERTIES UNITY_BUILD_MODE GROUP)
foreach(folders "core|raft|engine|members" "recipes|scheduler" "locksmith" "site|founding|disasters" "zones|leases" "rollout" "campaign")
  set(batch ${simulation_sources} ${later_sources})
  list(FILTER batch INCLUDE REGEX "/(${folders})/[^/]+$")
  string(REPLACE "|" "_" group ${folders})
  set_source_files_properties(${batch} PROPERTIES UNITY_GROUP ${group})
endforeach()

add_executable(conclave-sim main.cpp)
target_link_libraries(conclave-sim PRIVATE conclave_simulation)
conclave_warnings(conclave-sim)

# The simulated stores keep the contract that the real ones keep.
set(contract_sources ../server/storage/contract/scenario.cpp ../server/storage/contract/log_store_contract.cpp ../server/storage/contract/state_store_contract.cpp
  ../server/storage/contract/snapshot_store_contract.cpp)
add_executable(simulation_test simulation_test.cpp recipe_costs_test.cpp recipe_races_test.cpp recipe_handover_test.cpp dead_waiters_test.cpp partition_plan_test.cpp
  key_map_test.cpp served_test.cpp agent_races_test.cpp campaign_test.cpp storage_contract_test.cpp ${contract_sources})
target_include_directories(simulation_test PRIVATE "${CMAKE_SOURCE_DIR}/tests/server/storage" "${CMAKE_SOURCE_DIR}/tests/server/storage/contract")
target_link_libraries(simulation_test PRIVATE conclave_simulation conclave_test_main conclave_test_support)
conclave_warnings(simulation_test)
conclave_use_precompiled(simulation_test tests)
set(one_thread SKIP_IF thread_sanitizer "the simulation has one thread")
conclave_command_test(simulation_short IDLE ${one_thread} COMMAND $<TARGET_FILE:simulation_test> "~[long]~[later]~[year]")
# CI has about two minutes for fixed seeds. The cases that need many seeds to meet each rare event have the tag [later].
conclave_command_test(simulation IDLE ${one_thread} COMMAND $<TARGET_FILE:simulation_test> "[long]")
conclave_command_test(simulation_later RELEASE TIMEOUT 3600 ${one_thread} COMMAND $<TARGET_FILE:simulation_test> "[later]")

# Every order of a few events. It is a program of its own, because it forks.
file(GLOB orders_sources CONFIGURE_DEPENDS orders/*.cpp)
add_executable(conclave-sim-orders ${orders_sources})
target_link_libraries(conclave-sim-orders PRIVATE conclave_simulation)
conclave_warnings(conclave-sim-orders)
conclave_optimise(conclave-sim-orders -O1)
conclave_command_test(simulation_orders IDLE ${one_thread} COMMAND $<TARGET_FILE:conclave-sim-orders> --depth 2)

# The simulator with the layers that have planted bugs compiled once more, so that it can switch each bug on (find_mutants.sh).
add_library(conclave_planted_bugs OBJECT EXCLUDE_FROM_ALL planted_bugs.cpp)
target_link_libraries(conclave_planted_bugs PRIVATE conclave_base)
conclave_warnings(conclave_planted_bugs)
add_executable(conclave-sim-mutants EXCLUDE_FROM_ALL main.cpp)
target_link_libraries(conclave-sim-mutants PRIVATE conclave_planted_bugs conclave_simulation)
conclave_warnings(conclave-sim-mutants)
foreach(line IN LISTS CONCLAVE_LAYER_LINES)
  string(REGEX MATCH "^([^ ]+) +([^ :]+)" matched "${line}")
  set(layer conclave_${CMAKE_MATCH_1})
  if(NOT EXISTS "${conclave_SOURCE_DIR}/${CMAKE_MATCH_2}/src/mutants.hpp")
    continue()
  endif()
  get_target_property(sources ${layer} SOURCES)
  add_library(${layer}_mutants OBJECT EXCLUDE_FROM_ALL ${sources})
  target_include_directories(${layer}_mutants PRIVATE $<TARGET_PROPERTY:${layer},INCLUDE_DIRECTORIES>)
  target_compile_definitions(${layer}_mutants PRIVATE CONCLAVE_MUTANTS $<TARGET_PROPERTY:${layer},COMPILE_DEFINITIONS>)
  add_dependencies(${layer}_mutants ${layer})
  conclave_optimise(${layer}_mutants -O1)
  target_link_libraries(conclave-sim-mutants PRIVATE ${layer}_mutants)
endforeach()
