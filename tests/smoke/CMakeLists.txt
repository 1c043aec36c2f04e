# One short story on three real members for each thing that conclave is for. The test `examples` adds each recipe in C++ and in C.
foreach(story Keys Backup Locksmith Discovery Scheduler)
  string(TOLOWER smoke_${story} name)
  conclave_script_test(${name} programs_test.py SMOKE ARGS "${bin}" ${story})
  set_property(TEST ${name} PROPERTY ENVIRONMENT_MODIFICATION "PYTHONPATH=path_list_append:${conclave_SOURCE_DIR}/tests/examples/locksmith/fleet")
endforeach()

if(NOT CONCLAVE_SANITIZE)  # Python cannot load a library that needs a sanitizer's
  conclave_script_test(smoke_python python_test.py SMOKE ARGS "${bin}")
  conclave_uses_python_package(smoke_python)
endif()
