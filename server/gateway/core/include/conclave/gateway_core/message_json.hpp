#pragma once

#include <string>

#include "conclave/gateway_core/json_reader.hpp"

namespace google::protobuf {
class Message;
}

namespace conclave::gateway {

/// Fills an empty message from JSON, using its descriptor. Errors go to the Problem of `json`, with the path to the field.
/// Protobuf's own parser does not fit: it maps an unknown enum name to the first value, and rejects unpadded base64, which etcd's
/// clients send.
void read_message(const JsonObject& json, google::protobuf::Message& message);

/// Protobuf's JSON mapping with the original field names: 64-bit numbers are strings, bytes are base64, enums are names. Zero and
/// empty fields are omitted, except the revision in a response header.
[[nodiscard]] std::string to_json(const google::protobuf::Message& message);

}  // namespace conclave::gateway
