#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/time.hpp"
#include "conclave/locksmith_core/clearance.hpp"
#include "conclave/locksmith_core/failure_history.hpp"
#include "conclave/locksmith_core/journal.hpp"
#include "conclave/locksmith_core/run.hpp"

/// The data of a Life, grouped by how long it lasts. Stage (journal.hpp) describes the stages.
namespace conclave::locksmith {

namespace stages {

/// A stage that retries without limit, and needs an operator after a while.
struct Retrying {
  std::optional<Instant> stalled_since{};  ///< the first failure
};
/// One that a request for another reboot can end.
struct Rebootable : Retrying {
  bool is_readmitting = false;  ///< it waits for the Look before that reboot
  std::string readmission_obstacle{};
};
/// One that lasts until health has held.
struct HealthHold : Rebootable {
  std::optional<Instant> healthy_since{};
  FailureHistory failures{};  ///< under traffic, since the first pass
};
/// A stage that ends with an entry in the group's history.
struct Explained {
  std::string why{};
};

struct Idle {};
struct Waiting {};
struct Queueing {};
struct Admitting {};
struct Draining {
  std::optional<Obstacle> stops_for{};
};
struct Warning {};
struct Confirming {};
struct Rebooting {
  bool is_holding = false;  ///< it makes no request, but an earlier one may still take effect
};
struct Checking : HealthHold {};
struct Restoring : Rebootable {};
struct Releasing : Explained, Retrying {};
struct Undoing : Explained, Rebootable {};
struct Returning : Explained, Retrying {};
struct Verifying : HealthHold {};
struct Acting {};

/// In the order of Stage.
using Any = std::variant<Idle, Waiting, Queueing, Admitting, Draining, Warning, Confirming, Rebooting, Checking, Restoring,
                         Releasing, Undoing, Returning, Verifying, Acting>;
static_assert(std::variant_size_v<Any> == static_cast<std::size_t>(Stage::acting) + 1);

/// Null if the stage has no such part. `Part` is const for a const stage.
template <class Part, class AnyStage>
[[nodiscard]] Part* part_of(AnyStage& any) {
  const auto convert = []<class One>(One& one) -> Part* {
    if constexpr (std::is_base_of_v<Part, One>) return &one;
    return nullptr;
  };
  return std::visit(convert, any);
}

}  // namespace stages

/// One attempt to reboot, from the drain until the machine is idle again.
struct RebootAttempt {
  bool drained = false;            ///< pre-reboot hooks have run, or begun
  bool failed = false;             ///< it is being undone after a failure, and was not just called off
  int refusals = 0;                ///< of the reboot
  int asked = 0;                   ///< how often a reboot was requested and not refused
  bool saw_shutdown = false;       ///< at the last Look
  bool restarted = false;          ///< the daemon has restarted since the last request, under the same boot id
  std::optional<Action> action{};  ///< that the last drain was for; nothing: a reboot
  bool follows_action = false;     ///< the reboot is due to the action that has just run
};

/// What earlier attempts mean for the next one.
struct RebootBackoff {
  int failed_attempts = 0;  ///< in a row, for this need
  std::optional<Instant> not_before{};
  Obstacle failure{};        ///< of the last attempt that failed
  Obstacle queue_failure{};  ///< if `not_before` is due to the queue or a service, and not to `failure`
};

struct SlotTenure {
  Revision token{};          ///< zero: the machine has none
  Revision used{};           ///< the last token that was seen to be from an earlier boot
  bool is_requeued = false;  ///< it was evicted, and queues for another reboot without leaving its stage
  // As of the last Look; see happened::Looked.
  bool has_moved = false;
  std::vector<std::string> members{};
  bool is_borrowed = false;
};

}  // namespace conclave::locksmith
