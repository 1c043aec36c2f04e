#include "state_hash.hpp"

#include <bit>

#include "conclave/base/little_endian.hpp"

namespace conclave::mvcc {
namespace {

/// The finalizer of splitmix64 (Steele, Lea, Flood): every input bit reaches every output bit.
std::uint64_t scatter(std::uint64_t x) {
  x ^= x >> 30;
  x *= 0xbf58476d1ce4e5b9ULL;
  x ^= x >> 27;
  x *= 0x94d049bb133111ebULL;
  return x ^ (x >> 31);
}

std::uint64_t number_of(milliseconds span) { return static_cast<std::uint64_t>(span.count()); }

void add(Digest& digest, const KeyValuePtr& kv) { digest.add(kv ? kv->digest() : 0); }

void add(Digest& digest, const std::vector<KeyValuePtr>& kvs) {
  digest.add(kvs.size());
  for (const KeyValuePtr& kv : kvs) add(digest, kv);
}

void add(Digest& digest, const RangeResult& result) {
  add(digest, result.kvs);
  digest.add(result.count).add(result.more ? 1U : 0U).add(result.next_key).add(result.keys_only ? 1U : 0U);
}
void add(Digest& digest, const PutResult& result) {
  digest.add(result.key);
  add(digest, result.prev);
}
void add(Digest& digest, const DeleteResult& result) {
  digest.add(result.deleted);
  add(digest, result.prev);
}
void add(Digest& digest, const TxnResult& result) {
  digest.add(result.succeeded ? 1U : 0U).add(result.results.size());
  for (const OpResult& each : result.results) {
    digest.add(each.body.index());
    std::visit([&](const auto& body) { add(digest, body); }, each.body);
  }
}
/// Without its text.
void add(Digest& digest, const Refused& refused) {
  digest.add(static_cast<std::uint64_t>(refused.code)).add(refused.compacted.value());
}
void add_with_text(Digest& digest, const Refused& refused) {
  digest.add(static_cast<std::uint64_t>(refused.code)).add(refused.context).add(refused.compacted.value());
}
void add(Digest& digest, const LeaseGranted& granted) { digest.add(granted.id.value()).add(number_of(granted.ttl)); }
void add(Digest& digest, const LeaseRevoked& revoked) { digest.add(revoked.keys_deleted); }
void add(Digest& digest, const LeaseRenewed& renewed) {
  digest.add(renewed.rows.size());
  for (const LeaseRenewed::Row& row : renewed.rows) digest.add(row.id.value()).add(number_of(row.ttl));
}
void add(Digest& digest, const SessionOpened& opened) { digest.add(opened.id.value()).add(number_of(opened.ttl)); }
void add(Digest&, const SessionClosed&) {}
void add(Digest& digest, const Compacted& compacted) { digest.add(compacted.revision.value()); }
void add(Digest&, const Done&) {}
void add(Digest& digest, const AppliedEarlier& earlier) { digest.add(earlier.succeeded ? 1U : 0U); }

void add(Digest& digest, const AccessSettings& settings) { digest.add(settings.enabled ? 1U : 0U).add(settings.revision); }
void add(Digest& digest, const UserRow& user) {
  digest.add(user.name).add(user.verifier).add(user.credential).add(user.home).add(user.rate).add(user.roles.size());
  for (const std::string& role : user.roles) digest.add(role);
}
void add(Digest& digest, const RoleRow& role) {
  digest.add(role.name).add(role.grants.size());
  for (const Grant& grant : role.grants) digest.add(grant.begin).add(grant.end).add(static_cast<std::uint64_t>(grant.permission));
}
void add(Digest& digest, const TokenRow& token) {
  digest.add(token.user).add(number_of(token.signed_until.time_since_epoch())).add(number_of(token.until.time_since_epoch()));
}
void add(Digest& digest, const QuotaRow& quota) {
  digest.add(quota.prefix).add(quota.bytes).add(quota.keys).add(quota.leases).add(quota.watches);
}

}  // namespace

Digest& Digest::add(std::uint64_t number) {
  state_ = scatter(state_ * 0x9e3779b97f4a7c15ULL + number + 1);
  return *this;
}

Digest& Digest::add(ByteView bytes) {
  add(std::uint64_t{bytes.size()});
  std::size_t at = 0;
  for (; at + 8 <= bytes.size(); at += 8) {
    state_ = std::rotl(state_ ^ (load_little_endian<std::uint64_t>(bytes.data() + at) * 0x87c37b91114253d5ULL), 29) * 0x9e3779b97f4a7c15ULL;
    state_ ^= state_ >> 32;
  }
  if (at < bytes.size()) add(load_little_endian<std::uint64_t>(bytes.data() + at, bytes.size() - at));
  return *this;
}

std::uint64_t Digest::value() const { return scatter(state_); }

std::uint64_t digest_of(const KeyValue& kv) {
  Digest digest(1);
  digest.add(kv.key()).add(kv.value());
  digest.add(kv.create_revision().value()).add(kv.mod_revision().value()).add(kv.version()).add(kv.lease().value());
  return digest.value();
}

std::uint64_t digest_of(const LeaseRow& lease) {
  Digest digest(2);
  digest.add(lease.id.value()).add(number_of(lease.ttl)).add(number_of(lease.deadline.time_since_epoch()));
  digest.add(lease.owner).add(lease.note).add(lease.session ? 1U : 0U).add(lease.nonce).add(lease.first_outstanding.value());
  if (!lease.user.empty()) digest.add(lease.user);  // where there is none, members without access control agree
  return digest.value();
}

std::uint64_t digest_of(LeaseId session, RequestSeq sequence, const Response& outcome, Texts texts) {
  Digest digest(3);
  digest.add(session.value()).add(sequence.value()).add(outcome.revision.value()).add(outcome.body.index());
  const auto* refused = std::get_if<Refused>(&outcome.body);
  if (refused != nullptr && texts == Texts::count) {
    add_with_text(digest, *refused);
  } else {
    std::visit([&](const auto& body) { add(digest, body); }, outcome.body);
  }
  return digest.value();
}

std::uint64_t digest_of(const MetaRow& meta) {
  Digest digest(4);
  digest.add(meta.applied.value()).add(meta.applied_term.value()).add(number_of(meta.stamp.time_since_epoch()));
  digest.add(meta.revision.value()).add(meta.compacted.value()).add(meta.machine_version.value());
  // Older programs do not know these fields, and must arrive at the same hash.
  if (meta.default_retention != DefaultRetention::one_hour) digest.add(static_cast<std::uint64_t>(meta.default_retention));
  if (meta.gap != RevisionGap{}) digest.add(meta.gap.begin.value()).add(meta.gap.end.value());
  return digest.value();
}

std::uint64_t digest_of(const AccessRow& row) {
  Digest digest(5);
  digest.add(row.item.index());
  std::visit([&](const auto& item) { add(digest, item); }, row.item);
  return digest.value();
}

}  // namespace conclave::mvcc
