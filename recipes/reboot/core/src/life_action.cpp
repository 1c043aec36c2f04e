#include "conclave/base/assert.hpp"
#include "conclave/locksmith_core/life.hpp"

/// An action in the middle of an attempt. A reboot is proved by a new boot id, and an action by Journal::acted.
namespace conclave::locksmith {

bool Life::is_set_on_reboot() const {
  return attempt_.follows_action || (stage() >= Stage::draining && stage() <= Stage::rebooting && !attempt_.action);
}

std::optional<Action> Life::current_action() const {
  const bool is_under_way = stage() == Stage::acting || (is_recovering() && !need_.action);
  return is_under_way ? attempt_.action : need_.action;
}

void Life::act(const Action& action, Effects& out) {
  CONCLAVE_ASSERT(attempt_.drained && attempt_.action == action && !slot_.token.is_zero());
  journal_.acted = slot_.used = slot_.token;
  enter_for_good(stages::Acting{}, out, title_of(action));
  out.emplace_back(todo::Notify{"action", obstacle_.detail});
  out.emplace_back(todo::Act{action});
}

void Life::on(const happened::Acted& acted, const Now& now, Effects& out) {
  if (stage() != Stage::acting) return;
  backoff_ = {};
  if (!acted.needs_reboot) return check_health(now, out);
  // If the reboot may not follow, the checks begin, and it takes its turn like any other.
  attempt_.follows_action = true;
  enter_for_good(stages::Checking{}, out, "the action needs a reboot");
  part<stages::Rebootable>().is_readmitting = true;
  out.emplace_back(todo::Look{});
}

}  // namespace conclave::locksmith
