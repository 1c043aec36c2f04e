#pragma once

#include "conclave/base/setup_records.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/net/known_certificates.hpp"

namespace conclave::app {

/// Makes all ports of this process refuse what `conclavectl setup revoke` has recorded in the cluster.
class RevokedKeys {
 public:
  /// Cheap unless the rules of access have changed.
  void follow(const mvcc::Machine& machine) {
    if (std::exchange(seen_, machine.access().revision) == machine.access().revision) return;
    for (const mvcc::RoleRow& role : machine.access_list({{}, mvcc::credential_of_member}).roles) {
      if (!role.name.starts_with(setup_records::revoked_role)) continue;
      for (const mvcc::Grant& grant : role.grants)
        if (grant.begin.starts_with(setup_records::revoked_prefix))
          net::revoke_for_good(grant.begin.substr(setup_records::revoked_prefix.size()));
    }
  }

 private:
  std::uint64_t seen_ = 0;
};

}  // namespace conclave::app
