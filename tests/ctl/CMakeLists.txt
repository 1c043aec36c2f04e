# conclavectl as people and scripts use it: commands, pipes, a terminal.
foreach(part access commands pipes reach recipes terminal completion help setup)
  conclave_script_test(ctl_${part} ${part}_test.py TIMEOUT 600 ARGS "${bin}")
endforeach()
set_tests_properties(ctl_commands PROPERTIES COST 40 RUN_SERIAL ON)
conclave_man_test(ctl_man ctl/man)
