# One short story on three real members for each thing that conclave is for.
set(stories Backup Locksmith Discovery Scheduler)
set(script programs_test.py SMOKE IMPORTS examples/locksmith/fleet ARGS "${bin}")
foreach(story IN LISTS stories)
  string(TOLOWER smoke_${story} name)
  conclave_script_test(${name} ${script} ${story})
endforeach()
# This one also runs a story that the list lacks.
list(JOIN stories "|" listed)
conclave_script_test(smoke_keys ${script} --without "^(${listed})[.]")

conclave_script_test(smoke_python python_test.py SMOKE PYTHON_PACKAGE ARGS "${bin}")
