# grpc_core: what gRPC adds to HTTP/2, as values. grpc: its services and calls, on the server of http. grpc_standard: services that every
# server has.
conclave_layer(NAME grpc_core DIR grpc/core PURE DEPENDS base)
conclave_layer(NAME grpc DIR grpc DEPENDS base http_core http grpc_core PUBLIC_LIBS conclave_asio)
conclave_protoc(NAME grpc_messages DIR grpc/messages)
conclave_layer(NAME grpc_standard DIR grpc/standard DEPENDS base http_core http grpc_core grpc grpc_messages PUBLIC_LIBS conclave_asio)
conclave_optimise_less(conclave_grpc)
conclave_compile_quickly(conclave_grpc_messages)
conclave_compile_quickly(conclave_grpc_standard)
