#include "conclave/gateway_core/streamed_response.hpp"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "conclave/base/base64.hpp"
#include "conclave/gateway_core/message_json.hpp"

namespace conclave::gateway {
namespace {

using google::protobuf::Message;
using google::protobuf::io::CodedOutputStream;
using mvccpb::KeyValue;

// All field numbers here are below 16, so a tag is one byte.
void append_varint(std::string& out, std::uint64_t number) {
  std::array<std::uint8_t, 10> bytes{};
  const std::uint8_t* const end = CodedOutputStream::WriteVarint64ToArray(number, bytes.data());
  out.append(reinterpret_cast<const char*>(bytes.data()), static_cast<std::size_t>(end - bytes.data()));
}
void append_length(std::string& out, int field, std::size_t bytes) {
  out.push_back(static_cast<char>((field << 3) | 2));
  append_varint(out, bytes);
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

std::size_t delimited_size(std::size_t bytes) { return 1 + CodedOutputStream::VarintSize64(bytes) + bytes; }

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

}  // namespace

StreamedResponse::StreamedResponse(Encoding encoding, Message& message, const DeferredRows& rows, mvcc::ResponsePtr response)
    : encoding_(encoding), response_(std::move(response)), segments_(plan(message, rows)) {}

std::size_t StreamedResponse::size_of(const Segments& segments) {
  std::size_t size = 0;
  for (const Segment& segment : segments) size += segment.text.size() + segment.row_bytes;
  return size;
}

KeyValueFields StreamedResponse::fields_of(const mvcc::KeyValue& kv, bool keys_only) const {
  return {kv.key().substr(std::min(kv.key().size(), response_->hidden_key_bytes)), keys_only ? ByteView() : kv.value(),
          kv.versions()};
}

/// The message, so that a repeated field can follow. Protobuf takes fields in any order.
std::string StreamedResponse::open_list(const Message& message, const std::string& name) const {
  if (encoding_ == Encoding::protobuf) return message.SerializeAsString();
  std::string text = to_json(message);
  text.pop_back();  // the closing brace; the header is always there, so a comma may follow
  return text.append(",\"").append(name).append("\":[");
}

StreamedResponse::Segments StreamedResponse::plan(Message& message, const DeferredRows& rows) const {
  const bool is_json = encoding_ == Encoding::json;
  if (auto* const txn = dynamic_cast<etcdserverpb::TxnResponse*>(&message); txn != nullptr && txn->responses_size() != 0)
    return plan_txn(*txn, rows);
  const auto list = rows.find(&message);
  if (list == rows.end() || list->second.kvs.empty()) return {{is_json ? to_json(message) : message.SerializeAsString()}};
  const bool is_range = dynamic_cast<etcdserverpb::RangeResponse*>(&message) != nullptr;
  const auto* const field = message.GetDescriptor()->FindFieldByName(is_range ? "kvs" : "prev_kvs");
  Segment segment{open_list(message, std::string(field->name())), list->second, field->number()};
  if (is_json) return {std::move(segment), {"]}"}};
  for (const mvcc::KeyValuePtr& kv : segment.rows.kvs)
    segment.row_bytes += delimited_size(wire_size(fields_of(*kv, segment.rows.keys_only)));
  return {std::move(segment)};
}

StreamedResponse::Segments StreamedResponse::plan_txn(etcdserverpb::TxnResponse& txn, const DeferredRows& rows) const {
  const bool is_json = encoding_ == Encoding::json;
  google::protobuf::RepeatedPtrField<etcdserverpb::ResponseOp> responses;
  responses.Swap(txn.mutable_responses());  // its elements stay where they are, and so where `rows` knows them
  Segments all{{open_list(txn, "responses")}};
  for (etcdserverpb::ResponseOp& response : responses) {
    const auto* const field = etcdserverpb::ResponseOp::descriptor()->FindFieldByNumber(response.response_case());
    Segments inner = plan(*etcdserverpb::ResponseOp::GetReflection()->MutableMessage(&response, field), rows);
    std::string head;
    if (is_json) {
      head.append(all.size() == 1 ? "{\"" : ",{\"").append(field->name()).append("\":");
      inner.push_back({"}"});
    } else {
      append_length(head, etcdserverpb::TxnResponse::kResponsesFieldNumber, delimited_size(size_of(inner)));
      append_length(head, field->number(), size_of(inner));
    }
    all.push_back({std::move(head)});
    std::ranges::move(inner, std::back_inserter(all));
  }
  if (is_json) all.push_back({"]}"});
  return all;
}

void StreamedResponse::append_row(std::string& out, const Segment& segment) {
  constexpr std::size_t slice_bytes = std::size_t{3} * 8192;  // base64 pads all but multiples of three
  const KeyValueFields fields = fields_of(*segment.rows.kvs[next_row_], segment.rows.keys_only);
  const ByteView slice = fields.value.substr(value_sent_, slice_bytes);
  const bool begins = value_sent_ == 0;
  const bool ends = value_sent_ + slice.size() == fields.value.size();
  value_sent_ = ends ? 0 : value_sent_ + slice.size();
  if (encoding_ == Encoding::protobuf) {
    if (begins) append_wire_head(out, segment.field, fields);
    out.append(slice);
    if (ends) append_number_field(out, KeyValue::kLeaseFieldNumber, fields.versions.lease.value());
    return;
  }
  if (!begins) {
    append_base64(out, slice);
    if (ends) out.append(json_tail_);
    return;
  }
  KeyValue row;
  write(KeyValueFields{fields.key, slice, fields.versions}, row);
  const std::string text = to_json(row);
  constexpr std::string_view value_name = R"("value":")";
  const std::size_t cut = ends ? text.size() : text.find('"', text.find(value_name) + value_name.size());
  out.append(next_row_ == 0 ? "" : ",").append(text, 0, cut);
  json_tail_ = text.substr(cut);
}

std::string StreamedResponse::next(std::size_t bytes) {
  std::string out;
  out.reserve(bytes + bytes / 2);
  while (!done() && out.size() < bytes) {
    Segment& segment = segments_[next_];
    if (next_row_ == 0 && value_sent_ == 0) out.append(segment.text);
    if (next_row_ < segment.rows.kvs.size()) append_row(out, segment);
    if (value_sent_ != 0) continue;
    if (++next_row_ < segment.rows.kvs.size()) continue;
    ++next_;
    next_row_ = 0;
  }
  return out;
}

}  // namespace conclave::gateway
