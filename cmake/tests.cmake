# The ways to add a test. None of them drops a test: missing sources stop the configuration, a missing program fails the test, and a test
# that cannot run in this build is reported as skipped. So never put a test inside if(); the test `presets` checks that.
#
# A plain ./dev test runs the tests with one of these two options. They bound no time, and need no server, no privileges and no git history:
#   UNIT              tests one layer, without members
#   SMOKE             is a short test on three real members
# ./dev test --all, which is what CI runs, adds all others except those with this option:
#   RELEASE           is built and run only by ./dev release, or by name; a shorter test must cover its subject, unless that is packaging or ./dev
# tests/needs.txt lists the packages and programs that a test needs. All functions also take these options:
#   TIMEOUT SECONDS   300 unless given, and 900 for UNIT; at least four times its line in tests/durations.txt
#   ALONE             bounds time tightly, so it runs at the end, beside nothing but IDLE tests
#   BUSY              keeps a processor busy, so no other BUSY test runs beside it
#   IDLE              only computes and has no clock, so it runs at idle priority while the other tests wait
#   AFTER TEST        begins after that test, if both are selected
#   DISK              is about files or flushes, so it keeps its files on a real disk, as ALONE tests do
#   MEMORY            bounds a program's memory or processor time, so builds with sanitizers skip it
#   PYTHON_PACKAGE    imports the Python package of this tree
#   IMPORTS FOLDER... imports Python modules from these folders of tests/
#   SKIP_IF VARIABLE REASON   is reported as skipped in builds in which the variable is true

# The other tests keep their files in memory if there is room. On a shared disk one test's writes hold up another's flushes, and a leader
# whose flush takes half an election timeout hands over.
execute_process(COMMAND findmnt --noheadings --bytes --output SIZE,OPTIONS --direction backward --first-only --mountpoint /dev/shm
  OUTPUT_VARIABLE shm ERROR_QUIET)
string(REGEX MATCH "[0-9]+" shm_bytes "${shm}")
set(files_in_memory OFF)
if(shm_bytes GREATER 10000000000 AND NOT shm MATCHES "noexec")  # a member reserves up to 256 MiB, and tests write scripts
  set(files_in_memory ON)
endif()

string(COMPARE EQUAL "${CONCLAVE_SANITIZE}" thread thread_sanitizer)
string(COMPARE NOTEQUAL "${CMAKE_BUILD_TYPE}" Release not_release)
set(in_one_preset SKIP_IF not_release "its result does not depend on the preset, and the preset release runs it")

# Python cannot load an instrumented library by itself. With sanitizers it loads that of the preset release, which ./dev builds first, and
# the sanitizer watches the members.
set(python_library "$<TARGET_FILE:conclave_shared>")
if(CONCLAVE_SANITIZE)
  set(python_library "${conclave_SOURCE_DIR}/build/lib/libconclave.so")
endif()

# The slow tests start members so often that WiredTiger's calibration of its clock took a third of their processor time on some machines.
# In the place of Debian's library they load the archive's, which has none. The quick suite, and the tests of the packages and of ./dev,
# load Debian's.
set(archive_wiredtiger "")
if(WIREDTIGER MATCHES "^(/usr)?/lib/x86_64-linux-gnu/" AND EXISTS /usr/bin/apt-get)
  set(archive_wiredtiger "${conclave_BINARY_DIR}/test-libraries/wiredtiger/shared")
  add_custom_target(archive_wiredtiger VERBATIM COMMENT "Providing archive_wiredtiger"
    COMMAND "${static_tools}/build_libraries.py" "${conclave_BINARY_DIR}/test-libraries" wiredtiger)
endif()

# ctest begins with the longest tests. It learns their times by itself, but a fresh clone has only this table.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS durations.txt)
file(STRINGS durations.txt durations REGEX "^[^#]")

# conclave_test_needs(NAME TARGET...): ./dev builds the targets before it runs the test (dev.d/needs.py).
file(WRITE "${conclave_BINARY_DIR}/needs.txt" "[targets]\n")
function(conclave_test_needs name)
  list(JOIN ARGN " " targets)
  file(APPEND "${conclave_BINARY_DIR}/needs.txt" "${targets}: ${name}\n")
