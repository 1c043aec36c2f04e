set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME server)
include(../cmake/protoc.cmake)

# Ninja begins with what comes first, so the longest batches come before the short ones, or one processor would wait for them at the end.

# etcd's API: its messages and what they mean to the engine; the services over HTTP and gRPC.
conclave_protoc(NAME etcd_messages DIR server/gateway/messages)
conclave_optimise(conclave_etcd_messages -O2)
if(CONCLAVE_SANITIZE STREQUAL "thread")
  # With this macro protobuf's map fields get members that Debian's library lacks. libstdc++ must still know of the sanitizer.
  target_compile_options(conclave_etcd_messages PUBLIC -U__SANITIZE_THREAD__ -D_GLIBCXX_TSAN=1)
endif()
conclave_layer(gateway_core OPTIMISE -O2 PUBLIC_LIBS conclave_etcd_messages nlohmann_json::nlohmann_json PRIVATE_LIBS absl::strings absl::str_format)
conclave_layer(gateway OPTIMISE -O2)
# Two batches: the served recipes have other headers, and take as long as all the rest.
get_target_property(gateway_sources conclave_gateway SOURCES)
set_target_properties(conclave_gateway PROPERTIES UNITY_BUILD_MODE GROUP)
set_source_files_properties(${gateway_sources} PROPERTIES UNITY_GROUP etcd)
list(FILTER gateway_sources INCLUDE REGEX "src/recipes/")
set_source_files_properties(${gateway_sources} PROPERTIES UNITY_GROUP recipes)

# gRPC services and calls on the HTTP server, with health and reflection.
conclave_protoc(NAME grpc_messages DIR server/grpc/messages)
conclave_optimise(conclave_grpc_messages -O1)
conclave_layer(grpc OPTIMISE -O2 PUBLIC_LIBS conclave_asio conclave_grpc_messages)

# The options; the driver of a member's life; and the wiring of a member.
conclave_layer(options ONE_BATCH OPTIMISE -Og PRIVATE_LIBS ${YAML-CPP} absl::strings absl::time)
conclave_layer(lifecycle ONE_BATCH OPTIMISE -Og PRIVATE_LIBS resolv absl::strings nlohmann_json::nlohmann_json)
conclave_program(conclaved app ONE_BATCH OPTIMISE -O1 PRIVATE_LIBS ${CRYPT} ${SYSTEMD} absl::strings absl::time nlohmann_json::nlohmann_json)
# Versions of keys are allocated on the loop and freed on the state thread; decision 0021 says why that needs this allocator.
if(JEMALLOC AND NOT CONCLAVE_SANITIZE)
  target_link_libraries(conclaved PRIVATE ${JEMALLOC})
  target_compile_definitions(conclaved PRIVATE CONCLAVE_JEMALLOC)
endif()

# Consensus; the key-value state machine; the engine that joins them; their encodings; the disk; the handshake; the network.
conclave_layer(raft ONE_BATCH)
conclave_layer(mvcc PRIVATE_LIBS absl::btree absl::flat_hash_set)  # most changes begin here, so it keeps small batches
conclave_layer(engine ONE_BATCH)
conclave_layer(codec ONE_BATCH)
conclave_layer(storage ONE_BATCH PRIVATE_LIBS ${WIREDTIGER} Threads::Threads absl::btree absl::flat_hash_map)
foreach(part log state history snapshots scrub)
  target_include_directories(conclave_storage PRIVATE storage/src/${part})
endforeach()
conclave_layer(peering OPTIMISE -O1)
conclave_layer(advice ONE_BATCH OPTIMISE -Og PRIVATE_LIBS nlohmann_json::nlohmann_json)
conclave_layer(evidence ONE_BATCH OPTIMISE -O1)
conclave_layer(doctor ONE_BATCH OPTIMISE -Og)
conclave_layer(lifecycle_core ONE_BATCH OPTIMISE -O1)
conclave_layer(transport PUBLIC_LIBS OpenSSL::SSL OpenSSL::Crypto Threads::Threads
  PRIVATE_LIBS conclave_asio absl::flat_hash_map absl::flat_hash_set)

# Health, metrics and the dashboard.
conclave_layer(monitoring ONE_BATCH OPTIMISE -O1 PRIVATE_LIBS nlohmann_json::nlohmann_json)
conclave_embed_page(monitoring conclave::monitoring)

# Backup formats and files, and rollback of keys; continuous backup to a directory or bucket; data directories from either.
conclave_layer(backup OPTIMISE -O2 PRIVATE_LIBS OpenSSL::Crypto absl::strings absl::time)
conclave_layer(location OPTIMISE -O1 PUBLIC_LIBS Threads::Threads
  PRIVATE_LIBS CURL::libcurl OpenSSL::Crypto pugixml::pugixml nlohmann_json::nlohmann_json absl::strings absl::time)
conclave_layer(restore_core ONE_BATCH OPTIMISE -O2 PRIVATE_LIBS nlohmann_json::nlohmann_json absl::flat_hash_map)
conclave_program(conclave-restore restore OPTIMISE -O1 PRIVATE_LIBS tomlplusplus::tomlplusplus ${MINIZIP} ${Z} absl::strings)

install(FILES gateway/messages/conclave/recipes.proto DESTINATION ${CMAKE_INSTALL_DATADIR}/conclave)
conclave_man_pages(app/man)
conclave_man_pages(backup/restore/man)
set(units "${conclave_SOURCE_DIR}/deploy/systemd")
install(FILES "${units}/conclaved.service" DESTINATION lib/systemd/system)
install(PROGRAMS "${units}/reload-hook.sh" DESTINATION libexec/conclave-server RENAME reload-hook)
install(FILES "${units}/conclaved.sysusers" DESTINATION lib/sysusers.d RENAME conclaved.conf)
install(FILES "${units}/conclaved.toml" DESTINATION ${CMAKE_INSTALL_DATADIR}/conclave)
