find_package(CLI11 REQUIRED)
find_package(tomlplusplus REQUIRED)  # compiled by Debian: its headers alone take as long to compile as all of this
conclave_layer(NAME command_line DIR command_line DEPENDS base PUBLIC_LIBS CLI11::CLI11 PRIVATE_LIBS tomlplusplus::tomlplusplus)
conclave_compile_quickly(conclave_command_line)
