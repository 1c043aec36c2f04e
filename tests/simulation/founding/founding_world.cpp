#include "founding/founding_world.hpp"

#include "founding/site_operator.hpp"
#include "site/site_world.hpp"

namespace conclave::sim {
namespace {

class FoundingWorld final : public SiteWorld {
 public:
  FoundingWorld(World& world, const RunOptions& options, SiteReport& report)
      : SiteWorld(world, options, report, milliseconds(300)), operator_(site_) {}

  void run(Duration duration) {
    Nemesis nemesis(world_, network_, *this, swarm_);
    const Instant end = world_.now() + duration;
    operator_.start(end);
    nemesis.start(end);
    world_.run_until(end);
    const bool was_whole = trouble().empty();
    world_.run_until(end + swarm_.fault_lasts_max);
    heal();
    world_.run_until(world_.now() + seconds(4));  // for what is late
    if (!recover() && !was_whole) ++site_.report.self_repairs;
    await_last_writes();
  }

 private:
  /// Returns whether the operator had to help.
  bool recover() {
    bool helped = operator_.settle_on_one_history();
    if (!operator_.can_recover()) {
      operator_.start_over();
      helped = true;
    }
    await([&] { return trouble(); });
    return helped;
  }

  SiteOperator operator_;
};

}  // namespace

void run_founding(World& world, const RunOptions& options, SiteReport& report) {
  FoundingWorld(world, options, report).run(options.duration);
}

void run_founding_world(World& world, const RunOptions& options) {
  SiteReport report;
  run_founding(world, options, report);
}

}  // namespace conclave::sim
