#pragma once

#include <map>
#include <span>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/mvcc/response.hpp"
#include "etcd/kv.pb.h"

/// What the state machine answers, as the messages of etcd's clients.
namespace conclave::gateway {

/// Who answers, and at which revision.
struct Head {
  ClusterId cluster;
  MemberId member;
  Term term;
  Revision revision;
};
void write(const Head& head, etcdserverpb::ResponseHeader& out);
/// An answer with its header.
template <class Answer>
[[nodiscard]] Answer answer_of(const Head& head) {
  Answer answer;
  write(head, *answer.mutable_header());
  return answer;
}

/// A version of a key, wherever its bytes are.
struct KeyValueFields {
  ByteView key;
  ByteView value;
  mvcc::KeyValue::Versions versions;
};
void write(const KeyValueFields& kv, mvccpb::KeyValue& out);
void write(const mvcc::KeyValue& kv, mvccpb::KeyValue& out);

struct RowList {
  std::span<const mvcc::KeyValuePtr> kvs;
  bool keys_only = false;
};
/// The lists of rows that were left out of messages, for StreamedResponse. Without one, the functions below copy the rows.
using DeferredRows = std::map<const google::protobuf::Message*, RowList>;

/// Appends the rows, and nothing else.
void add_rows(const mvcc::RangeResult& page, etcdserverpb::RangeResponse& out, DeferredRows* deferred = nullptr);
void write(const mvcc::PutResult& result, etcdserverpb::PutResponse& out);
void write(const mvcc::DeleteResult& result, etcdserverpb::DeleteRangeResponse& out, DeferredRows* deferred = nullptr);
/// `ask`: what plan_txn() planned.
void write(const mvcc::TxnResult& result, const etcdserverpb::TxnRequest& ask, Revision revision, etcdserverpb::TxnResponse& out,
           DeferredRows* deferred = nullptr);

}  // namespace conclave::gateway
