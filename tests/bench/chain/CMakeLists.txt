# What no replicated write can be quicker than: the messages and flushes of one put, and nothing else.
add_executable(conclave-least-chain main.cpp member.cpp member.hpp system.cpp system.hpp)
target_link_libraries(conclave-least-chain PRIVATE conclave_command_line)
target_compile_definitions(conclave-least-chain PRIVATE CONCLAVE_VERSION="${PROJECT_VERSION}")
conclave_warnings(conclave-least-chain)
conclave_compile_quickly(conclave-least-chain)
