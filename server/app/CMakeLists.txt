set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME server)
conclave_layer(NAME app DIR server/app DEPENDS base command_line protocol raft mvcc engine codec storage transport gateway http_core http telemetry dashboard client
  archive shipper restore
  PRIVATE_LIBS resolv systemd)
conclave_compile_quickly(conclave_app)

add_executable(conclaved main/allocator.cpp main/main.cpp)
target_link_libraries(conclaved PRIVATE conclave_app)
target_compile_definitions(conclaved PRIVATE CONCLAVE_VERSION="${PROJECT_VERSION}")
conclave_warnings(conclaved)
# Versions of keys are made on the loop and die on the state thread; docs/decisions/0021 says why that asks for this allocator.
find_library(JEMALLOC jemalloc)
if(JEMALLOC AND NOT CONCLAVE_SANITIZE)
  target_link_libraries(conclaved PRIVATE ${JEMALLOC})
  target_compile_definitions(conclaved PRIVATE CONCLAVE_JEMALLOC)
endif()
include(GNUInstallDirs)
install(TARGETS conclaved RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES deploy/conclaved.service DESTINATION lib/systemd/system)
install(FILES deploy/conclaved.sysusers DESTINATION lib/sysusers.d RENAME conclaved.conf)
install(FILES deploy/conclaved.toml DESTINATION ${CMAKE_INSTALL_DATADIR}/conclave)
install(FILES man/conclaved.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
