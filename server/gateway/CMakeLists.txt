# What a member serves over HTTP. Its pure half, gateway_core, is in core/.
conclave_layer(NAME gateway DIR server/http DEPENDS base protocol raft mvcc engine codec etcd_messages gateway_core http_core http grpc_core grpc grpc_messages grpc_standard)
conclave_optimise_less(conclave_gateway)
