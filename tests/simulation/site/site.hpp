#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "conclave/codec/batch_codec.hpp"
#include "conclave/codec/event_codec.hpp"
#include "conclave/engine/initial_members.hpp"
#include "core/swarm.hpp"
#include "engine/sim_client.hpp"
#include "site/founding_oracle.hpp"
#include "site/sim_backup.hpp"
#include "site/site_report.hpp"

namespace conclave::sim {

class ListedMachine;

inline constexpr const char* site_token = "site";

/// What the machines of one cluster share.
struct Site : ClientWorld {
  const Swarm& swarm;
  SiteReport& report;
  FoundingOracle oracle{};
  codec::BatchCodec batches{};
  codec::EventEncoder events{};
  std::vector<engine::InitialMember> members{};
  std::vector<std::unique_ptr<ListedMachine>> machines;  ///< in the order of `members`, at the endpoints from 1 on
  std::deque<DataDirectory> directories{};               ///< also the lost ones, to which scheduled actions still point
  std::shared_ptr<const SavedState> restore_from{};      ///< in every machine's configuration; a process reads it at its start
  /// A machine begins a step that is not atomic: a good moment for a fault.
  std::function<void(ListedMachine&)> on_step = [](ListedMachine&) {};
  std::optional<SimBackup> backup{};  ///< --backup-to of every machine
  Duration recover_after{};
  std::vector<ListedMachine*> visitors{};  ///< machines that are in no list
  std::vector<std::string> endpoints{};    ///< of --join and of the doctor; empty: those of all machines
  /// Called after each pass of an engine. It replaces the rules that assume one cluster whose disks never go back in time.
  std::function<void(const ListedMachine&)> own_oracle{};
  std::function<void(const std::string&)> on_note = [](const std::string&) {};

  /// Null: no machine has that address now.
  [[nodiscard]] ListedMachine* machine_at(const std::string& peer_address) const;
  [[nodiscard]] ListedMachine& machine_named(const std::string& name) const;
};

}  // namespace conclave::sim
