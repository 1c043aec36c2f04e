#include "conclave/gateway_core/kv_answer.hpp"

#include <algorithm>
#include <span>

#include "conclave/gateway_core/kv_request.hpp"

namespace conclave::gateway {
namespace {

using Results = std::span<const mvcc::OpResult>;

std::int64_t number(std::uint64_t value) { return static_cast<std::int64_t>(value); }

/// The answer to one range, of which bounds on revisions took two.
void write_range(const etcdserverpb::RangeRequest& ask, Results& left, etcdserverpb::RangeResponse& out, DeferredRows* deferred) {
  const auto& range = std::get<mvcc::RangeResult>(left.front().body);
  left = left.subspan(1);
  add_rows(range, out, deferred);
  out.set_more(range.more);
  std::uint64_t count = range.count;
  if (is_counted_apart(ask) && !left.empty()) {
    count = std::get<mvcc::RangeResult>(left.front().body).count;
    left = left.subspan(1);
  }
  out.set_count(number(count));
}

bool changed_keys(const mvcc::OpResult& result) {
  if (const auto* erased = std::get_if<mvcc::DeleteResult>(&result.body)) return erased->deleted != 0;
  if (const auto* nested = std::get_if<mvcc::TxnResult>(&result.body)) return std::ranges::any_of(nested->results, changed_keys);
  return std::holds_alternative<mvcc::PutResult>(result.body);
}

/// Writes the responses to the operations of a transaction. As in etcd, their headers have only the revision that the operation
/// saw, which is the previous one until a key has changed, and the header of a nested transaction is empty.
class TxnResponseWriter {
 public:
  TxnResponseWriter(const mvcc::TxnResult& result, Revision revision, DeferredRows* deferred)
      : final_(number(revision.value())),
        seen_(std::ranges::any_of(result.results, changed_keys) ? final_ - 1 : final_),
        deferred_(deferred) {}

  void transaction(const mvcc::TxnResult& result, const etcdserverpb::TxnRequest& ask, etcdserverpb::TxnResponse& out) {
    out.set_succeeded(result.succeeded);
    Results left(result.results);
    for (const etcdserverpb::RequestOp& each : result.succeeded ? ask.success() : ask.failure()) {
      if (left.empty()) break;
      operation(each, left, *out.add_responses());
    }
  }

 private:
  void operation(const etcdserverpb::RequestOp& ask, Results& left, etcdserverpb::ResponseOp& out) {
    if (ask.has_request_range())
      return write_range(ask.request_range(), left, with_header(*out.mutable_response_range()), deferred_);
    const mvcc::OpResult& result = left.front();
    left = left.subspan(1);
    if (ask.has_request_txn()) {
      out.mutable_response_txn()->mutable_header();
      return transaction(std::get<mvcc::TxnResult>(result.body), ask.request_txn(), *out.mutable_response_txn());
    }
    if (changed_keys(result)) seen_ = final_;
    if (ask.has_request_put()) return write(std::get<mvcc::PutResult>(result.body), with_header(*out.mutable_response_put()));
    write(std::get<mvcc::DeleteResult>(result.body), with_header(*out.mutable_response_delete_range()), deferred_);
  }

  template <class Response>
  Response& with_header(Response& response) const {
    response.mutable_header()->set_revision(seen_);
    return response;
  }

  std::int64_t final_;
  std::int64_t seen_;
  DeferredRows* deferred_;
};

}  // namespace

void write(const Head& head, etcdserverpb::ResponseHeader& out) {
  out.set_cluster_id(head.cluster.value());
  out.set_member_id(head.member.value());
  out.set_revision(number(head.revision.value()));
  out.set_raft_term(head.term.value());
}

void write(const KeyValueFields& kv, mvccpb::KeyValue& out) {
  out.set_key(kv.key.data(), kv.key.size());
  out.set_value(kv.value.data(), kv.value.size());
  out.set_create_revision(number(kv.versions.create.value()));
  out.set_mod_revision(number(kv.versions.mod.value()));
  out.set_version(number(kv.versions.version));
  out.set_lease(number(kv.versions.lease.value()));
}

void write(const mvcc::KeyValue& kv, mvccpb::KeyValue& out) { write(KeyValueFields{kv.key(), kv.value(), kv.versions()}, out); }

void add_rows(const mvcc::RangeResult& page, etcdserverpb::RangeResponse& out, DeferredRows* deferred) {
  if (deferred != nullptr) return static_cast<void>(deferred->emplace(&out, RowList{page.kvs, page.keys_only}));
  for (const mvcc::KeyValuePtr& kv : page.kvs)
    write(KeyValueFields{kv->key(), page.keys_only ? ByteView() : kv->value(), kv->versions()}, *out.add_kvs());
}

void write(const mvcc::PutResult& result, etcdserverpb::PutResponse& out) {
  if (result.prev != nullptr) write(*result.prev, *out.mutable_prev_kv());
}

void write(const mvcc::DeleteResult& result, etcdserverpb::DeleteRangeResponse& out, DeferredRows* deferred) {
  out.set_deleted(number(result.deleted));
  if (deferred != nullptr) return static_cast<void>(deferred->emplace(&out, RowList{result.prev}));
  for (const mvcc::KeyValuePtr& kv : result.prev) write(*kv, *out.add_prev_kvs());
}

void write(const mvcc::TxnResult& result, const etcdserverpb::TxnRequest& ask, Revision revision, etcdserverpb::TxnResponse& out,
           DeferredRows* deferred) {
  TxnResponseWriter(result, revision, deferred).transaction(result, ask, out);
}

}  // namespace conclave::gateway