endfunction()

# conclave_skipped_test(NAME REASON). ./dev installs and builds nothing for a test with this label.
function(conclave_skipped_test name reason)
  add_test(NAME ${name} COMMAND /bin/sh -c "echo \"skipped: $0\" && exit 77" "${reason}")
  set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77 LABELS skipped)
endfunction()

# conclave_command_test(NAME [OPTION...] COMMAND WORD...). Exit status 77 shows as skipped: it is only for what the system forbids
# or Debian lacks. A line of output that begins with "skipped: " gives the reason, which ./dev test lists at its end.
function(conclave_command_test name)
  cmake_parse_arguments(T "UNIT;SMOKE;RELEASE;ALONE;BUSY;MEMORY;IDLE;DISK;PYTHON_PACKAGE" "TIMEOUT;AFTER" "IMPORTS;SKIP_IF;COMMAND" ${ARGN})
  if(T_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "test '${name}' has unknown options: ${T_UNPARSED_ARGUMENTS}")
  elseif((T_UNIT OR T_SMOKE) AND (T_ALONE OR T_MEMORY OR T_IDLE))
    message(FATAL_ERROR "test '${name}' cannot be UNIT or SMOKE: ALONE, MEMORY and IDLE tests need a quiet machine")
  elseif((T_UNIT OR T_SMOKE) AND T_RELEASE)
    message(FATAL_ERROR "test '${name}' cannot be both in the quick suite and only in a release")
  endif()
  list(POP_FRONT T_SKIP_IF condition reason)
  if(${condition})
    conclave_skipped_test(${name} "${reason}")
    return()
  elseif(T_MEMORY AND CONCLAVE_SANITIZE)
    conclave_skipped_test(${name} "it bounds memory or processor time, which a sanitizer multiplies")
    return()
  endif()

  set(python_path "${conclave_SOURCE_DIR}/tests/support")
  set(environment PYTHONDONTWRITEBYTECODE=1)
  foreach(folder IN LISTS T_IMPORTS)
    string(APPEND python_path ":${conclave_SOURCE_DIR}/tests/${folder}")
  endforeach()
  if(T_PYTHON_PACKAGE)
    string(PREPEND python_path "${conclave_SOURCE_DIR}/clients/python/src:")
    list(APPEND environment "CONCLAVE_LIBRARY=${python_library}")
  endif()
  set(libraries "")
  if(archive_wiredtiger AND NOT (T_UNIT OR T_SMOKE OR T_IDLE OR name MATCHES "^(packaging|dev)_|^upgrade_.*programs$|^lint"))
    list(APPEND environment "LD_LIBRARY_PATH=${archive_wiredtiger}")
    set(libraries archive_wiredtiger)
  endif()
  # Reserving the default size costs each new member 0.2 s. These subjects do not depend on the size, and a flag takes precedence.
  if(name MATCHES "^(client_c|ctl|dashboard|discovery|examples|gateway|locksmith|members|pages|python|recipe|scenarios|scheduler|served)"
      AND NOT (T_UNIT OR T_DISK OR T_MEMORY))
    list(APPEND environment CONCLAVED_PREALLOCATE_BYTES=4MiB)
  endif()
  if(files_in_memory AND NOT (T_DISK OR T_ALONE))
    list(APPEND environment TMPDIR=/dev/shm)
  endif()

  string(REGEX MATCHALL "TARGET_FILE:[^>]+" targets "${T_COMMAND};${environment}")
  list(TRANSFORM targets REPLACE "TARGET_FILE:" "")
  if("${bin}" IN_LIST T_COMMAND OR "${conclaved}" IN_LIST T_COMMAND)
    list(APPEND targets conclaved conclavectl)
  endif()
  conclave_test_needs(${name} ${targets} ${libraries})

  if(T_IDLE)
    list(PREPEND T_COMMAND chrt --idle 0)
  elseif(T_UNIT AND CMAKE_CROSSCOMPILING)
    list(TRANSFORM T_COMMAND PREPEND "${CMAKE_CROSSCOMPILING_EMULATOR};" REGEX "TARGET_FILE:")
  endif()
  if(NOT T_TIMEOUT AND T_UNIT)
    set(T_TIMEOUT 900)  # they compute, perhaps on a slow and busy machine
  elseif(NOT T_TIMEOUT)
    set(T_TIMEOUT 300)
  endif()
  set(duration 0)
  if(";${durations};" MATCHES "([0-9]+) ${name};")
    set(duration ${CMAKE_MATCH_1})
  endif()
  # The timeout is only for a test that hangs, and some machines are half as fast as others.
  math(EXPR timeout_min "${duration} * 4")
  if(T_TIMEOUT LESS timeout_min)
    set(T_TIMEOUT ${timeout_min})
  endif()
  if(CONCLAVE_SANITIZE OR CMAKE_CROSSCOMPILING)
    math(EXPR T_TIMEOUT "${T_TIMEOUT} * 4")
  endif()
  add_test(NAME ${name} COMMAND ${T_COMMAND} WORKING_DIRECTORY "${conclave_BINARY_DIR}")
  set_tests_properties(${name} PROPERTIES TIMEOUT ${T_TIMEOUT} COST ${duration} RUN_SERIAL ${T_ALONE} SKIP_RETURN_CODE 77 DEPENDS "${T_AFTER}"
    ENVIRONMENT "PYTHONPATH=${python_path};${environment}")
  if(T_BUSY)
    set_tests_properties(${name} PROPERTIES RESOURCE_LOCK processor)
  endif()
  foreach(label unit smoke alone idle release)
    string(TOUPPER ${label} option)
    if(T_${option})
      set_property(TEST ${name} APPEND PROPERTY LABELS ${label})
    endif()
  endforeach()
  if(T_IDLE)
    set_tests_properties(${name} PROPERTIES TIMEOUT 7200)  # it may get no processor until the other tests have ended
  endif()
