#include "conclave/locksmith_core/need.hpp"

#include <utility>

namespace conclave::locksmith {
namespace {

/// The journal's format has no field for the count, and a daemon refuses a journal with a field that it does not know.
constexpr const char* second_time = " again";

}  // namespace

bool Needs::read_wish(const GroupView& view, const std::string& machine) {
  Need found;
  for (const WishView& one : view.wishes)
    if (one.machine == machine && one.revision != fulfilled)
      found = {true, one.wish.reason, one.wish.priority, one.revision, one.wish.at};
  return std::exchange(wish, found) != found;
}

Need Needs::whole() const {
  if (!local || (!local->needed && wish.needed)) return wish;
  Need both = *local;
  both.wish = wish.wish;
  return both;
}

int LastReboot::count_for(const Need& need) const {
  if (!need.needed || journal_reason_.empty()) return 0;
  if (journal_reason_ == need.reason) return 1;
  return journal_reason_ == need.reason + second_time ? 2 : 0;
}

bool LastReboot::was_in_vain(const Need& need) const { return need.wish.is_zero() && count_for(need) >= (need.renewed ? 2 : 1); }

LastReboot LastReboot::followed_by(const Need& need) const {
  return LastReboot(need.reason + (need.renewed && count_for(need) != 0 ? second_time : ""));
}

}  // namespace conclave::locksmith
