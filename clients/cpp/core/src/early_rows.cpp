#include "early_rows.hpp"

#include <iterator>

namespace conclave::client {

/// Visits the results of a reply in the order of their numbers, and takes the rows of each.
class EarlyRows::Filler {
 public:
  explicit Filler(ByResult& rows) : rows_(rows) {}

  void operator()(RangeResult& result) { result.kvs = take(); }
  void operator()(DeleteResult& result) { result.previous = take(); }
  void operator()(PutResult& result) {
    for (KeyValue& previous : take()) result.previous = std::move(previous);
  }
  void operator()(TxnResult& result) {
    for (OpResult& each : result.results) std::visit(*this, each.body);
  }
  void operator()(auto& /*without rows*/) {}

 private:
  std::vector<KeyValue> take() {
    auto found = rows_.extract(next_++);
    return found.empty() ? std::vector<KeyValue>() : std::move(found.mapped());
  }

  ByResult& rows_;
  std::uint32_t next_ = 0;
};

void EarlyRows::add(LinkId link, std::uint64_t wire_id, ReplyRows rows) {
  std::vector<KeyValue>& all = rows_[{link, wire_id}][rows.result];
  all.insert(all.end(), std::make_move_iterator(rows.kvs.begin()), std::make_move_iterator(rows.kvs.end()));
}

Result<void> EarlyRows::move_into(LinkId link, std::uint64_t wire_id, WireReply& reply) {
  const auto found = rows_.extract({link, wire_id});
  if (found.empty()) return {};
  if (auto* answer = std::get_if<Reply>(&reply.body)) std::visit(Filler(found.mapped()), answer->body);
  if (!found.mapped().empty()) return fail(Errc::malformed, "the server sent rows that are not part of its response");
  return {};
}

void EarlyRows::keep_only(std::optional<LinkId> serving, std::optional<LinkId> retired) {
  std::erase_if(rows_, [&](const auto& item) { return item.first.first != serving && item.first.first != retired; });
}

}  // namespace conclave::client
