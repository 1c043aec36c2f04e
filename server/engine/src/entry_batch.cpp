#include "conclave/engine/entry_batch.hpp"

#include <algorithm>

namespace conclave::engine {

Result<mvcc::Batch> batch_of(const raft::Entry& entry, const mvcc::Machine& machine, const BatchCodec& batches, Arena& arena) {
  mvcc::Batch batch{machine.meta().machine_version, machine.stamp(), {}};
  if (const Bytes* payload = std::get_if<Bytes>(&entry.body)) {
    auto decoded = batches.decode(*payload, arena);
    if (!decoded) return fail(Errc::corruption, "log entry " + to_string(entry.id.index) + ": " + decoded.error().message());
    batch = *decoded;
  }
  if (const auto* membership = std::get_if<raft::Membership>(&entry.body);
      membership != nullptr && !membership->timeline.id.is_zero())
    batch.first_revision = membership->timeline.branch.first_revision;
  if (batch.version > mvcc::machine_version_max) {
    return fail(Errc::version_mismatch, "log entry " + to_string(entry.id.index) + " needs machine version " +
                                            to_string(batch.version) + ", but this conclaved supports only up to " +
                                            to_string(mvcc::machine_version_max) + "; upgrade conclaved");
  }
  return batch;
}

bool only_renews(const mvcc::Batch& batch) {
  const auto renews = [](const mvcc::Command& command) { return std::holds_alternative<mvcc::LeaseRenew>(command.body); };
  return !batch.commands.empty() && std::ranges::all_of(batch.commands, renews);
}

bool only_renews(const raft::Entry& entry, const BatchCodec& batches) {
  const auto* const payload = std::get_if<Bytes>(&entry.body);
  if (payload == nullptr) return false;
  Arena arena;
  const auto batch = batches.decode(*payload, arena);
  return batch && only_renews(*batch);
}

}  // namespace conclave::engine
