#pragma once

#include <flatbuffers/flatbuffers.h>

#include <cstdint>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "conclave/protocol/client_generated.h"
#include "conclave/protocol/vectors.hpp"

namespace conclave::protocol {

/// The schema's enumerator that has the number of `value`.
template <class Enum>
Enum wire_enum(auto value) {
  return static_cast<Enum>(static_cast<std::uint8_t>(value));
}

/// Writes operations as tables of the schema. `Op` is the client's, which owns its bytes, or the state machine's, which views them:
/// both have the same fields, and a `body` that is a range, a put, a delete or a transaction, in this order.
/// The builder must outlive the writer and must not be in the middle of a table.
template <class Op>
class OpWriter {
  template <class T>
  using Offset = flatbuffers::Offset<T>;
  template <std::size_t i>
  using Alternative = std::variant_alternative_t<i, decltype(Op::body)>;
  using Range = Alternative<0>;
  using Put = Alternative<1>;
  using Delete = Alternative<2>;
  using Txn = Alternative<3>;
  using Keys = decltype(Range::keys);
  using Compare = typename decltype(Txn::compares)::value_type;

 public:
  /// The two fields of the union in a WriteRequest.
  using Command = std::pair<wire::CommandBody, Offset<void>>;

  explicit OpWriter(flatbuffers::FlatBufferBuilder& to) : to_(to) {}

  Command command(const Put& op) { return {wire::CommandBody::PutOp, write(op).Union()}; }
  Command command(const Delete& op) { return {wire::CommandBody::DeleteOp, write(op).Union()}; }
  Command command(const Txn& op) { return {wire::CommandBody::TxnOp, write(op).Union()}; }
  Command lease_grant(const auto& grant) {
    const auto owner = bytes_of(to_, grant.owner);
    const auto note = bytes_of(to_, grant.note);
    const auto ttl = static_cast<std::uint64_t>(grant.ttl.count());
    return {wire::CommandBody::LeaseGrant, table(wire::CreateLeaseGrant, grant.id.value(), ttl, owner, note).Union()};
  }
  Command lease_revoke(const auto& revoke) {
    return {wire::CommandBody::LeaseRevoke, table(wire::CreateLeaseRevoke, revoke.id.value()).Union()};
  }
  Command lease_renew(const auto& renew) {
    std::vector<std::uint64_t> ids;
    for (const auto id : renew.ids) ids.push_back(id.value());
    return {wire::CommandBody::LeaseRenew, table(wire::CreateLeaseRenew, to_.CreateVector(ids)).Union()};
  }
  Command compact(const auto& compact) {
    return {wire::CommandBody::Compact, table(wire::CreateCompact, compact.revision.value()).Union()};
  }

  Offset<wire::Keys> write(const Keys& keys) {
    const auto begin = bytes_of(to_, keys.begin);
    const auto end = bytes_of(to_, keys.end);
    return table(wire::CreateKeys, wire_enum<wire::KeysKind>(keys.kind), begin, end);
  }
  Offset<wire::RangeOp> write(const Range& op) {
    return table(wire::CreateRangeOp, write(op.keys), op.at.value(), op.limit, op.limit_bytes, op.keys_only, op.count_only,
                 wire_enum<wire::SortTarget>(op.sort_target), wire_enum<wire::SortOrder>(op.sort_order), op.min_mod.value(),
                 op.max_mod.value(), op.min_create.value(), op.max_create.value());
  }
  Offset<wire::TxnOp> write(const Txn& txn) {
    const auto compares = write_all<wire::Compare>(txn.compares);
    const auto success = write_all<wire::Op>(txn.success);
    const auto failure = write_all<wire::Op>(txn.failure);
    return table(wire::CreateTxnOp, compares, success, failure);
  }

 private:
  Offset<wire::PutOp> write(const Put& op) {
    const auto key = bytes_of(to_, op.key);
    const auto value = bytes_of(to_, op.value);
    return table(wire::CreatePutOp, key, value, op.lease.value(), op.want_previous, op.ignore_value, op.ignore_lease, op.sequence);
  }
  Offset<wire::DeleteOp> write(const Delete& op) { return table(wire::CreateDeleteOp, write(op.keys), op.want_previous); }
  Offset<wire::Compare> write(const Compare& compare) {
    const auto keys = write(compare.keys);
    const auto value = bytes_of(to_, compare.value);
    return table(wire::CreateCompare, keys, wire_enum<wire::CompareTarget>(compare.target),
                 wire_enum<wire::CompareRelation>(compare.relation), compare.number, value);
  }
  Offset<wire::Op> write(const Op& op) {
    if (const auto* range = std::get_if<Range>(&op.body))
      return table(wire::CreateOp, wire::OpBody::RangeOp, write(*range).Union());
    if (const auto* put = std::get_if<Put>(&op.body)) return table(wire::CreateOp, wire::OpBody::PutOp, write(*put).Union());
    if (const auto* erase = std::get_if<Delete>(&op.body))
      return table(wire::CreateOp, wire::OpBody::DeleteOp, write(*erase).Union());
    return table(wire::CreateOp, wire::OpBody::TxnOp, write(std::get<Txn>(op.body)).Union());
  }
  template <class Table>
  Offset<flatbuffers::Vector<Offset<Table>>> write_all(const auto& values) {
    std::vector<Offset<Table>> offsets;
    offsets.reserve(values.size());
    for (const auto& value : values) offsets.push_back(write(value));
    return to_.CreateVector(offsets);
  }
  /// A pointer has no default arguments, so a field that is added to the schema and forgotten here does not compile.
  template <class Table, class... Fields>
  Offset<Table> table(Offset<Table> (*create)(flatbuffers::FlatBufferBuilder&, Fields...), std::type_identity_t<Fields>... fields) {
    return create(to_, fields...);
  }

  flatbuffers::FlatBufferBuilder& to_;
};

}  // namespace conclave::protocol
