#pragma once

#include <set>

#include "conclave/engine/engine.hpp"
#include "engine/program.hpp"
#include "engine/sim_client.hpp"

namespace conclave::sim {

/// Keeps some leases, replaces those that it loses, and makes small writes.
class LeaseHolder final : public Program {
 public:
  LeaseHolder(EngineWorld& shared, SimClient& client);

  void start() override { work(); }
  void stop() override { stopped_ = true; }
  void prove_life() override { written_ = 0; }
  [[nodiscard]] bool alive() const override { return written_ > 0; }
  void judge(Revision) const override {}
  [[nodiscard]] bool watched_up_to(Revision) const override { return true; }
  void lease_ended(LeaseId lease) const override;

  /// Keeps hundreds of large writes under way for that long.
  void flood_until(Instant end);
  /// Keeps a transaction over all keys under way for that long. Each is a long entry.
  void scan_until(Instant end);
  /// Gets a lease that nobody renews.
  void abandon_lease(milliseconds ttl);
  /// `leader` leads the newest term, and has applied all that is committed.
  void check_trust(const engine::Engine& leader) const;
  [[nodiscard]] bool holds_all() const { return held_.size() == wanted; }

  bool may_lose = true;
  bool writes = true;
  LeaseId abandoned;  ///< zero until it is granted
  milliseconds ttl_min{5000};
  Duration slowest_write{};  ///< of the small ones

 private:
  static constexpr std::size_t wanted = 3;

  void work();
  void grant();
  void write_large(Instant end);

  EngineWorld& shared_;
  SimClient& client_;
  Prng prng_;
  std::set<LeaseId> held_;
  std::uint64_t written_ = 0;
  bool granting_ = false;
  bool stopped_ = false;
};

}  // namespace conclave::sim
