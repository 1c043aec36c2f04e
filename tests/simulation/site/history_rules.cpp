#include "site/history_rules.hpp"
#include <algorithm>
#include <set>
#include "conclave/doctor/wording.hpp"
#include "site/listed_machine.hpp"

namespace conclave::sim {
namespace {

/// A survey takes seconds, and cannot know of a disk that was mounted meanwhile.
constexpr Duration survey_span = seconds(6);

/// Without the tail of a deposed leader, whose keys a client may have written again with success.
SavedState committed_state(const Site& site, const DataDirectory& directory) {
  const RaftOracle& raft = directory.life->raft;
  Index last = raft.committed_max();
  for (const raft::EntryPtr& entry : directory.storage->log_disk().image().entries)
    if (raft.is_overwritten(entry->id)) last = std::min(last, entry->id.index.prev());
  return save_state(directory, *directory.storage->read_all(site.batches, last), directory.newest_membership());
}

/// A key that the history of `other` has acknowledged, that `other` has and that `kept` lacks; empty: there is none.
std::string endangered_key(const SavedState& other, const std::vector<KeptKey>& kept) {
  std::set<std::string_view> keys;
  for (const KeptKey& key : other.keys) keys.insert(key.key);
  for (const KeptKey& key : kept) keys.erase(key.key);
  for (const KeptKey& key : other.life->acknowledged)
    if (keys.contains(key.key)) return key.key;
  return {};
}

bool names_writes_of(const lifecycle::Diagnosis& diagnosis, const std::string& name) {
  return std::ranges::any_of(diagnosis.losses, [&](const doctor::Loss& lost) {
    const auto* writes = std::get_if<doctor::loss::OfCopy>(&lost);
    return writes != nullptr && name_of(writes->other) == name;
  });
}

bool is_named_unseen(const lifecycle::Diagnosis& diagnosis, const std::string& name) {
  return std::ranges::any_of(diagnosis.unseen, [&](const std::string& unseen) { return unseen.starts_with(name); });
}

/// A survey cannot name a member that joined after every copy that it sees. It has still warned of that member's keys if they are
/// all on the silent members that it does name.
bool is_covered_by_unseen(const Site& site, const lifecycle::Findings& findings, const SavedState& copy, const std::string& name,
                          std::vector<KeptKey> kept) {
  const auto has_name = [&](const auto& one) { return one.name == name; };
  if (std::ranges::any_of(findings.survey.answers, has_name) || std::ranges::any_of(findings.survey.recorded, has_name))
    return false;
  for (const auto& other : site.machines) {
    if (other->directory() == nullptr || other->directory()->damaged || !is_named_unseen(findings.diagnosis, other->listed().name))
      continue;
    const SavedState named = committed_state(site, *other->directory());
    kept.insert(kept.end(), named.keys.begin(), named.keys.end());
  }
  return endangered_key(copy, kept).empty();
}

void check_revisions(const Site& site, const ListedMachine& machine, const lifecycle::Diagnosis& diagnosis, Revision first) {
  require(first.value() < std::uint64_t{1} << 53U, [&] { return "a recovery begins at revision " + to_string(first); });
  for (const ClusterLife& life : site.oracle.lives()) {
    const bool is_seen =
        std::ranges::contains(diagnosis.copies, life.cluster, [](const StateCopy& copy) { return copy.history.cluster; });
    if (!is_seen && !(life.follows_true_time && machine.clock_error == Duration(0))) continue;
    for (const KeptKey& key : life.acknowledged)
      require(key.revision < first,
              [&] { return "fencing tokens fall from " + to_string(key.revision) + " to " + to_string(first); });
  }
}

}  // namespace

void check_recovery(const Site& site, const ListedMachine& machine, const lifecycle::Findings& findings, const SavedState& source,
                    bool is_unattended, Revision first) {
  if (site.own_oracle) return;
  const lifecycle::Diagnosis& diagnosis = findings.diagnosis;
  const auto check_copy = [&](const SavedState& copy, const std::string& name, bool is_unseen) {
    const std::string key = endangered_key(copy, source.keys);
    require(key.empty() || (!is_unattended && (is_unseen || names_writes_of(diagnosis, name))), [&] {
      return "a recovery drops the acknowledged key " + key + " of " + name + (is_unattended ? ", unattended" : "") +
             "; it says: " + loss_text(diagnosis);
    });
  };
  for (const auto& other : site.machines) {
    const std::string& name = other->listed().name;
    if (other->directory() == nullptr || other->directory()->damaged || site.world.now() - other->changed() < survey_span) continue;
    const bool is_unseen = is_named_unseen(diagnosis, name);
    require(other->engine() == nullptr || !other->engine()->core().is_leader() || (is_unseen && !is_unattended),
            [&] { return machine.listed().name + " recovers although " + name + " leads"; });
    const SavedState copy = committed_state(site, *other->directory());
    check_copy(copy, name, is_unseen || is_covered_by_unseen(site, findings, copy, name, source.keys));
  }
  const bool names_backup = std::ranges::count(diagnosis.unseen, doctor::the_backup) != 0;
  require(findings.survey.backup_problem.empty() || names_backup,
          [] { return "a recovery ignores a backup that it cannot trust"; });
  if (!findings.survey.stored.empty()) {
    const StateCopy& listed = findings.survey.stored.back();
    const SimBackup::Timeline* last = site.backup->find(listed.history.cluster);
    if (last != nullptr && last->copy.index == listed.index) check_copy(last->saved, name_of(listed), names_backup);
  }
  check_revisions(site, machine, diagnosis, first);
}

void check_yield(const Site& site, const ListedMachine& machine) {
  // A member whose disk was rolled back gets its writes from its leader again.
  const auto leads_it = [&](const auto& other) {
    return other->engine() != nullptr && other->engine()->core().is_leader() &&
           other->directory()->life == machine.directory()->life;
  };
  if (site.own_oracle && std::ranges::any_of(site.machines, leads_it)) return;
  const SavedState own = committed_state(site, *machine.directory());
  const auto has_all = [&](const ClusterLife& life) {
    return life.parent == own.life && endangered_key(own, life.restored).empty();
  };
  require(endangered_key(own, {}).empty() || std::ranges::any_of(site.oracle.lives(), has_all),
          [&] { return machine.listed().name + " sets acknowledged writes aside, and nobody was told"; });
}

void check_eviction(const Site& site, const ListedMachine& machine, const lifecycle::Diagnosis& diagnosis) {
  const auto kept = std::ranges::find(site.oracle.lives(), diagnosis.newest->history.cluster, &ClusterLife::cluster);
  const std::string& name = machine.listed().name;
  require(endangered_key(committed_state(site, *machine.directory()), kept->restored).empty() || names_writes_of(diagnosis, name),
          [&] { return name + " is to give up acknowledged writes, and the doctor does not say so"; });
}

}  // namespace conclave::sim
