#pragma once

#include <functional>

#include "disasters/obedient_operator.hpp"
#include "orders/order.hpp"
#include "orders/serving_oracle.hpp"

namespace conclave::sim::orders {

struct RunSettings {
  std::uint64_t seed = 1;  ///< of the delays, the election timeouts and the ids
  bool prints_logs = false;
};

[[nodiscard]] std::vector<ListedMember> list_of(const Machines& machines);

/// Machines on a calm network, and the single steps that an operator takes on them. The calls run the world.
class MachineRoom {
 public:
  MachineRoom(const Order& order, const RunSettings& settings);

  [[nodiscard]] Site& site() { return site_; }
  [[nodiscard]] ServingOracle& oracle() { return oracle_; }
  [[nodiscard]] Machines all() const { return machines_of(site_); }
  /// False also while its service manager is about to start it again.
  [[nodiscard]] bool is_stopped(const ListedMachine& machine) const { return !machine.is_up() && !is_among(machine, started_); }
  [[nodiscard]] bool has_cut() const { return !cut_off_.empty(); }

  /// It is on the same side of a cut as `neighbour`, if there is one.
  ListedMachine& add_machine(const ListedMachine* neighbour);
  void start(ListedMachine& machine);
  void stop(ListedMachine& machine);
  /// Stops the machine, and gives it an empty disk.
  void wipe(ListedMachine& machine, StartOptions options);
  void cut_off(ListedMachine& machine);
  void end_cut();
  /// Sets the endpoints of --join and of the doctor.
  void point_at(const Machines& machines);

  /// Wipes `machine`, and makes it a voter beside `member` in the way that fits the start of the order. False: that has failed.
  bool join(ListedMachine& machine, const ListedMachine& member);
  void remove(const ListedMachine& machine, const ListedMachine& member);

  void pass(Duration span) { world_.run_until(world_.now() + span); }
  bool await(Duration longest, const std::function<bool()>& holds);
  /// Waits until nothing has changed for as long as the members need to notice each other.
  void settle();
  /// Writes a new key at each leader, and returns those that have acknowledged it.
  Machines write();

 private:
  [[nodiscard]] bool submit(const ListedMachine& member, Request request);
  [[nodiscard]] StartOptions options_to_join(const ListedMachine& machine, const ListedMachine& member) const;
  [[nodiscard]] std::uint64_t fingerprint() const;
  [[nodiscard]] bool is_quiet() const;
  void apply_cut();

  Start start_;
  World world_;
  Swarm swarm_;
  Network network_;
  SiteReport report_;
  Site site_;
  ServingOracle oracle_;
  Machines started_;
  Machines cut_off_;
  std::uint64_t keys_ = 0;
  Revision acknowledged_;
};

}  // namespace conclave::sim::orders
