# Used by the server and by other programs.

# Identifiers, errors, bytes and text.
conclave_layer(base)
# The test `purity` makes exceptions for these two files, so each is an object of its own.
set_source_files_properties(base/src/assert.cpp base/src/format.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# Small wrappers of system calls, which base may not make.
conclave_layer(posix OPTIMISE -O1)

# Name lookup, and TLS contexts that reload their files.
conclave_layer(net PUBLIC_LIBS conclave_asio OpenSSL::SSL OpenSSL::Crypto Threads::Threads)

# Schemas and frames of the binary protocol, and the layout of etcd v2 keys.
conclave_layer(protocol)
file(GLOB schemas CONFIGURE_DEPENDS protocol/schema/*.fbs)
conclave_flatc(conclave_protocol ${schemas})
target_compile_definitions(conclave_protocol PUBLIC flatbuffers=conclave_flatbuffers)  # for the same reason as in cmake/asio.cmake

if(NOT CONCLAVE_PROGRAMS)
  return()
endif()

# JSON's parser, compiled once.
conclave_layer(json OPTIMISE -O2 PUBLIC_LIBS nlohmann_json::nlohmann_json)

# HTTP/1.1, HTTP/2 and gRPC's framing as values; the server for them, over Asio.
conclave_layer(http_core OPTIMISE -O2 PRIVATE_LIBS ${HTTP_PARSER} ${NGHTTP2} absl::strings absl::str_format nlohmann_json::nlohmann_json)
conclave_layer(http OPTIMISE -O2 PUBLIC_LIBS conclave_asio PRIVATE_LIBS OpenSSL::SSL OpenSSL::Crypto prometheus-cpp::core)

# What all programs share. Debian's toml++ is compiled: its headers alone would double the time for this layer.
conclave_layer(command_line OPTIMISE -O1 PUBLIC_LIBS CLI11::CLI11 PRIVATE_LIBS tomlplusplus::tomlplusplus absl::time)

# Connection flags, error messages, child processes and atomic files for all programs.
conclave_layer(program OPTIMISE -O1)

# Requests to Kubernetes' API server from inside a pod.
conclave_layer(kubernetes_api OPTIMISE -O1 PRIVATE_LIBS CURL::libcurl)
