#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "conclave/client/keys.hpp"

/// Access control (docs/operate/access.md): users have roles, and roles have permissions on keys. Keys are written here as the
/// store has them, including a user's namespace (`home`).
namespace conclave {

enum class Permission : std::uint8_t { read, write, read_write };

/// A permission of a role on some keys.
struct Grant {
  Keys keys{};
  Permission permission = Permission::read;
  bool operator==(const Grant&) const = default;
};

/// A user who can authenticate.
struct AccessUser {
  std::string name;
  std::vector<std::string> roles{};
  std::string home{};         ///< the user's namespace: a prefix that clients add to every key; empty: none
  std::uint64_t rate = 0;     ///< requests per second at each member; zero: no limit
  bool has_password = false;  ///< without one, the user authenticates with a certificate of that name
  bool operator==(const AccessUser&) const = default;
};
/// A named set of permissions.
struct AccessRole {
  std::string name;
  std::vector<Grant> grants{};
  bool operator==(const AccessRole&) const = default;
};
/// The quota of a key prefix, or its usage. In a quota, zero means no limit.
struct AccessQuota {
  std::string prefix;
  std::uint64_t bytes = 0;    ///< of keys and values
  std::uint64_t keys = 0;     ///< number of keys
  std::uint64_t leases = 0;   ///< of users whose namespace is under the prefix
  std::uint64_t watches = 0;  ///< at each member
  bool operator==(const AccessQuota&) const = default;
};

/// The access rules: root sees all of them, and other users see their own.
struct AccessList {
  /// A quota and its usage.
  struct Quota {
    AccessQuota limit;
    AccessQuota used;  ///< watches: at the member that responds
  };
  bool enabled = false;        ///< false: authentication is disabled
  std::uint64_t revision = 0;  ///< grows by one with each change
  std::vector<AccessUser> users{};
  std::vector<AccessRole> roles{};
  std::vector<Quota> quotas{};
};

/// One change of the rules. It applies from the next request on, and to existing watches and leases.
struct AccessChange {
  /// Enables authentication. The user root must have the role root and a password.
  struct Enable {};
  /// Disables authentication.
  struct Disable {};
  /// Adds a user without roles.
  struct UserAdd {
    std::string user;
    std::optional<std::string> password{};  ///< none: the user authenticates with a certificate of that name
  };
  /// Removes a user, whose requests are rejected from then on.
  struct UserRemove {
    std::string user;
  };
  /// Changes a password, and ends the logins that used the old one.
  struct UserPassword {
    std::string user;
    std::string password;
  };
  /// Grants a role to a user.
  struct UserGrant {
    std::string user;
    std::string role;
  };
  /// Revokes a role from a user.
  struct UserRevoke {
    std::string user;
    std::string role;
  };
  /// Sets a user's namespace. An open client keeps the namespace of its first login.
  struct UserHome {
    std::string user;
    std::string home;  ///< empty: none
  };
  /// Limits a user's requests per second at each member.
  struct UserRate {
    std::string user;
    std::uint64_t rate = 0;  ///< zero: no limit
  };
  /// Adds a role without permissions.
  struct RoleAdd {
    std::string role;
  };
  /// Removes a role, and revokes it from all users.
  struct RoleRemove {
    std::string role;
  };
  /// Grants a permission, replacing any on the same keys.
  struct RoleGrant {
    std::string role;
    Grant grant;
  };
  /// Revokes the permission on exactly these keys.
  struct RoleRevoke {
    std::string role;
    Keys keys;
  };
  /// Sets or replaces the quota of a prefix.
  struct QuotaSet {
    AccessQuota limit;
  };
  /// Removes the quota of a prefix.
  struct QuotaRemove {
    std::string prefix;
  };
  std::variant<Enable, Disable, UserAdd, UserRemove, UserPassword, UserGrant, UserRevoke, UserHome, UserRate, RoleAdd, RoleRemove,
               RoleGrant, RoleRevoke, QuotaSet, QuotaRemove>
      body;
};

}  // namespace conclave
