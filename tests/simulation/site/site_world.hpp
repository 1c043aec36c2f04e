#pragma once

#include <deque>
#include <functional>
#include <string>
#include "core/nemesis.hpp"
#include "core/runner.hpp"
#include "site/key_writer.hpp"
#include "site/listed_machine.hpp"

namespace conclave::sim {

/// The machines of one cluster and four clients that write, as a target for a Nemesis.
class SiteWorld : public Target {
 public:
  // Target
  [[nodiscard]] std::vector<Endpoint> nodes() const override {
    std::vector<Endpoint> all;
    for (const auto& machine : site_.machines) all.push_back(machine->endpoint());
    return all;
  }
  [[nodiscard]] std::vector<Endpoint> clients() const override {
    return {client_endpoint_first, client_endpoint_first + 1, client_endpoint_first + 2, client_endpoint_first + 3};
  }
  [[nodiscard]] bool is_up(Endpoint node) const override { return at(node).is_up(); }
  [[nodiscard]] std::optional<Endpoint> leader() const override {
    for (const auto& machine : site_.machines)
      if (machine->engine() != nullptr && machine->engine()->core().is_leader()) return machine->endpoint();
    return std::nullopt;
  }
  void crash(Endpoint node) override { at(node).crash(); }
  void restart(Endpoint node) override { at(node).boot(); }
  void slow_disk(Endpoint node, Duration span) override {
    if (const DataDirectory* directory = at(node).directory()) directory->storage->log_disk().slow_until(world_.now() + span);
  }
  void transfer(Endpoint from, Endpoint to) override { at(from).request(engine::MoveLeaderRequest{at(to).config().self}); }
  void close_link(Endpoint one, Endpoint) override { at(one).peers().drop_link(); }
  // The other worlds cover these; draw() gives them no weight.
  void pause(Endpoint, Duration, bool) override {}
  void fail_disk(Endpoint) override {}
  void change_membership(Prng&) override {}
  void checkpoint(Endpoint) override {}
  void fill_disk(Endpoint, Duration, bool) override {}

 protected:
  SiteWorld(World& world, const RunOptions& options, SiteReport& report, Duration write_pause_max);

  [[nodiscard]] ListedMachine& at(Endpoint node) const { return *site_.machines.at(node - 1); }
  /// Why the machines are not one cluster in which all vote and hold all keys; empty: they are.
  [[nodiscard]] std::string trouble() const;
  /// Runs until `trouble` is empty, which it must become.
  void await(const std::function<std::string()>& trouble);
  /// Mends the network and the disks, and starts all machines.
  void heal();
  /// Every client that may use the serving history must get one more write acknowledged.
  void await_writes(bool are_last = false);
  /// The same, and the cluster must be whole.
  void await_last_writes();

  World& world_;
  Prng draws_;
  Swarm swarm_;
  Network network_;
  Site site_;

 private:
  [[nodiscard]] Swarm draw(const RunOptions& options);

  std::deque<KeyWriter> writers_;
};

}  // namespace conclave::sim
