#pragma once

#include <map>
#include <optional>

#include "orders/machine_room.hpp"

namespace conclave::sim::orders {

/// Carries out the events of one order, with a write after each. The calls throw Violation if a rule does not hold.
class OrderRun {
 public:
  /// Founds a cluster of three. The events of `order` are left to apply().
  OrderRun(const Order& order, const RunSettings& settings);

  [[nodiscard]] bool can_apply(Event event) const;
  /// False: the doctor does not advise the recovery, so there is no such order.
  [[nodiscard]] bool apply(Event event);
  /// The operator ends the tests and the cut, starts production, and follows the doctor.
  void finish();

 private:
  using Images = std::map<Endpoint, Volume>;

  void found();
  void write_and_check();
  [[nodiscard]] Images take_images();
  void wipe(const Machines& machines);
  void roll_back(const Images& images);
  void grow();
  void restore();
  void restore_on(const Machines& machines);
  [[nodiscard]] bool recover(ListedMachine& machine);
  [[nodiscard]] Machines take_test_machines();
  void reuse();

  [[nodiscard]] ListedMachine& first() const { return *production_.front(); }
  [[nodiscard]] Machines running() const;
  [[nodiscard]] Machines retired() const;

  Start start_;
  MachineRoom room_;
  ObedientOperator operator_;
  Machines production_;
  Machines tests_;
  Images images_;                       // from before the previous event
  std::optional<SavedState> snapshot_;  // for restores
};

}  // namespace conclave::sim::orders
