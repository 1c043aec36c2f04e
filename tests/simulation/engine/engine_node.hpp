#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/codec/peer_codec.hpp"
#include "conclave/engine/engine.hpp"
#include "conclave/peering/peers.hpp"
#include "core/clock.hpp"
#include "engine/client_door.hpp"
#include "engine/engine_world.hpp"
#include "engine/plain_passwords.hpp"
#include "engine/sim_storage.hpp"

namespace conclave::sim {

class PeerMesh;

/// A frame as it travels between members, and back.
[[nodiscard]] std::string wire_bytes_of(const protocol::OutFrame& frame);
[[nodiscard]] protocol::Frame frame_of(const std::string& bytes);

/// One member: the real engine over a simulated disk, clock and network, its messages in frames of the real codec.
class EngineNode final : public engine::PeerLinks, public engine::Worker, public DoorOwner {
 public:
  EngineNode(EngineWorld& shared, PeerMesh& mesh, engine::Config config, const raft::Membership& bootstrap, std::int64_t drift_ppm);
  ~EngineNode() override;

  [[nodiscard]] MemberId id() const { return config_.self; }
  [[nodiscard]] bool is_up() const { return engine_ != nullptr; }
  [[nodiscard]] bool is_paused() const override { return paused_; }
  [[nodiscard]] const engine::Engine* engine() const override { return engine_.get(); }
  [[nodiscard]] SimStorage& storage() { return *disks_.back(); }
  [[nodiscard]] ClientDoor& door() { return door_; }
  [[nodiscard]] const engine::Config& config() const override { return config_; }
  /// These three are for a member that is up.
  [[nodiscard]] peering::Peers& peers() { return *peers_; }
  [[nodiscard]] bool accepts(const EngineNode& other) const { return peers_->check_link(other.id(), other.config_.incarnation).has_value(); }
  /// Whether it would find `other` where its membership says. Who is not in there comes by itself.
  [[nodiscard]] bool finds(const EngineNode& other) const;
  /// Where others reach it.
  [[nodiscard]] const std::string& address() const { return address_; }
  /// When `other` was heard last, in this life.
  [[nodiscard]] std::optional<Instant> heard(MemberId other) const;
  /// Ends the faults of its disk, and spares the disks that it gets later.
  void heal_disks();

  std::optional<Duration> work_max;  ///< of a long entry; empty: mostly milliseconds, now and then over an election timeout
  /// A peer has shown that it must stop.
  std::function<void(const peering::Rejection&)> on_rejected = [this](const peering::Rejection&) { leave(); };
  /// How often its process has ended.
  [[nodiscard]] std::uint64_t crashes() const { return life_; }

  void boot();
  void crash();
  /// It ends, and its data directory is never used again: it was removed, or its disk is lost.
  void leave();
  /// A member that has left gets an empty data directory with a new incarnation, and may boot again.
  void reinstall(const raft::Membership& bootstrap, std::string zone);
  [[nodiscard]] bool is_gone() const { return gone_; }
  /// From its next start on.
  void move_to(std::string address) { address_ = std::move(address); }
  /// The cluster had let it in at this index of the log, as it learned when it asked.
  void let_in_at(Index index) { self_.let_in_at = index; }
  /// Gives it a program that runs beside those with the previous rules, as in an upgrade to a future machine version.
  void install(MachineVersion newest_rules) {
    config_.machine_version_min = previous_rules;
    config_.machine_version_max = newest_rules;
  }
  static constexpr MachineVersion previous_rules{mvcc::machine_version_max.value() - 1};
  void pause(Duration span, bool clock_stops);
  void resume();
  /// Reads of the past fail until it is mended, after `span`.
  void damage_history(Duration span);
  /// Asks the engine to end in order; it starts again a little later.
  void shut_down() { deliver(engine::ShutdownAsked{}); }
  /// Now, or after the pause, or never if the process ends before.
  void deliver(engine::Event event) override;

  // engine::Worker
  void run(std::function<void()> work) override;

  // engine::PeerLinks
  void send(MemberId to, engine::PeerMessage message) override;
  void set_members(const raft::Membership& membership) override;

 private:
  void add_disk(const raft::Membership& bootstrap);
  void receive(const EngineNode& from, const std::string& frame);
  void wake(Instant when);
  void run();
  void observe(raft::Stamp before);
  void hear(const engine::Event& event);
  void end(const Error& why);

  EngineWorld& shared_;
  PeerMesh& mesh_;
  engine::Config config_;
  std::vector<std::unique_ptr<SimStorage>> disks_;  // the last is in use; scheduled actions still point to the others
  ClientDoor door_;
  NodeClock clock_;
  Prng prng_;
  NullLogSink log_;
  codec::PeerEncoder encoder_;
  std::uint64_t life_ = 0;

  std::unique_ptr<engine::StateStore> state_watch_;  // hands on to the storage and tells the oracle
  std::unique_ptr<engine::LogStore> log_watch_;
  std::unique_ptr<engine::Engine> engine_;
  Instant history_mended_at_{};
  PlainPasswords passwords_{[this](engine::Event event) { deliver(std::move(event)); }};
  std::string address_;
  peering::Self self_;
  std::optional<peering::Peers> peers_;
  std::map<MemberId, Instant> heard_from_;
  bool disks_healed_ = false;
  bool gone_ = false;
  bool paused_ = false;
  std::uint64_t pauses_ = 0;
  std::vector<engine::Event> inbox_;
  std::optional<Instant> wake_at_;
  raft::Stamp heard_;  // the greatest stamp in what others said since the last run
};

}  // namespace conclave::sim
