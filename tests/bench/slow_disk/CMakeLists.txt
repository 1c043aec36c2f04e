# A disk that flushes more slowly than the one that is there, for every program that is started under it.
find_package(Threads REQUIRED)
add_executable(conclave-slow-disk main.cpp flush_filter.cpp flush_filter.hpp delayer.cpp delayer.hpp)
target_link_libraries(conclave-slow-disk PRIVATE conclave_command_line Threads::Threads)
target_compile_definitions(conclave-slow-disk PRIVATE CONCLAVE_VERSION="${PROJECT_VERSION}")
conclave_warnings(conclave-slow-disk)
conclave_compile_quickly(conclave-slow-disk)
