#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "conclave/storage/damage.hpp"
#include "durable_mark.hpp"
#include "identity.hpp"
#include "log_scrub.hpp"
#include "state_scrub.hpp"
#include "wt_state_store.hpp"

namespace conclave::storage {

/// Rereads all files of a running member, and mends them (docs/internals/storage.md, "Scrub and repair"). A pass is one round if
/// that finds nothing; else further rounds show whether the repairs hold. The port's calls only post to the state thread, which
/// does all the rest.
class Scrubber final : public engine::Scrub {
 public:
  /// All references outlive it; the thread is stopped before it goes.
  struct Parts {
    DataDirectory& directory;
    DurableMark& mark;
    const SegmentDirectory& segments;
    const LogIndex& index;
    std::function<void(std::uint64_t segment)> abandon_log;  ///< FileLogStore::abandon()
    WtStateStore& state;
    StateThread& thread;
    Completions& completions;
    LogSink& log;
    Duration interval;  ///< between passes; zero: only on request, and after damage
    std::size_t step_bytes = 0;
  };
  explicit Scrubber(Parts parts);

  void begin(std::uint64_t pass) override;
  void take_memory(engine::StateInMemory state) override;
  void take_copies(std::uint64_t token, std::optional<Bytes> answer) override;
  void read_copies(MemberId peer, std::uint64_t token, Bytes request) override;

  /// Does a little, and returns the time until it is to be called again. Errors: a repair could not be written.
  [[nodiscard]] Result<Duration> step();
  /// A snapshot with the history would fail.
  [[nodiscard]] bool lacks_history() const {
    return !lost_until_.is_zero() && parts_.state.writer().handed().compacted <= lost_until_;
  }

 private:
  using Clock = std::chrono::steady_clock;
  class DatabaseJob;
  enum class Stage : std::uint8_t { database, small_files, state, log, checkpoint, log_cut };
  struct Round {
    Stage stage = Stage::database;
    std::uint64_t generation = 0;
    std::optional<StateScrub> state{};
    std::optional<LogScrub> log{};
    std::optional<engine::StateInMemory> memory{};
    std::vector<StateScrub::Damage> damage{};  // not mended yet
    std::size_t skipped_peers = 0;
    bool rewrites_keys = false;
    std::set<std::pair<Revision, std::string>> lost_values{};
    Revision lost_until{};  // the last revision whose history needs a piece without a good copy; zero: none
    bool needs_rejoin = false;
    std::uint64_t found = 0;
    std::uint64_t mended = 0;
    std::string problem{};
    std::string unchecked{};  // why some files could not be checked, which says nothing of their bytes
    Clock::time_point cut_deadline{};
  };
  struct Pass {
    bool hurries = false;
    int rounds = 1;
    std::uint64_t mended = 0;
    std::string problem{};
    Round round{};
  };

  [[nodiscard]] bool is_due();
  void begin_pass(bool hurries);
  [[nodiscard]] Result<void> advance();
  void on_database_checked(const Result<bool>& checked);
  [[nodiscard]] Result<void> mend_small_files();
  [[nodiscard]] Result<void> scrub_state();
  [[nodiscard]] Result<void> mend_with(const std::function<std::string(std::size_t index, const PieceName& name)>& copy_of);
  void ask_peer();
  [[nodiscard]] Result<void> scrub_log();
  void note_found(const std::string& problem);
  void end_round();
  void publish();
  /// Until resume() with the result, or the timeout.
  std::uint64_t suspend(Duration timeout);
  [[nodiscard]] bool resume(std::uint64_t token);

  Parts parts_;
  ScrubRecord record_;
  engine::ScrubStatus status_;
  std::optional<Pass> pass_;
  Revision lost_until_;  // as of the last pass
  bool hurried_for_compaction_ = false;
  bool incomplete_ = false;  // the last pass left files unchecked, so it does not count and is repeated
  std::uint64_t token_;
  std::uint64_t memory_token_ = 0;
  Clock::time_point suspended_until_;
  Clock::time_point first_pass_at_;
  Clock::time_point retry_at_;
  Duration retry_pause_{};
  Clock::time_point published_at_;
};

}  // namespace conclave::storage
