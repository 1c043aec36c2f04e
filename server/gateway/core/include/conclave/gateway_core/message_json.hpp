#pragma once

#include <string>

#include "conclave/gateway_core/json_reader.hpp"

namespace google::protobuf {
class Message;
}

namespace conclave::gateway {

/// Reads the fields of an empty message by their names in its description. Protobuf's own reader is not used: it takes an unknown
/// name of an enumeration for the first one, and it refuses base64 without padding, which clients of this interface send. Errors
/// are noted in the problem of `json`, with the path to the field.
void read_message(const JsonObject& json, google::protobuf::Message& message);

/// A message as protobuf writes it in JSON, with the names of its description: 64-bit numbers are strings, bytes are base64,
/// enumerations are names, and what is zero or empty is left out, but for the
/// revision in the header of an answer.
[[nodiscard]] std::string to_json(const google::protobuf::Message& message);

}  // namespace conclave::gateway
