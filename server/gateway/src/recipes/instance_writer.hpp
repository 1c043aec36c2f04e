#pragma once

#include <optional>
#include <string>

#include "conclave/recipes_core/service_record.hpp"
#include "handlers.hpp"

namespace conclave::gateway::served {

/// Writes the record of a service's instance, unless a successor has its id. Only a lease's first registration may take the id from
/// another lease. A native client remembers whether it has registered; here a marker key on the lease does (docs/decisions/0319).
class InstanceWriter {
 public:
  /// `attempt` outlives the writer. With `resumes`, the caller has registered before, perhaps on another lease.
  InstanceWriter(const core::served::Attempt& attempt, std::string key, core::ServiceRecord record, bool resumes);

  /// Fails with request_ended if the instance was replaced.
  Served<bool> run();

 private:
  Served<bool> read();
  Served<bool> may_write();
  /// Fails its comparison if the instance has changed since read().
  [[nodiscard]] Txn transaction() const;
  [[nodiscard]] bool is_unchanged() const;

  const core::served::Attempt& attempt_;
  std::string key_;
  std::string marker_;
  core::ServiceRecord record_;
  bool resumes_;
  bool has_marker_ = false;
  std::optional<KeyValue> current_;
};

}  // namespace conclave::gateway::served