endfunction()

# conclave_script_test(NAME SCRIPT [OPTION...] [ARGS WORD...]): a Python or shell script, relative to the current folder.
# Python is Debian's, because the clients that tests try are modules of it.
# Three options divide the cases of a script that calls harness.main. The script divides them itself, so a new case is always in one test.
#   ALONE_CASES REGEX   the cases whose CLASS.METHOD matches are the test <NAME>.alone, which is ALONE
#   RELEASE_CASES REGEX the cases that match are the test <NAME>.release, which is RELEASE; they must not match ALONE_CASES
#   SHARDS N            the other cases are dealt out to the tests <NAME>.1 to <NAME>.<N>, which can run at the same time
function(conclave_script_test name script)
  cmake_parse_arguments(T "" "ALONE_CASES;RELEASE_CASES;SHARDS" "ARGS" ${ARGN})
  cmake_path(ABSOLUTE_PATH script NORMALIZE OUTPUT_VARIABLE command)
  if(NOT EXISTS "${command}")
    message(FATAL_ERROR "test '${name}' has no script ${command}")
  endif()
  if(script MATCHES "\\.py$")
    list(PREPEND command /usr/bin/python3)
  endif()
  set(test ${T_UNPARSED_ARGUMENTS} COMMAND ${command} ${T_ARGS})
  if(T_ALONE_CASES)
    conclave_command_test(${name}.alone ALONE ${test} --only ${T_ALONE_CASES})
    list(APPEND test --without ${T_ALONE_CASES})
  endif()
  if(T_RELEASE_CASES)
    conclave_command_test(${name}.release RELEASE ${test} --only ${T_RELEASE_CASES})
    list(APPEND test --without ${T_RELEASE_CASES})
  endif()
  if(T_SHARDS)
    foreach(shard RANGE 1 ${T_SHARDS})
      conclave_command_test(${name}.${shard} ${test} --shard ${shard} ${T_SHARDS})
    endforeach()
  else()
    conclave_command_test(${name} ${test})
  endif()
endfunction()

# conclave_man_test(NAME FOLDER): the manual pages in FOLDER are well formed.
function(conclave_man_test name folder)
  conclave_script_test(${name} "${conclave_SOURCE_DIR}/tests/project/man/pages.sh" ARGS "${conclave_SOURCE_DIR}/${folder}")
endfunction()

