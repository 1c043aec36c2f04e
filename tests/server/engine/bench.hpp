#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "fakes.hpp"

namespace conclave::engine::test {

struct WarningLog final : LogSink {
  [[nodiscard]] bool enabled(LogLevel level) const override { return level >= LogLevel::warning; }
  void write(LogLevel, std::string_view event, std::initializer_list<LogField>) override { events.emplace(event); }

  std::multiset<std::string> events;
};

/// An empty state at revision 0 under the newest rules.
[[nodiscard]] std::unique_ptr<mvcc::Machine> empty_machine(const mvcc::MachineConfig& config = {});

/// Some engines over fakes, with a clock that the test moves. Disks finish and links deliver only when step() is called, and not at
/// all for what is stopped.
class Bench {
 public:
  /// `is_new`: the cluster begins as a real one does, so its first write makes revision 2. Otherwise it has the newest machine
  /// version and a timeline from the start, and its first write makes revision 1.
  explicit Bench(std::size_t members, const std::function<void(Config&)>& adjust = {}, std::size_t absent = 0,
                 bool is_new = false, const raft::Timeline& timeline = {});
  /// A new cluster, with `absent` more members in the membership that do not run.
  [[nodiscard]] static std::unique_ptr<Bench> of_newest_version(std::size_t members, std::size_t absent = 0) {
    return std::make_unique<Bench>(members, std::function<void(Config&)>(), absent, true);
  }

  struct Node {
    Config config;
    FakeLog log;
    FakePasswords passwords;
    FakeState state;
    FakeSnapshots snapshots;
    FakePeers peers;
    FakeClients clients;
    FakeWorker worker;
    std::unique_ptr<Engine> engine;
    std::size_t log_write_bytes = 100;  ///< what each log write counts as
    Duration flush{};                   ///< what each is said to have taken
    milliseconds clock_error{};         ///< of its time of day
    bool disk_stopped = false;
    bool cut_off = false;
    bool paused = false;
    std::set<std::size_t> cut_from;  ///< the members whose links with this one pass nothing
  };

  /// Gives a member a new engine, which has no peer links yet.
  void restart(std::size_t number, Recovered recovered);
  /// Time passes in ticks of 10 ms; after each tick everything is delivered until nothing moves.
  void run(Duration time);
  /// Delivers until nothing moves, without time passing.
  void settle();
  /// Delivers what is there and lets each engine run once. False: nothing was there.
  bool step();
  /// Runs until there is one leader, and returns its number.
  std::size_t elect();
  [[nodiscard]] std::size_t leader() const;

  /// Asks from connection 1 of a member; returns the request's id.
  RequestId ask(std::size_t node, ClientBody body);
  /// Closes connection 1 of a member, and opens it again.
  void reconnect(std::size_t node);
  /// Removes a member over a new connection, as conclavectl does.
  RequestId remove(std::size_t node, const std::string& name);
  RequestId write(std::size_t node, const std::string& words, bool session = false);
  RequestId write_leased(std::size_t node, const std::string& key);
  RequestId renew(std::size_t node, LeaseId lease);
  RequestId get(std::size_t node, const std::string& key, Consistency consistency = Consistency::linearizable,
                Revision revision = {});
  /// What was answered; nothing yet: null.
  [[nodiscard]] const ReplyBody* reply(std::size_t node, RequestId request) const;
  [[nodiscard]] const mvcc::Response* response(std::size_t node, RequestId request) const;
  [[nodiscard]] std::optional<Errc> refusal(std::size_t node, RequestId request) const;

  Node& operator[](std::size_t node) { return *nodes_[node]; }
  Instant now{seconds(1000)};
  WarningLog log;  ///< of all members
  static constexpr ConnectionId connection{1};

 private:
  std::vector<std::unique_ptr<Node>> nodes_;
  WordCodec codec_;
  WordEncoder encoder_;
  std::uint64_t next_request_ = 1;
};

}  // namespace conclave::engine::test
