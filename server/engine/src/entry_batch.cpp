#include "conclave/engine/entry_batch.hpp"

namespace conclave::engine {

Result<mvcc::Batch> batch_of(const raft::Entry& entry, const mvcc::Machine& machine, const BatchCodec& batches, Arena& arena) {
  mvcc::Batch batch{machine.meta().machine_version, machine.stamp(), {}};
  if (const Bytes* payload = std::get_if<Bytes>(&entry.body)) {
    auto decoded = batches.decode(*payload, arena);
    if (!decoded) return fail(Errc::corruption, "log entry " + to_string(entry.id.index) + ": " + decoded.error().message());
    batch = *decoded;
  }
  if (batch.version > mvcc::machine_version_max) {
    return fail(Errc::version_mismatch, "log entry " + to_string(entry.id.index) + " needs machine version " +
                                            to_string(batch.version) + ", but this conclaved supports only up to " +
                                            to_string(mvcc::machine_version_max) + "; upgrade conclaved");
  }
  return batch;
}

}  // namespace conclave::engine
