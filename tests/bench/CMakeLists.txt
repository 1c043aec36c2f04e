# load: the program conclave-bench. chain: conclave-least-chain. slow_disk: conclave-slow-disk, for disks that are not there. micro: benchmarks of single functions. scheduler: the program conclave-scheduler-bench. compare: scripts that run conclave beside others.
foreach(part load chain slow_disk micro scheduler)
  add_subdirectory(${part})
endforeach()
