# What releases have written is in testdata (record.py), so these tests need neither git nor old programs.
conclave_script_test(upgrade_directory directory.py DISK ARGS "${bin}")
conclave_script_test(upgrade_backup backup.py DISK ARGS "${bin}")
conclave_script_test(upgrade_stopped_cluster stopped_cluster.py TIMEOUT 600 IMPORTS chaos ARGS "${bin}")
conclave_script_test(upgrade_retention retention.py TIMEOUT 600 ARGS "${bin}")
set(on_machines IMPORTS project/docs SKIP_IF CONCLAVE_SANITIZE "it gives the programs an empty environment, without the sanitizer's settings")
conclave_script_test(upgrade_setup_directory setup_directory.py ${on_machines} ARGS "${bin}" 0.4.0)
conclave_script_test(upgrade_setup_directory_old_copy setup_directory.py ${on_machines} ARGS "${bin}" 0.4.0 --newest-lost)
conclave_script_test(upgrade_setup_directory_inventory setup_directory.py ${on_machines} ARGS "${bin}" 0.5.0 --newest-lost)
conclave_script_test(upgrade_setup_directory_latest setup_directory.py ${on_machines} ARGS "${bin}" 0.6.0)

# The latest release before this build, and what `cmake -P formats.cmake` prints at its commit. Only its programs run beside new ones.
set(latest_version 0.6.0)
set(latest_commit ba5b8c9b)
set(latest_formats b7894a6451b64b35)
conclave_script_test(upgrade_changelog changelog.py ARGS "${conclave_SOURCE_DIR}/CHANGELOG.md" ${latest_version})

# Building the release takes minutes, so CI does it only if the recordings are not enough.
include(formats.cmake)
if(formats STREQUAL latest_formats)
  set(with_latest RELEASE)
else()
  set(with_latest "")
  message(STATUS "A format between members differs from ${latest_version}, so CI builds that release and runs it beside this build")
endif()
set(latest_folder "${conclave_BINARY_DIR}/releases/${latest_commit}")
set(old_bin "${latest_folder}/bin")
conclave_script_test(upgrade_latest_programs build_release.sh ${with_latest} TIMEOUT 5400
  ARGS "${conclave_SOURCE_DIR}" ${latest_commit} "${latest_folder}" conclaved conclavectl)
conclave_script_test(upgrade_latest_rolling rolling.py ${with_latest} TIMEOUT 600 DISK ARGS "${old_bin}" "${bin}")
conclave_script_test(upgrade_latest_snapshots snapshots.py ${with_latest} TIMEOUT 600 ARGS "${old_bin}" "${bin}" ${latest_version})
set_tests_properties(upgrade_latest_programs PROPERTIES FIXTURES_SETUP upgrade_latest_programs)
set_tests_properties(upgrade_latest_rolling upgrade_latest_snapshots PROPERTIES FIXTURES_REQUIRED upgrade_latest_programs)
