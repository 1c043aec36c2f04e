#include "conclave/gateway_core/row_writer.hpp"

#include <google/protobuf/io/coded_stream.h>

#include <array>

#include "conclave/base/base64.hpp"

namespace conclave::gateway {
namespace {

using google::protobuf::io::CodedOutputStream;
using mvccpb::KeyValue;

// All field numbers here are below 16, so a tag is one byte.
void append_varint(std::string& out, std::uint64_t number) {
  std::array<std::uint8_t, 10> bytes{};
  const std::uint8_t* const end = CodedOutputStream::WriteVarint64ToArray(number, bytes.data());
  out.append(reinterpret_cast<const char*>(bytes.data()), static_cast<std::size_t>(end - bytes.data()));
}
void append_bytes_field(std::string& out, int field, ByteView bytes) {
  if (bytes.empty()) return;
  append_length(out, field, bytes.size());
  out.append(bytes);
}
void append_number_field(std::string& out, int field, std::uint64_t number) {
  if (number == 0) return;
  out.push_back(static_cast<char>(field << 3));
  append_varint(out, number);
}

std::size_t wire_size(const KeyValueFields& kv) {
  std::size_t size = 0;
  for (const ByteView bytes : {kv.key, kv.value}) size += bytes.empty() ? 0 : delimited_size(bytes.size());
  for (const std::uint64_t number :
       {kv.versions.create.value(), kv.versions.mod.value(), kv.versions.version, kv.versions.lease.value()})
    size += number == 0 ? 0 : 1 + CodedOutputStream::VarintSize64(number);
  return size;
}

/// All that precedes the bytes of the value.
void append_wire_head(std::string& out, int field, const KeyValueFields& kv) {
  append_length(out, field, wire_size(kv));
  append_bytes_field(out, KeyValue::kKeyFieldNumber, kv.key);
  append_number_field(out, KeyValue::kCreateRevisionFieldNumber, kv.versions.create.value());
  append_number_field(out, KeyValue::kModRevisionFieldNumber, kv.versions.mod.value());
  append_number_field(out, KeyValue::kVersionFieldNumber, kv.versions.version);
  if (!kv.value.empty()) append_length(out, KeyValue::kValueFieldNumber, kv.value.size());
}

/// As protobuf's JSON has it: zero is left out, and a number of 64 bits is a string.
void append_json_number(std::string& out, std::string_view name, std::uint64_t number) {
  if (number == 0) return;
  out.append(out.back() == '{' ? "\"" : ",\"").append(name).append("\":\"");
  out.append(std::to_string(static_cast<std::int64_t>(number))).push_back('"');
}

void append_json_head(std::string& out, const KeyValueFields& kv) {
  out.push_back('{');
  if (!kv.key.empty()) {
    append_base64(out.append(R"("key":")"), kv.key);
    out.push_back('"');
  }
  append_json_number(out, "create_revision", kv.versions.create.value());
  append_json_number(out, "mod_revision", kv.versions.mod.value());
  append_json_number(out, "version", kv.versions.version);
  if (!kv.value.empty()) out.append(out.back() == '{' ? "" : ",").append(R"("value":")");
}

void append_json_tail(std::string& out, const KeyValueFields& kv) {
  if (!kv.value.empty()) out.push_back('"');
  append_json_number(out, "lease", kv.versions.lease.value());
  out.push_back('}');
}

}  // namespace

void append_length(std::string& out, int field, std::size_t bytes) {
  out.push_back(static_cast<char>((field << 3) | 2));
  append_varint(out, bytes);
}

std::size_t delimited_size(std::size_t bytes) { return 1 + CodedOutputStream::VarintSize64(bytes) + bytes; }

std::size_t RowWriter::size_of(const KeyValueFields& kv) const {
  if (encoding_ == Encoding::protobuf) return delimited_size(wire_size(kv));
  std::string around;
  append_json_head(around, kv);
  append_json_tail(around, kv);
  return around.size() + (kv.value.size() + 2) / 3 * 4;
}

void RowWriter::append(std::string& out, int field, const KeyValueFields& kv) {
  constexpr std::size_t slice_bytes = std::size_t{3} * 1024;  // base64 pads all but multiples of three
  const ByteView slice = kv.value.substr(value_sent_, slice_bytes);
  const bool begins = value_sent_ == 0;
  const bool ends = value_sent_ + slice.size() == kv.value.size();
  value_sent_ = ends ? 0 : value_sent_ + slice.size();
  if (encoding_ == Encoding::protobuf) {
    if (begins) append_wire_head(out, field, kv);
    out.append(slice);
    if (ends) append_number_field(out, KeyValue::kLeaseFieldNumber, kv.versions.lease.value());
  } else {
    if (begins) append_json_head(out, kv);
    append_base64(out, slice);
    if (ends) append_json_tail(out, kv);
  }
}

}  // namespace conclave::gateway
