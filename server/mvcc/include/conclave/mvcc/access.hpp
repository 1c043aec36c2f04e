#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/bytes.hpp"
#include "conclave/base/ids.hpp"
#include "conclave/base/time.hpp"

/// Who may do what: users, the roles they have, what roles grant, and what tenants may take. The rules are etcd's: roles grant
/// reading, writing or both on keys, and the role `root` grants everything. They are part of the replicated state and count from
/// the next command on. While access control is off, nothing is asked.
namespace conclave::mvcc {

enum class Permission : std::uint8_t { read = 0, write = 1, read_write = 2 };

/// Keys as etcd names them in a grant. `end` is empty: just `begin`; it is one zero byte: `begin` and everything after it; else the
/// keys in [begin, end).
struct Grant {
  std::string begin;
  std::string end;
  Permission permission = Permission::read;
  bool operator==(const Grant&) const = default;
};

inline constexpr std::string_view root_name = "root";  ///< of the user and of the role

struct UserRow {
  std::string name;
  std::string verifier;            ///< tells a right password from a wrong one; empty: no password is right
  std::uint64_t credential = 0;    ///< when the password was set, as a revision of the rules: logins from before have ended
  std::vector<std::string> roles;  ///< sorted
  std::string home;                ///< a prefix that clients of the user put before their keys, and do not show; empty: none
  std::uint64_t rate = 0;          ///< requests that a member takes in a second; zero: no limit
  bool operator==(const UserRow&) const = default;
};
struct RoleRow {
  std::string name;
  std::vector<Grant> grants;  ///< sorted by begin and end
  bool operator==(const RoleRow&) const = default;
};
/// What may lie under a prefix. Zero: no limit.
struct QuotaRow {
  std::string prefix;
  std::uint64_t bytes = 0;  ///< of keys and values, as the quota of the store counts them
  std::uint64_t keys = 0;
  std::uint64_t leases = 0;   ///< of users whose home lies under the prefix
  std::uint64_t watches = 0;  ///< at each member
  bool operator==(const QuotaRow&) const = default;
};
struct AccessSettings {
  bool enabled = false;
  std::uint64_t revision = 0;  ///< grows by one with each change of the rules
  bool operator==(const AccessSettings&) const = default;
};

/// Whether a state has no key and no history, and no rule was ever changed. A new store is at revision 1, a restored one compacted.
[[nodiscard]] inline bool is_new_cluster(Revision revision, Revision compacted, std::uint64_t keys, const AccessSettings& access) {
  return (revision <= Revision(1) || revision == compacted) && keys == 0 && access.revision == 0;
}
inline constexpr MachineVersion create_root_since{6};

/// The expiry of a login token that was renewed. It holds no secret, and tokens that were never renewed have no row.
struct TokenRow {
  std::string user;
  ClusterTime signed_until{};  ///< the expiry that the token itself states; with the user it identifies the token
  ClusterTime until{};
  bool operator==(const TokenRow&) const = default;
};
/// From this version on tokens are bound to the timeline and renewed by use.
inline constexpr MachineVersion renewable_tokens_since{5};
/// How long a token lasts after it was issued or renewed.
inline constexpr milliseconds token_lifetime = std::chrono::minutes(70);

/// One row of the rules.
struct AccessRow {
  std::variant<AccessSettings, UserRow, RoleRow, QuotaRow, TokenRow> item;
  bool operator==(const AccessRow&) const = default;
};
/// What names a row among the others: a letter for its kind, then its name or prefix.
[[nodiscard]] std::string name_of(const AccessRow& row);

/// How a request proves whose it is; set by the member that the client asked.
struct Caller {
  ByteView user;                 ///< empty: nobody said
  std::uint64_t credential = 0;  ///< of the login (UserRow); see below
};
inline constexpr std::uint64_t credential_of_certificate = 0;      ///< the name stands in a certificate that was verified
inline constexpr std::uint64_t credential_of_member = UINT64_MAX;  ///< a member's own command: nothing is asked

/// All rules as a caller may see them: without verifiers; only what concerns the caller, unless that is root.
struct AccessList {
  AccessSettings settings;
  struct User {
    UserRow row;  ///< without the verifier
    bool has_password = false;
  };
  std::vector<User> users;     ///< sorted by name
  std::vector<RoleRow> roles;  ///< sorted by name
  struct Quota {
    QuotaRow limit;
    QuotaRow used;  ///< watches: at the member that answers
  };
  std::vector<Quota> quotas;  ///< sorted by prefix
};

/// Contexts of refusals that programs written for etcd compare: etcd's texts without what stands before them.
namespace access_text {
inline constexpr std::string_view root_user_missing = "root user does not exist";
inline constexpr std::string_view root_role_missing = "root user does not have root role";
inline constexpr std::string_view user_exists = "user name already exists";
inline constexpr std::string_view user_empty = "user name is empty";
inline constexpr std::string_view user_missing = "user name not found";
inline constexpr std::string_view role_exists = "role name already exists";
inline constexpr std::string_view role_missing = "role name not found";
inline constexpr std::string_view role_empty = "role name is empty";
inline constexpr std::string_view login_failed = "authentication failed, invalid user ID or password";
inline constexpr std::string_view role_not_granted = "role is not granted to the user";
inline constexpr std::string_view permission_not_granted = "permission is not granted to the role";
inline constexpr std::string_view not_enabled = "authentication is not enabled";
inline constexpr std::string_view invalid_token = "invalid auth token";
inline constexpr std::string_view root_is_needed = "invalid auth management";  ///< root goes while access control is on
}  // namespace access_text

}  // namespace conclave::mvcc
