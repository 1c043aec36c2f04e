#include "conclave/engine/reply_memory.hpp"

#include "conclave/base/assert.hpp"

namespace conclave::engine {
namespace {

/// A smaller reply is always sent, so that locks and the operator's commands work however full the account is.
constexpr std::size_t counted_bytes_min = 2048;
/// The list itself, and its encoding.
constexpr std::size_t copies = 2;

std::size_t bytes_of(const std::vector<std::string>& texts) {
  std::size_t bytes = 0;
  for (const std::string& text : texts) bytes += sizeof(std::string) + text.size();
  return bytes;
}

std::size_t bytes_of(const mvcc::LeaseInfo& lease) {
  return sizeof(lease) + lease.owner.size() + lease.note.size() + bytes_of(lease.keys);
}

std::size_t bytes_of(const mvcc::AccessList& list) {
  std::size_t bytes = 0;
  for (const auto& user : list.users)
    bytes += sizeof(user) + user.row.name.size() + user.row.home.size() + bytes_of(user.row.roles);
  for (const auto& quota : list.quotas) bytes += sizeof(quota) + 2 * quota.limit.prefix.size();
  for (const mvcc::RoleRow& role : list.roles) {
    bytes += sizeof(role) + role.name.size();
    for (const mvcc::Grant& grant : role.grants) bytes += sizeof(grant) + grant.begin.size() + grant.end.size();
  }
  return bytes;
}

}  // namespace

std::size_t reply_bytes_with_keys(const mvcc::LeaseInfo& lease) {
  CONCLAVE_ASSERT(lease.keys.empty());
  return copies * (bytes_of(lease) + lease.key_count * sizeof(std::string) + lease.key_bytes);
}

std::size_t copied_reply_bytes(const ReplyBody& body) {
  std::size_t bytes = 0;
  if (const auto* lease = std::get_if<mvcc::LeaseInfo>(&body)) bytes = bytes_of(*lease);
  if (const auto* list = std::get_if<mvcc::AccessList>(&body)) bytes = bytes_of(*list);
  if (const auto* page = std::get_if<mvcc::LeaseListPage>(&body))
    for (const mvcc::LeaseInfo& lease : page->leases) bytes += bytes_of(lease);
  return bytes < counted_bytes_min ? 0 : copies * bytes;
}

}  // namespace conclave::engine
