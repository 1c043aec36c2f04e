#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <vector>

#include "../bare_member.hpp"

namespace conclave::storage::test {

/// Thrown where a member would stop.
struct Stopped {
  Error why;
};

/// Uses a storage as an engine does. Each log entry follows from its index, so any state can be checked. A step throws Stopped if
/// the storage fails, and std::runtime_error if it gives a wrong response or none.
class ScriptedMember final : LogSink {
 public:
  /// `acknowledged` is the last index that any process has reported as durable in this directory.
  ScriptedMember(const std::filesystem::path& directory, std::uint64_t& acknowledged);

  /// Checks the state, and that the log has all that was acknowledged.
  void start();
  void stop() { storage_.reset(); }
  void write(int entries);
  void checkpoint();
  /// Reads the log, the history and an old revision.
  void read();
  std::vector<raft::SnapshotChunk> send_snapshot();
  void receive_snapshot(const std::vector<raft::SnapshotChunk>& chunks, engine::LoadKeys keys);
  engine::ScrubStatus scrub();

  [[nodiscard]] bool has_found_damage() const { return found_damage_; }

 private:
  [[nodiscard]] bool enabled(LogLevel) const override { return true; }
  void write(LogLevel, std::string_view event, std::initializer_list<LogField>) override;
  void write_log(raft::Write write, Index last);
  engine::Event next_event();
  template <class Wanted>
  Wanted await();

  Options options_;
  std::uint64_t& acknowledged_;
  std::atomic<bool> found_damage_ = false;
  Inbox inbox_;
  std::unique_ptr<mvcc::Machine> machine_;
  std::unique_ptr<Storage> storage_;
  std::uint64_t writes_ = 0;
  std::uint64_t passes_ = 0;
};

}  // namespace conclave::storage::test
