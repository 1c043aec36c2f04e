# The ways to add a test. None of them drops a test: missing sources stop the configuration, and a missing program fails the test.
#
# Tests run three at a time. A plain ./dev test runs those with one of these two options. They bound no time, and need no server, no
# privileges and no git history:
#   UNIT              tests one layer, without members
#   SMOKE             is a short test on three real members
# tests/needs.txt lists the packages and programs that a test needs. All functions also take these options:
#   TIMEOUT SECONDS   300 unless given, and 900 for UNIT
#   COST SECONDS      for long tests, which then begin first
#   ALONE             runs with no other beside it, because it bounds time or memory or uses short leases
#   MEMORY            bounds a program's memory or processor time, which a sanitizer multiplies: ./dev asan and tsan leave it out
#   IDLE              has no clock, so it runs at idle priority while the tests with members wait
#   DISK              is about files or flushes, so it keeps its files on a real disk, as ALONE and IDLE tests do

# The other tests keep their files in memory if there is room. On a shared disk one test's writes hold up another's flushes, and a leader
# whose flush takes half an election timeout hands over.
execute_process(COMMAND findmnt --noheadings --bytes --output SIZE,OPTIONS --direction backward --first-only --mountpoint /dev/shm
  OUTPUT_VARIABLE shm ERROR_QUIET)
string(REGEX MATCH "[0-9]+" shm_bytes "${shm}")
set(files_in_memory OFF)
if(shm_bytes GREATER 10000000000 AND NOT shm MATCHES "noexec")  # each member reserves 256 MiB, and tests write scripts
  set(files_in_memory ON)
endif()

set(when_idle chrt --idle 0)
set(idle_properties LABELS idle TIMEOUT 7200)
if(CONCLAVE_SANITIZE)
  set(idle_properties LABELS idle TIMEOUT 14400)  # each half of the simulation takes nearly an hour of a processor there
endif()

# conclave_test_needs(NAME TARGET...): ./dev builds the targets before it runs the test (dev.d/needs.py).
file(WRITE "${conclave_BINARY_DIR}/needs.txt" "[targets]\n")
function(conclave_test_needs name)
  list(JOIN ARGN " " targets)
  file(APPEND "${conclave_BINARY_DIR}/needs.txt" "${targets}: ${name}\n")
endfunction()

# conclave_command_test(NAME [OPTION...] COMMAND WORD...). Exit status 77 shows as skipped: it is only for what the system forbids
# or Debian lacks. A line of output that begins with "skipped: " gives the reason, which ./dev test lists at its end.
function(conclave_command_test name)
  cmake_parse_arguments(T "UNIT;SMOKE;ALONE;MEMORY;IDLE;DISK" "TIMEOUT;COST" "COMMAND" ${ARGN})
  if((T_UNIT OR T_SMOKE) AND (T_ALONE OR T_MEMORY OR T_IDLE))
    message(FATAL_ERROR "test '${name}' cannot be UNIT or SMOKE: ALONE, MEMORY and IDLE tests need a quiet machine")
  endif()
  string(REGEX MATCHALL "TARGET_FILE:[^>]+" targets "${T_COMMAND}")
  list(TRANSFORM targets REPLACE "TARGET_FILE:" "")
  if("${bin}" IN_LIST T_COMMAND OR "${conclaved}" IN_LIST T_COMMAND)
    list(APPEND targets conclaved conclavectl)
  endif()
  conclave_test_needs(${name} ${targets})
  if(T_IDLE)
    list(PREPEND T_COMMAND ${when_idle})
  endif()
  if(NOT T_TIMEOUT AND T_UNIT)
    set(T_TIMEOUT 900)  # they compute, perhaps on a slow and busy machine
  elseif(NOT T_TIMEOUT)
    set(T_TIMEOUT 300)
  endif()
  if(CONCLAVE_SANITIZE)
    math(EXPR T_TIMEOUT "${T_TIMEOUT} * 4")
  endif()
  add_test(NAME ${name} COMMAND ${T_COMMAND} WORKING_DIRECTORY "${conclave_BINARY_DIR}")
  set_tests_properties(${name} PROPERTIES TIMEOUT ${T_TIMEOUT} RUN_SERIAL ${T_ALONE} SKIP_RETURN_CODE 77
    ENVIRONMENT "PYTHONPATH=${conclave_SOURCE_DIR}/tests/support;PYTHONDONTWRITEBYTECODE=1")
  if(files_in_memory AND NOT (T_DISK OR T_ALONE OR T_IDLE))
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT TMPDIR=/dev/shm)
  endif()
  if(T_COST)
    set_tests_properties(${name} PROPERTIES COST ${T_COST})
  endif()
  foreach(label unit smoke memory)
    string(TOUPPER ${label} option)
    if(T_${option})
      set_tests_properties(${name} PROPERTIES LABELS ${label})
    endif()
  endforeach()
  if(T_IDLE)
    set_tests_properties(${name} PROPERTIES ${idle_properties})
  endif()
endfunction()

# conclave_script_test(NAME SCRIPT [OPTION...] [ARGS WORD...]): a Python or shell script, relative to the current folder.
# Python is Debian's, because the clients that tests try are modules of it.
function(conclave_script_test name script)
  cmake_parse_arguments(T "" "" "ARGS" ${ARGN})
  cmake_path(ABSOLUTE_PATH script NORMALIZE OUTPUT_VARIABLE command)
  if(NOT EXISTS "${command}")
    message(FATAL_ERROR "test '${name}' has no script ${command}")
  endif()
  if(script MATCHES "\\.py$")
    list(PREPEND command /usr/bin/python3)
  endif()
  conclave_command_test(${name} ${T_UNPARSED_ARGUMENTS} COMMAND ${command} ${T_ARGS})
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

# conclave_test(NAME FOLDER [OPTION...] [FILES ...] [LAYERS ...] [INTERNALS LAYER] [LIBS ...] [RUNS PROGRAM...] [FORKS] [UNTIMED]):
# the Catch2 program <NAME>_test, from FOLDER/*.cpp.
#   FILES      only these sources of a folder that has several programs; the last program of the folder gets the rest
#   LAYERS     the layers that it links, beside tests/support
#   INTERNALS  a layer whose private headers it may include
#   RUNS       programs that it starts; it then links the cluster harness of tests/support/processes
#   FORKS      its cases fork without running another program
#   UNTIMED    with ALONE: its cases with the tag [untimed] are the test <NAME>_untimed, which runs beside others
function(conclave_test name folder)
  cmake_parse_arguments(T "FORKS;UNTIMED" "INTERNALS" "FILES;LAYERS;LIBS;RUNS" ${ARGN})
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
  if(T_FORKS AND CONCLAVE_SANITIZE STREQUAL "thread")  # which cannot follow a process that forks when it has had threads
    set(command "${conclave_SOURCE_DIR}/tests/support/one_by_one.sh" $<TARGET_FILE:${target}>)
  endif()
  if(T_UNTIMED)
    conclave_command_test(${name}_untimed COST 50 COMMAND ${command} "[untimed]")
    list(APPEND command "~[untimed]")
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
