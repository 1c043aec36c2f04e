# conclave-scheduler-bench: a scheduler, agents that only pretend to work, and a user. ./dev bench scheduler runs it.
file(GLOB scheduler_bench_sources CONFIGURE_DEPENDS src/*.cpp src/*.hpp)
add_executable(conclave-scheduler-bench ${scheduler_bench_sources})
target_link_libraries(conclave-scheduler-bench PRIVATE conclave_client conclave_recipes conclave_scheduler conclave_command_line)
conclave_warnings(conclave-scheduler-bench)
conclave_compile_quickly(conclave-scheduler-bench)
