#pragma once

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

/// Appends the rows; not the rest, since a large answer is made of several pages.
void add_rows(const mvcc::RangeResult& page, etcdserverpb::RangeResponse& out);
void write(const mvcc::PutResult& result, etcdserverpb::PutResponse& out);
void write(const mvcc::DeleteResult& result, etcdserverpb::DeleteRangeResponse& out);
/// `ask`: what plan_txn() planned.
void write(const mvcc::TxnResult& result, const etcdserverpb::TxnRequest& ask, Revision revision, etcdserverpb::TxnResponse& out);

}  // namespace conclave::gateway
