#pragma once

#include <memory>
#include <optional>
#include <string>

#include "conclave/restore/new_cluster.hpp"
#include "engine/client_door.hpp"
#include "engine/plain_passwords.hpp"
#include "site/peer_port.hpp"
#include "site/sim_driver.hpp"

namespace conclave::sim {

using lifecycle::StartMode;

struct StartOptions {
  StartMode mode = StartMode::members;
  std::vector<ListedMember> list{};  ///< --initial-cluster, or what discovery finds; nobody updates it
  bool force_new_cluster = false;
  std::vector<ListedMember> own_members{};  ///< --members, if it is not the site's
  bool omits_backup = false;
};

/// The disk that holds a data directory and the member's options. A new one has --members.
struct Volume {
  DataDirectory* data = nullptr;
  const DataDirectory* set_aside = nullptr;
  std::optional<StateCopy> summary{};  ///< of `set_aside`
  Incarnation incarnation{};           ///< of `data`, or reserved for it; zero: neither
  StartOptions options{};
  std::string peers_note{};
  bool is_force_used = false;
};

/// A machine that runs conclaved, with the real life cycle, handshake and engine.
class ListedMachine final : public DoorOwner {
 public:
  /// For the oracle: whose message this is.
  struct Sender {
    MemberId member;
    ClusterLife* life;
    bool has_log;
  };

  ListedMachine(Site& site, Endpoint endpoint, ListedMember listed);

  Duration clock_error{};  ///< of its wall clock
  bool reaches_backup = true;
  bool is_dead = false;  ///< nobody can boot it

  [[nodiscard]] Endpoint endpoint() const { return endpoint_; }
  [[nodiscard]] const engine::InitialMember& listed() const { return listed_; }
  /// Its --members: the site's with its own address, or only itself if the site does not have its name. Empty in other modes.
  [[nodiscard]] std::vector<ListedMember> members() const;
  [[nodiscard]] bool has_backup() const { return site_.backup && !volume_.options.omits_backup; }
  [[nodiscard]] std::int64_t wall_clock() const;
  [[nodiscard]] const Volume& volume() const { return volume_; }
  [[nodiscard]] Volume& volume() { return volume_; }
  /// When it got its present directory.
  [[nodiscard]] Instant changed() const { return changed_; }
  [[nodiscard]] bool is_up() const { return up_; }
  /// Null: it is empty.
  [[nodiscard]] DataDirectory* directory() const { return volume_.data; }
  /// Of its directory, or reserved for the one to come; zero: neither.
  [[nodiscard]] Incarnation incarnation() const { return volume_.incarnation; }
  [[nodiscard]] PeerPort& peers() { return peers_; }
  [[nodiscard]] SimDriver& driver() { return driver_; }
  [[nodiscard]] Sender as_sender() const;
  /// It has been seen to hold every key of its history.
  [[nodiscard]] bool has_all_keys() const;
  [[nodiscard]] std::string describe() const;

  void boot();
  void crash();
  void restart_with(StartOptions options);
  /// As from a client that does not wait for the response.
  void request(engine::ClientBody body);
  /// The process ends, and the disk is replaced by an empty one.
  void lose_disk();
  /// The process ends, and the disks are swapped.
  Volume mount(Volume volume);
  /// The process ends, and the machine gets a copy of this directory.
  void clone(const DataDirectory& original);
  /// While the process does not run.
  void move_to(std::string peer_address) { listed_.peer_address = std::move(peer_address); }
  void set_disk_full(bool is_full);
  /// A running member's scrub finds it.
  void damage_data();

  Incarnation reserve_incarnation();
  DataDirectory& create(ClusterId cluster, ClusterLife& life, const raft::Membership& bootstrap);
  /// Begins a history with `saved`, from which `cluster` was planned.
  DataDirectory& restore(const restore::NewCluster& cluster, const SavedState& saved);
  void give_up(bool keeps_files, std::optional<StateCopy> summary);
  void run_engine(Index let_in_at, Index known_commit);
  void close_engine();

  void receive(const Sender& from, const std::string& frame);
  /// Runs `action` later, unless the process ends before.
  void after(Duration delay, std::string_view label, std::function<void()> action);
  /// The same, unless the engine ends before.
  void while_serving(Duration delay, std::string_view label, std::function<void()> action);
  /// `action`, which does nothing once this process has ended.
  [[nodiscard]] std::function<void()> in_process(std::function<void()> action);
  void note(const std::string& what) const;

  // DoorOwner
  [[nodiscard]] const engine::Engine* engine() const override { return engine_.get(); }
  [[nodiscard]] const engine::Config& config() const override { return config_; }
  [[nodiscard]] bool is_paused() const override { return false; }
  void deliver(engine::Event event) override;

 private:
  void upload_later();
  void wake(Instant when);
  void run();

  Site& site_;
  Endpoint endpoint_;
  ListedMember listed_;
  Prng prng_;
  engine::Config config_;
  ClientDoor door_;
  PeerPort peers_;
  SimDriver driver_;
  PlainPasswords passwords_{[this](engine::Event event) { deliver(std::move(event)); }};
  NullLogSink log_;
  Volume volume_;
  Instant changed_{};
  bool is_full_ = false;
  std::unique_ptr<engine::Engine> engine_;
  FoundingOracle::Progress progress_;
  bool up_ = false;
  std::uint64_t process_ = 0;
  std::uint64_t engines_ = 0;
  std::optional<Instant> wake_at_;
};

}  // namespace conclave::sim
