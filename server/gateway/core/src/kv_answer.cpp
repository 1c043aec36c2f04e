#include "conclave/gateway_core/kv_answer.hpp"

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

/// Answers within a transaction name just the revision.
template <class Answer>
Answer& with_revision(Answer& answer, Revision revision) {
  answer.mutable_header()->set_revision(number(revision.value()));
  return answer;
}

void write_operation(const etcdserverpb::RequestOp& ask, Results& left, Revision revision, etcdserverpb::ResponseOp& out,
                     DeferredRows* deferred) {
  if (ask.has_request_range())
    return write_range(ask.request_range(), left, with_revision(*out.mutable_response_range(), revision), deferred);
  const auto& body = left.front().body;
  left = left.subspan(1);
  if (ask.has_request_put()) {
    write(std::get<mvcc::PutResult>(body), with_revision(*out.mutable_response_put(), revision));
  } else if (ask.has_request_delete_range()) {
    write(std::get<mvcc::DeleteResult>(body), with_revision(*out.mutable_response_delete_range(), revision), deferred);
  } else {
    write(std::get<mvcc::TxnResult>(body), ask.request_txn(), revision, with_revision(*out.mutable_response_txn(), revision), deferred);
  }
}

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
  out.set_succeeded(result.succeeded);
  Results left(result.results);
  for (const etcdserverpb::RequestOp& operation : result.succeeded ? ask.success() : ask.failure()) {
    if (left.empty()) break;
    write_operation(operation, left, revision, *out.add_responses(), deferred);
  }
}

}  // namespace conclave::gateway
