#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "conclave/base/member_downtime.hpp"

/// A release of the Helm chart: what its values ask for, and what runs.
namespace conclave::rollout {

struct PodSet {
  std::string name;
  std::size_t count = 0;
  std::string checksum{};            ///< of the pod template
  std::vector<std::string> zones{};  ///< empty: any

  /// A pod's name is its member's name.
  [[nodiscard]] std::vector<std::string> pod_names() const {
    std::vector<std::string> names;
    for (std::size_t i = 0; i < count; ++i) names.push_back(name + "-" + std::to_string(i));
    return names;
  }
};

struct Pod {
  std::string name;
  bool outdated = false;     ///< it was made from an earlier template
  bool started = true;       ///< its process runs
  bool ready = true;         ///< lags behind its member by some seconds
  bool settled = true;       ///< it has been ready for minReadySeconds, so DNS has its address
  bool terminating = false;  ///< or it does not exist
  bool node_lost = false;
};

struct Observation {
  std::vector<PodSet> sets{};
  std::vector<Pod> pods{};              ///< one for each name in `sets`
  std::vector<MemberHealth> members{};  ///< probed after the pods were read; empty if no quorum responded
  std::string members_error{};          ///< why it is empty
  std::string leader{};
  bool access_control = false;

  [[nodiscard]] bool any_ready() const { return std::ranges::any_of(pods, &Pod::ready); }
};

struct Values {
  std::vector<PodSet> sets{};  ///< members, spares and replicas, in this order, also empty ones
  bool spread_required = true;
  bool access_control = false;
  bool allow_downtime = false;
};

}  // namespace conclave::rollout
