# What releases have written is in testdata (record.py), so these tests need neither git nor old programs.
conclave_script_test(upgrade_directory directory.py DISK ARGS "${bin}")
conclave_script_test(upgrade_backup backup.py DISK ARGS "${bin}")
conclave_script_test(upgrade_retention retention.py TIMEOUT 600 ARGS "${bin}")
set(on_machines IMPORTS project/docs SKIP_IF CONCLAVE_SANITIZE "it gives the programs an empty environment, without the sanitizer's settings")
conclave_script_test(upgrade_setup_directory setup_directory.py ${on_machines} ARGS "${bin}" 0.4.0)
conclave_script_test(upgrade_setup_directory_old_copy setup_directory.py ${on_machines} ARGS "${bin}" 0.4.0 --newest-lost)
conclave_script_test(upgrade_setup_directory_inventory setup_directory.py ${on_machines} ARGS "${bin}" 0.5.0 --newest-lost)

# conclave_release_programs(NAME COMMIT PROGRAM...): the fixture NAME provides programs of a release. Sets `old_bin` to their folder.
function(conclave_release_programs name commit)
  set(folder "${conclave_BINARY_DIR}/releases/${commit}")
  conclave_script_test(${name} build_release.sh TIMEOUT 5400 ARGS "${conclave_SOURCE_DIR}" ${commit} "${folder}" ${ARGN})
  set_tests_properties(${name} PROPERTIES FIXTURES_SETUP ${name})
  set(old_bin "${folder}/bin" PARENT_SCOPE)
endfunction()

# The second build of 0.1.0 has an older machine version, no timeline and no --members.
conclave_release_programs(upgrade_programs d3e0663 conclaved conclavectl conclave-restore)
conclave_script_test(upgrade_rolling rolling.py TIMEOUT 600 DISK ARGS "${old_bin}" "${bin}" --initial-cluster)
conclave_script_test(upgrade_released released.py TIMEOUT 600 DISK IMPORTS cluster/recovery/disaster ARGS "${old_bin}" "${bin}")
set_tests_properties(upgrade_rolling upgrade_released PROPERTIES FIXTURES_REQUIRED upgrade_programs)

# The latest release before this build. Those in between are only recorded, because each build takes minutes.
set(latest_version 0.5.0)
set(latest_commit c11ee97a)
conclave_release_programs(upgrade_latest_programs ${latest_commit} conclaved conclavectl)
conclave_script_test(upgrade_latest_rolling rolling.py TIMEOUT 600 DISK ARGS "${old_bin}" "${bin}" --members)
conclave_script_test(upgrade_latest_snapshots snapshots.py TIMEOUT 600 ARGS "${old_bin}" "${bin}" ${latest_version})
conclave_script_test(upgrade_latest_client_url client_url.py ARGS "${old_bin}" "${bin}")
set_tests_properties(upgrade_latest_rolling upgrade_latest_snapshots upgrade_latest_client_url PROPERTIES FIXTURES_REQUIRED upgrade_latest_programs)
conclave_script_test(upgrade_changelog changelog.py ARGS "${conclave_SOURCE_DIR}/CHANGELOG.md" ${latest_version})
