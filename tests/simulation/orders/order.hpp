#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace conclave::sim::orders {

/// How the three members came together. Each keeps its options when it loses its disk.
enum class Start : std::uint8_t {
  members,          ///< all have --members
  initial_cluster,  ///< all have the same --initial-cluster
  kubeadm,          ///< n1 lists only itself, and the others have --initial-cluster-state existing
  lone,             ///< n1 has no list, and the others have --join
  short_members,    ///< n1 has --members n1, and the others have --join
};
inline constexpr std::array<std::string_view, 5> start_names{"members", "initial-cluster", "kubeadm", "lone", "short-members"};

/// "Production" is the machines on which the operator means the cluster to run.
enum class Event : std::uint8_t {
  stop,         ///< all of production but its first machine
  wipe,         ///< the first machine starts with an empty disk
  roll_back,    ///< the running machines start with the disks that they had before the previous event
  grow,         ///< two new machines join, and all old ones but one retire with their disks
  restore,      ///< production stops, and is restored on its first machine and two new ones
  recover,      ///< on a member without a leader, if the doctor advises it
  drill,        ///< a restore on two other machines, retired ones if there are any, with production's backup location
  reuse,        ///< an unrelated cluster is founded on retired machines, and a recovery is practised there
  come_back,    ///< the cut ends, and all stopped machines start
  stop_first,   ///< this and the following ones are the variants
  wipe_all,     ///< the running machines start with empty disks
  restore_one,  ///< the first machine is restored as a cluster of one, by mistake
  cut,          ///< the first machine and the operator reach neither the others nor the backup
};
inline constexpr std::array<std::string_view, 13> event_names{"stop",     "wipe",        "roll-back", "grow",   "restore",
                                                              "recover",  "drill",       "reuse",     "return", "stop-first",
                                                              "wipe-all", "restore-one", "cut"};
[[nodiscard]] constexpr bool is_variant(Event event) { return event >= Event::stop_first; }
[[nodiscard]] inline std::string name_of(Event event) { return std::string(event_names.at(static_cast<std::size_t>(event))); }

struct Order {
  Start start = Start::members;
  bool has_backup = false;
  std::vector<Event> events{};
};

/// For example "kubeadm+backup:stop,wipe,return".
[[nodiscard]] std::string name_of(const Order& order);
[[nodiscard]] std::optional<Order> parse_order(std::string_view name);

}  // namespace conclave::sim::orders
