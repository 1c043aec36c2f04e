#pragma once

#include <string>
#include <vector>

#include "conclave/engine/types.hpp"
#include "conclave/mvcc/limits.hpp"

namespace conclave::codec {

/// A request as the audit log describes it, without values and passwords.
struct RequestSummary {
  struct Keys {
    std::string begin;
    std::string end;        ///< not included; empty with `is_range`: there is none
    bool is_range = false;  ///< else it is just `begin`
  };
  std::string operation;   ///< "put", "user add"; empty: not audited, such as a renewal
  std::string subject;     ///< the user, role or member that is changed
  std::vector<Keys> keys;  ///< of all operations of a transaction
  bool changes = false;    ///< the request changes something if it succeeds
};
[[nodiscard]] RequestSummary summary_of(const engine::ClientBody& body, const mvcc::Limits& limits = {});

}  // namespace conclave::codec
