#include "undo_plan.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "conclave/command_line/quantity.hpp"
#include "past_events.hpp"
#include "recipe_keys.hpp"

namespace conclave::ctl {
namespace {

/// For each key: its version before the first of the revisions, guarded by the version that the last of them left.
using UndoTargets = std::map<std::string, rollback::Change>;

Result<UndoTargets> read_undo_targets(Session& session, const RevisionRange& range, const std::string& prefix, UndoPlan& plan) {
  const auto spared = spared_prefixes(session, Keys::prefix(prefix));
  if (!spared) return fail(spared.error());
  UndoTargets targets;
  bool lacks_previous = false;
  const auto read = read_past(session, prefix, range.first, range.last, [&](const WatchEvents& found) {
    for (const Event& event : found.events) {
      const auto under = std::ranges::find_if(*spared, [&](const std::string& one) { return event.kv.key.starts_with(one); });
      if (under != spared->end()) {
        plan.spared.insert(*under);
        continue;
      }
      const auto [entry, is_first] = targets.try_emplace(event.kv.key);
      rollback::Change& change = entry->second;
      if (is_first && event.previous) {
        change.value = event.previous->value;
        change.lease = event.previous->lease;
      }
      lacks_previous = lacks_previous || (is_first && !event.previous && !event.is_create());
      change.expected = event.kind == EventKind::put ? event.kv.mod_revision : Revision();
      plan.deletes_only = plan.deletes_only && event.kind == EventKind::erase && event.cause == EventCause::request;
    }
    return true;
  });
  if (!read) return fail(read.error());
  const std::string advice = "; conclave-restore --prefix restores keys from a backup";
  if (read->oldest)
    return fail(Errc::compacted, "cannot undo: the history begins at revision " + to_string(*read->oldest) + advice);
  if (lacks_previous)
    return fail(Errc::compacted,
                "cannot undo: the history no longer has the values before revision " + to_string(range.first) + advice);
  return targets;
}

/// Moves the targets that still differ into the plan.
Result<void> compare_with_present(Session& session, UndoTargets& targets, UndoPlan& plan) {
  std::vector<std::string_view> keys;
  keys.reserve(targets.size());
  for (const auto& [key, change] : targets) keys.emplace_back(key);
  auto target = targets.begin();
  return rollback::read_keys(session.client(), keys, session.call(), [&](std::size_t, const KeyValue* now) {
    auto& [key, change] = *target++;
    const bool is_undone = now == nullptr ? !change.value : change.value == now->value && change.lease == now->lease;
    if (is_undone) {
      ++plan.undone;
    } else if (change.expected == (now == nullptr ? Revision() : now->mod_revision)) {
      change.key = key;
      plan.changes.push_back(std::move(change));
    } else {
      plan.conflicts.push_back("'" + key + "' was " +
                               (now == nullptr ? "deleted later" : "changed at revision " + to_string(now->mod_revision)));
    }
  });
}

Result<void> set_aside_ended_leases(Session& session, UndoPlan& plan) {
  std::map<LeaseId, bool> alive;
  std::vector<rollback::Change> possible;
  for (rollback::Change& change : plan.changes) {
    const auto [known, is_new] = alive.try_emplace(change.lease, true);
    if (is_new && !change.lease.is_zero()) {
      const auto info = session.client().lease_time_to_live(change.lease, false, session.call());
      if (!info && info.error().code != Errc::lease_not_found) return fail(info.error());
      known->second = info.has_value();
    }
    if (known->second) {
      possible.push_back(std::move(change));
      continue;
    }
    // A member reports an ended lease and one that the user may not see with the same error.
    const char* const or_foreign = session.flags().user.empty() ? "" : ", or belongs to another user";
    (change.expected.is_zero() ? plan.expired : plan.conflicts)
        .push_back("'" + change.key + "' was attached to lease " + to_string(change.lease) + ", which has expired or was revoked" +
                   or_foreign);
  }
  plan.changes = std::move(possible);
  return {};
}

}  // namespace

Result<RevisionRange> parse_revision_range(const std::string& text) {
  const std::size_t dots = text.find("..");
  const auto first = command_line::parse_number(text.substr(0, dots));
  const auto last = dots == std::string::npos ? first : command_line::parse_number(text.substr(dots + 2));
  if (!first || !last) return fail(Errc::invalid_argument, "'" + text + "' is neither a revision nor a range such as 812..911");
  if (*first == 0) return fail(Errc::invalid_argument, "there is no revision 0; revisions start at 1");
  if (*first > *last) return fail(Errc::invalid_argument, "the range " + text + " ends before it begins");
  return RevisionRange{Revision(*first), Revision(*last)};
}

std::string text_of(const RevisionRange& range) {
  return range.first == range.last ? "revision " + to_string(range.first)
                                   : "revisions " + to_string(range.first) + ".." + to_string(range.last);
}

Result<UndoPlan> plan_undo(Session& session, const RevisionRange& range, const std::string& prefix) {
  UndoPlan plan;
  auto targets = read_undo_targets(session, range, prefix, plan);
  if (!targets) return fail(targets.error());
  if (auto compared = compare_with_present(session, *targets, plan); !compared) return fail(compared.error());
  if (auto sorted = set_aside_ended_leases(session, plan); !sorted) return fail(sorted.error());
  return plan;
}

}  // namespace conclave::ctl
