# backup_core: the format of what is kept, pure. backup: its files. archive: where a continuous one lives. shipper: how it gets there.
# restore: data directories from any of them. rollback: puts keys of a running cluster back, in guarded batches.
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME server)
conclave_layer(NAME backup_core DIR backup/core PURE DEPENDS base raft mvcc engine codec)
conclave_layer(NAME backup DIR backup DEPENDS base backup_core PRIVATE_LIBS OpenSSL::Crypto)
find_package(CURL REQUIRED)
find_package(pugixml REQUIRED)
conclave_layer(NAME archive DIR backup/archive DEPENDS base backup
  PRIVATE_LIBS CURL::libcurl OpenSSL::Crypto pugixml::pugixml nlohmann_json::nlohmann_json absl::time)
conclave_layer(NAME shipper DIR backup/shipper DEPENDS base raft codec backup_core backup archive PUBLIC_LIBS Threads::Threads)
conclave_layer(NAME rollback DIR backup/rollback DEPENDS base session_core client)
conclave_layer(NAME restore DIR backup/restore DEPENDS base command_line session_core client rollback raft mvcc engine codec storage backup_core backup archive)
foreach(layer archive shipper rollback restore)
  conclave_compile_quickly(conclave_${layer})
endforeach()
target_compile_definitions(conclave_restore PRIVATE CONCLAVE_VERSION="${PROJECT_VERSION}")

add_executable(conclave-restore restore/main/main.cpp)
target_link_libraries(conclave-restore PRIVATE conclave_restore)
conclave_warnings(conclave-restore)
conclave_compile_quickly(conclave-restore)
include(GNUInstallDirs)
install(TARGETS conclave-restore RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES restore/man/conclave-restore.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
