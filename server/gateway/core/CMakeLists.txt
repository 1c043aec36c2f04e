# What a member serves over HTTP, as values: the messages of etcd's clients, and what they mean to the engine.
conclave_protoc(NAME etcd_messages DIR server/http/messages)
conclave_layer(NAME gateway_core DIR server/http/core PURE DEPENDS base v2_nodes raft mvcc engine grpc_core etcd_messages
  PUBLIC_LIBS nlohmann_json::nlohmann_json)
conclave_optimise_less(conclave_etcd_messages)
conclave_optimise_less(conclave_gateway_core)
