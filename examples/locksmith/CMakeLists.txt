set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME locksmith)

# Groups and machines as Prometheus metrics, for locksmithd and locksmith-fleetlock.
conclave_layer(locksmith_metrics OPTIMISE -O1)

conclave_program(locksmithd locksmith_daemon OPTIMISE -Og PUBLIC_LIBS ${SYSTEMD} PRIVATE_LIBS nlohmann_json::nlohmann_json)
conclave_program(locksmith-fleetlock locksmith_fleetlock OPTIMISE -Og PUBLIC_LIBS ${SYSTEMD} PRIVATE_LIBS nlohmann_json::nlohmann_json)
conclave_program(locksmithctl locksmithctl ONE_BATCH OPTIMISE -Og PUBLIC_LIBS nlohmann_json::nlohmann_json)
target_include_directories(conclave_locksmithctl PRIVATE .)  # it requests a reboot with the code of locksmithd

conclave_man_pages(man)
install(FILES deploy/locksmithd.service fleetlock/deploy/locksmith-fleetlock.service DESTINATION lib/systemd/system)
install(FILES deploy/locksmithd.default fleetlock/deploy/fleetlock.toml DESTINATION ${CMAKE_INSTALL_DATADIR}/conclave)
install(FILES deploy/policy.json DESTINATION ${CMAKE_INSTALL_DATADIR}/conclave RENAME locksmith-policy.json)
install(PROGRAMS deploy/steps/30-kubernetes deploy/steps/50-ceph DESTINATION ${CMAKE_INSTALL_DATADIR}/conclave/steps)
install(PROGRAMS deploy/actions/apt-upgrade deploy/actions/restart DESTINATION ${CMAKE_INSTALL_DATADIR}/conclave/actions)
install(PROGRAMS deploy/after-action DESTINATION libexec/conclave-locksmith)
