#include "conclave/gateway_core/streamed_response.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "conclave/gateway_core/message_json.hpp"

namespace conclave::gateway {

using google::protobuf::Message;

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
  text.pop_back();  // the closing brace; only a part of a streamed range has no field before its rows
  return text.append(text == "{" ? "\"" : ",\"").append(name).append("\":[");
}

StreamedResponse::Segments StreamedResponse::plan(Message& message, const DeferredRows& rows) const {
  const bool is_json = encoding_ == Encoding::json;
  if (auto* const txn = dynamic_cast<etcdserverpb::TxnResponse*>(&message); txn != nullptr && txn->responses_size() != 0)
    return plan_txn(*txn, rows);
  if (auto* const part = dynamic_cast<etcdserverpb::RangeStreamResponse*>(&message)) return plan_part(*part, rows);
  const auto list = rows.find(&message);
  if (list == rows.end() || list->second.kvs.empty()) return {{is_json ? to_json(message) : message.SerializeAsString()}};
  const bool is_range = dynamic_cast<etcdserverpb::RangeResponse*>(&message) != nullptr;
  const auto* const field = message.GetDescriptor()->FindFieldByName(is_range ? "kvs" : "prev_kvs");
  Segment segment{open_list(message, std::string(field->name())), list->second, field->number()};
  if (is_json) return {std::move(segment), {"]}"}};
  for (const mvcc::KeyValuePtr& kv : segment.rows.kvs) segment.row_bytes += rows_.size_of(fields_of(*kv, segment.rows.keys_only));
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

StreamedResponse::Segments StreamedResponse::plan_part(etcdserverpb::RangeStreamResponse& part, const DeferredRows& rows) const {
  Segments all = plan(*part.mutable_range_response(), rows);
  std::string head;
  if (encoding_ == Encoding::json) {
    head = R"({"range_response":)";
    all.push_back({"}"});
  } else {
    append_length(head, etcdserverpb::RangeStreamResponse::kRangeResponseFieldNumber, size_of(all));
  }
  all.front().text.insert(0, head);
  return all;
}

void StreamedResponse::append_row(std::string& out, const Segment& segment) {
  if (encoding_ == Encoding::json && next_row_ != 0 && !rows_.is_within_row()) out.push_back(',');
  rows_.append(out, segment.field, fields_of(*segment.rows.kvs[next_row_], segment.rows.keys_only));
}

std::string StreamedResponse::next(std::size_t bytes) {
  std::string out;
  out.reserve(bytes + bytes / 2);
  while (!done() && out.size() < bytes) {
    Segment& segment = segments_[next_];
    if (next_row_ == 0 && !rows_.is_within_row()) out.append(segment.text);
    if (next_row_ < segment.rows.kvs.size()) append_row(out, segment);
    if (rows_.is_within_row()) continue;
    if (++next_row_ < segment.rows.kvs.size()) continue;
    ++next_;
    next_row_ = 0;
  }
  return out;
}

}  // namespace conclave::gateway