# Defines CONCLAVE_TEST_DIR (the source's own folder) and CONCLAVE_BIN_DIR for those of the sources that use them. Only for those:
# a path among a file's compiler flags keeps ccache from finding what another clone compiled.
function(conclave_paths_for)
  foreach(source IN LISTS ARGN)
    file(STRINGS "${source}" uses REGEX "CONCLAVE_(TEST|BIN)_DIR" LIMIT_COUNT 1)
    if(uses)
      get_filename_component(path "${source}" ABSOLUTE)
      get_filename_component(folder "${path}" DIRECTORY)
      set_property(SOURCE "${path}" APPEND PROPERTY COMPILE_DEFINITIONS CONCLAVE_TEST_DIR="${folder}" CONCLAVE_BIN_DIR="${bin}")
    endif()
  endforeach()
endfunction()

# conclave_test(NAME FOLDER [OPTION...] [FILES ...] [LAYERS ...] [INTERNALS LAYER] [LIBS ...] [RUNS PROGRAM...] [FORKS] [ALONE_TAG]):
# the Catch2 program <NAME>_test, from FOLDER/*.cpp.
#   FILES      only these sources of a folder that has several programs; the last program of the folder gets the rest
#   LAYERS     the layers that it links, beside tests/support
#   INTERNALS  a layer whose private headers it may include
#   RUNS       programs that it starts; it then links the cluster harness of tests/support/processes
#   FORKS      its cases fork without running another program
#   ALONE_TAG  its cases with the tag [alone] are the test <NAME>.alone, which is ALONE
function(conclave_test name folder)
  cmake_parse_arguments(T "FORKS;ALONE_TAG" "INTERNALS" "FILES;LAYERS;LIBS;RUNS" ${ARGN})
  set(target ${name}_test)
  cmake_path(ABSOLUTE_PATH folder NORMALIZE)
  if(T_FILES)
    list(TRANSFORM T_FILES PREPEND "${folder}/" OUTPUT_VARIABLE sources)
    set_property(GLOBAL APPEND PROPERTY CONCLAVE_TAKEN_SOURCES ${sources})
  else()
    file(GLOB sources CONFIGURE_DEPENDS "${folder}/*.cpp")
    get_property(taken GLOBAL PROPERTY CONCLAVE_TAKEN_SOURCES)
    list(REMOVE_ITEM sources "" ${taken})
  endif()
  if(NOT sources)
    message(FATAL_ERROR "test '${name}' has no sources in ${folder}")
  endif()
  add_executable(${target} ${sources})
  list(TRANSFORM T_LAYERS PREPEND conclave_)
  target_link_libraries(${target} PRIVATE ${T_LAYERS} conclave_test_main conclave_test_support ${T_LIBS})
  if(T_INTERNALS)
    get_target_property(root conclave_${T_INTERNALS} CONCLAVE_FOLDER)
    target_include_directories(${target} PRIVATE "${root}/src")
  endif()
  if(T_RUNS)
    target_link_libraries(${target} PRIVATE conclave_test_cluster)
    add_dependencies(${target} ${T_RUNS} conclavectl)
  endif()
  conclave_paths_for(${sources})
  conclave_warnings(${target})
  conclave_use_precompiled(${target} tests)
  set(command $<TARGET_FILE:${target}> --order rand --rng-seed time)
  # Neither the sanitizer nor QEMU 7.2 can follow a process that forks when it has had threads.
  if(T_FORKS AND (thread_sanitizer OR CMAKE_CROSSCOMPILING))
    set(command "${conclave_SOURCE_DIR}/tests/support/one_by_one.sh" $<TARGET_FILE:${target}>)
  endif()
  if(T_ALONE_TAG)
    conclave_command_test(${name}.alone ALONE ${T_UNPARSED_ARGUMENTS} COMMAND ${command} "[alone]")
    list(APPEND command "~[alone]")
  endif()
  conclave_command_test(${name} ${T_UNPARSED_ARGUMENTS} COMMAND ${command})
endfunction()

# conclave_test_program(NAME SOURCE... LIBS ...): a program that tests start.
function(conclave_test_program name)
  cmake_parse_arguments(P "" "" "LIBS" ${ARGN})
  add_executable(${name} ${P_UNPARSED_ARGUMENTS})
  target_link_libraries(${name} PRIVATE ${P_LIBS})
  conclave_warnings(${name})
endfunction()
