# telemetry: what a member tells of itself over HTTP: health and metrics.
conclave_layer(NAME telemetry DIR server/telemetry DEPENDS base raft mvcc engine transport http_core http grpc_core grpc)
conclave_compile_quickly(conclave_telemetry)
