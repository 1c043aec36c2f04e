#pragma once

#include <memory>
#include <optional>
#include <string>

#include "engine/client_door.hpp"
#include "engine/plain_passwords.hpp"
#include "founding/empty_start.hpp"
#include "founding/peer_port.hpp"

namespace conclave::sim {

/// A machine that runs `conclaved --members`: down, waiting with an empty directory, or running the real engine.
class ListedMachine final : public DoorOwner {
 public:
  /// For the oracle: whose message this is.
  struct Sender {
    MemberId member;
    ClusterLife* life;
    bool has_log;
  };

  ListedMachine(Site& site, Endpoint endpoint);

  [[nodiscard]] Endpoint endpoint() const { return endpoint_; }
  [[nodiscard]] const engine::InitialMember& listed() const { return site_.members[endpoint_ - 1]; }
  [[nodiscard]] bool is_up() const { return up_; }
  /// Null: it is empty.
  [[nodiscard]] DataDirectory* directory() const { return directory_; }
  /// Of its directory, or reserved for the one to come; zero: neither.
  [[nodiscard]] Incarnation incarnation() const { return config_.incarnation; }
  [[nodiscard]] PeerPort& peers() { return peers_; }
  [[nodiscard]] EmptyStart& start() { return start_; }
  [[nodiscard]] Sender as_sender() const;
  /// It has been seen to hold every key of its history.
  [[nodiscard]] bool has_all_keys() const;
  [[nodiscard]] std::string describe() const;

  void boot();
  void crash();
  /// The process ends, and the disk is replaced by an empty one.
  void lose_disk();
  /// The process ends with an error, and its service manager starts it again.
  void disown(const std::string& why);

  DataDirectory& create(ClusterId cluster, ClusterLife& life, const raft::Membership& bootstrap);
  /// Begins a history with `saved`, as restore::plan_cluster and write_member do.
  DataDirectory& restore(ClusterId cluster, raft::Membership founders, const SavedState& saved);
  void run_engine(Index let_in_at);

  void receive(const Sender& from, const std::string& frame);
  /// Runs `action` later, unless the process ends before.
  void after(Duration delay, std::string_view label, std::function<void()> action);
  void note(const std::string& what) const;

  // DoorOwner
  [[nodiscard]] const engine::Engine* engine() const override { return engine_.get(); }
  [[nodiscard]] const engine::Config& config() const override { return config_; }
  [[nodiscard]] bool is_paused() const override { return false; }
  void deliver(engine::Event event) override;

 private:
  void reserve_incarnation();
  void wake(Instant when);
  void run();

  Site& site_;
  Endpoint endpoint_;
  Prng prng_;
  engine::Config config_;
  ClientDoor door_;
  PeerPort peers_;
  EmptyStart start_;
  PlainPasswords passwords_{[this](engine::Event event) { deliver(std::move(event)); }};
  NullLogSink log_;
  DataDirectory* directory_ = nullptr;
  std::unique_ptr<engine::Engine> engine_;
  FoundingOracle::Progress progress_;
  bool up_ = false;
  std::uint64_t process_ = 0;
  std::optional<Instant> wake_at_;
  std::string disowned_;  // why it last ended by itself with this directory
};

}  // namespace conclave::sim
