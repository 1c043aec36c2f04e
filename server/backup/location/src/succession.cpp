#include "conclave/location/succession.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <vector>

#include "cluster_folders.hpp"
#include "conclave/backup/file_names.hpp"

namespace conclave::location {
namespace {

struct Successor {
  std::uint64_t number = 0;
  TimelineId timeline;
  Index predecessor_end;

  [[nodiscard]] std::string file() const {
    return std::string(successor_prefix) + std::to_string(number) + "-" + to_string(timeline) + "-" + to_string(predecessor_end);
  }
  [[nodiscard]] std::string place_in(const std::string& location) const {
    return location.substr(0, location.find_last_not_of('/') + 1) + "/timeline-" + to_string(timeline);
  }
};

std::optional<Successor> parse_successor(const std::string& name) {
  if (!name.starts_with(successor_prefix)) return std::nullopt;
  std::array<std::uint64_t, 3> numbers{};
  const char* next = name.data() + successor_prefix.size();
  const char* const end = name.data() + name.size();
  for (std::uint64_t& number : numbers) {
    next = std::from_chars(next, end, number).ptr;
    if (next != end) ++next;
  }
  const Successor successor{numbers[0], TimelineId(numbers[1]), Index(numbers[2])};
  return successor.file() == name ? std::optional(successor) : std::nullopt;
}

/// Oldest first.
std::vector<Successor> successors_among(std::span<const FileInfo> files) {
  std::vector<Successor> successors;
  for (const FileInfo& file : files)
    if (const auto successor = parse_successor(file.name)) successors.push_back(*successor);
  std::ranges::sort(successors, {}, &Successor::number);
  return successors;
}

/// One location without its cluster folders: a first timeline, and those that the successor files announce.
struct TimelineChain {
  std::string location;
  std::unique_ptr<Location> root;
  std::vector<Successor> successors;
  std::vector<evidence::BackupTimeline> timelines{};  // the first, and then one for each successor
  WriteTimes times{};

  [[nodiscard]] const StateCopy* find(TimelineId id) const {
    for (const evidence::BackupTimeline& timeline : timelines)
      if (!id.is_zero() && timeline.copy.history.timeline == id) return &timeline.copy;
    return nullptr;
  }
};

Result<TimelineChain> read_chain(const std::string& location, const std::string& endpoint, const std::atomic<bool>* over) {
  auto root = open_location(location, endpoint, over);
  const auto files = root ? (*root)->list_files(successor_prefix) : fail(root.error());
  if (!files) return fail(files.error());
  TimelineChain chain{location, std::move(*root), successors_among(*files)};
  chain.timelines.push_back({{.kind = StateCopy::Kind::backup, .place = location}});
  for (const Successor& successor : chain.successors) {
    const auto text = chain.root->get(successor.file());
    if (!text && text.error().code != Errc::key_not_found) return fail(text.error());
    const auto recorded = text ? decode_copy(text->substr(text->find('\n') + 1)) : std::nullopt;
    StateCopy copy = recorded && recorded->history.timeline == successor.timeline
                         ? *recorded
                         : StateCopy{.history = {{.timeline = successor.timeline}}};
    copy.kind = StateCopy::Kind::backup;
    copy.place = successor.place_in(location);
    chain.timelines.push_back({std::move(copy)});
  }
  return chain;
}

Result<std::vector<TimelineChain>> read_chains(const std::string& location, const std::string& endpoint,
                                               const std::atomic<bool>* over) {
  const auto locations = with_cluster_folders(location, endpoint, over);
  if (!locations) return fail(locations.error());
  std::vector<TimelineChain> chains;
  for (const std::string& one : *locations) {
    auto chain = read_chain(one, endpoint, over);
    if (!chain) return fail(chain.error());
    chains.push_back(std::move(*chain));
  }
  return chains;
}

/// Sets the id of the first timeline from its claim. Of several claims, that of `wanted` counts.
Result<TimelineChain> with_first_id(Result<TimelineChain> chain, TimelineId wanted) {
  const auto files = chain ? chain->root->list_files(backup::claim_prefix) : fail(chain.error());
  if (!files) return fail(files.error());
  TimelineId& first = chain->timelines.front().copy.history.timeline;
  for (const FileInfo& file : *files)
    if (const auto claim = backup::parse_claim_name(file.name); claim && (first.is_zero() || claim->timeline == wanted))
      first = claim->timeline;
  return chain;
}

/// The chain that has the timeline `id`, or else that of `location` itself. A folder that cannot be read does not hinder the
/// latter.
Result<TimelineChain> chain_of(TimelineId id, const std::string& location, const std::string& endpoint,
                               const std::atomic<bool>* over) {
  auto top = with_first_id(read_chain(location, endpoint, over), id);
  if (!top || top->find(id) != nullptr) return top;
  const auto locations = with_cluster_folders(location, endpoint, over);
  if (!locations) return fail(locations.error());
  for (const std::string& folder : std::span(*locations).subspan(1))
    if (auto chain = with_first_id(read_chain(folder, endpoint, over), id); !chain || chain->find(id) != nullptr) return chain;
  return top;
}

Result<Index> end_of_backup(const std::string& location, const std::string& endpoint, const std::atomic<bool>* over) {
  const auto store = open_location(location, endpoint, over);
  if (!store) return fail(store.error());
  return newest_index_in(**store).transform([](const std::optional<Index>& index) { return index.value_or(Index()); });
}

Result<void> mark_as_outdated(const std::string& location, const std::string& endpoint, ClusterId cluster,
                              const std::atomic<bool>* over) {
  const auto store = open_location(location, endpoint, over);
  if (!store) return fail(store.error());
  const std::string name = std::string(restored_prefix) + to_string(cluster);
  const auto marks = (*store)->list_files(name);
  if (!marks) return fail(marks.error());
  return marks->empty() ? (*store)->put(name, "A restored cluster could not continue this backup.\n") : Result<void>();
}

std::string side_by_side(const std::string& first, const std::string& second, const std::string& to_keep_first) {
  return "two clusters have written backups side by side, to " + first + " and to " + second +
         "; to keep the second, stop the earlier cluster and move its log- and copy- files away; to keep the first, stop the " +
         "later cluster and " + to_keep_first;
}

/// Marks the successors whose predecessor kept writing. Returns the first such conflict, if any.
Result<std::string> find_overlaps(TimelineChain& chain, const std::string& endpoint, const std::atomic<bool>* over) {
  std::string conflict;
  for (std::size_t i = 0; i < chain.successors.size(); ++i) {
    const Successor& successor = chain.successors[i];
    const std::string& earlier = chain.timelines[i].copy.place;
    const auto end = end_of_backup(earlier, endpoint, over);
    if (!end) return fail(end.error());
    evidence::BackupTimeline& later = chain.timelines[i + 1];
    later.overlaps = *end > successor.predecessor_end || (i > 0 && successor.number == chain.successors[i - 1].number);
    if (later.overlaps && conflict.empty())
      conflict = side_by_side(earlier, later.copy.place,
                              "delete the file " + successor.file() + " and those with higher numbers in " + chain.location);
  }
  return conflict;
}

/// Sorts by the last write, and marks the folders that began while an earlier cluster still wrote. Returns that conflict for the
/// last chain, if it has one.
Result<std::string> order_by_time(std::vector<TimelineChain>& chains, const std::string& endpoint, const std::atomic<bool>* over) {
  for (TimelineChain& chain : chains) {
    for (const evidence::BackupTimeline& timeline : chain.timelines) {
      const auto store = open_location(timeline.copy.place, endpoint, over);
      if (auto added = store ? add_write_times(**store, chain.times) : fail(store.error()); !added) return fail(added.error());
    }
  }
  std::ranges::sort(chains, {}, [](const TimelineChain& chain) { return chain.times.last; });
  std::string conflict;
  for (TimelineChain& chain : chains) {
    // Snapshots expire, so the nesting is better evidence than their times.
    const auto earlier = std::ranges::find_if(chains, [&](const TimelineChain& other) {
      return !other.location.starts_with(chain.location) && other.times.last > chain.times.first &&
             (chain.location.starts_with(other.location) || other.times.first < chain.times.first);
    });
    chain.timelines.front().overlaps = earlier != chains.end();
    if (earlier != chains.end() && &chain == &chains.back())
      conflict = side_by_side(earlier->timelines.back().copy.place, chain.location, "move its directory out of the backup");
  }
  return conflict;
}

}  // namespace

Result<std::optional<Index>> newest_index_in(Location& store) {
  const auto names = store.list();
  if (!names) return fail(names.error());
  const backup::BackupFiles files(*names);
  if (!files.has_data()) return std::nullopt;
  Index newest;
  for (const backup::SegmentName& segment : files.segments) newest = std::max({newest, segment.first, segment.last});
  for (const backup::SnapshotPartName& part : files.parts)
    if (part.end) newest = std::max(newest, part.index);
  return newest;
}

Result<Timelines> timelines_at(const std::string& location, const std::string& endpoint, const std::atomic<bool>* over) {
  auto chains = read_chains(location, endpoint, over);
  if (!chains) return fail(chains.error());
  const auto of_folders = chains->size() == 1 ? Result<std::string>() : order_by_time(*chains, endpoint, over);
  const auto of_files = of_folders ? find_overlaps(chains->back(), endpoint, over) : of_folders;
  if (!of_files) return fail(of_files.error());
  Timelines found{location, {}, of_files->empty() ? *of_folders : *of_files, !of_files->empty()};
  for (const TimelineChain& chain : *chains) {
    const bool is_ended_drill = chain.timelines.front().overlaps && &chain != &chains->back();
    if (!is_ended_drill) found.all.insert(found.all.end(), chain.timelines.begin(), chain.timelines.end());
  }
  return found;
}

std::string location_of_place(const std::string& place) {
  const std::size_t slash = place.rfind('/', place.find_last_not_of('/'));
  if (slash == std::string::npos) return place.starts_with("timeline-") ? "." : place;
  const bool is_bucket_name = place.substr(0, slash).ends_with(":/");
  return place.substr(slash).starts_with("/timeline-") && !is_bucket_name ? place.substr(0, std::max<std::size_t>(slash, 1))
                                                                          : place;
}

Result<std::vector<StateCopy>> announced_successors(const std::string& location, const std::string& endpoint,
                                                    const std::atomic<bool>* over) {
  const auto chains = read_chains(location, endpoint, over);
  if (!chains) return fail(chains.error());
  std::vector<StateCopy> successors;
  for (const TimelineChain& chain : *chains)
    for (const evidence::BackupTimeline& timeline : chain.timelines)
      if (!timeline.copy.history.cluster.is_zero()) successors.push_back(timeline.copy);
  return successors;
}

Result<std::string> place_of(TimelineId timeline, const std::string& location, const std::string& endpoint,
                             const std::atomic<bool>* over) {
  const auto chain = chain_of(timeline, location, endpoint, over);
  if (!chain) return fail(chain.error());
  if (const StateCopy* const copy = chain->find(timeline)) return copy->place;
  return fail(Errc::key_not_found, location + " holds no backup of timeline " + to_string(timeline));
}

SuccessorFiles successor_files_of(TimelineId timeline, std::span<const FileInfo> files) {
  const std::vector<Successor> successors = successors_among(files);
  const auto own = std::ranges::find(successors, timeline, &Successor::timeline);
  SuccessorFiles found;
  if (own != successors.end()) found.own = own->file();
  for (const Successor& other : successors)
    if (own == successors.end() || (&other != &*own && other.number >= own->number)) found.rivals.push_back(other.file());
  return found;
}

Result<std::string> newest_location(const std::string& location, const std::string& endpoint) {
  const auto timelines = timelines_at(location, endpoint);
  if (!timelines) return fail(timelines.error());
  if (!timelines->conflict.empty()) return fail(Errc::wrong_cluster, timelines->conflict);
  return timelines->newest_place();
}

Result<void> revoke_succession(const std::string& location, const std::string& endpoint, const HistoryId& self) {
  auto chain = chain_of(self.timeline, location, endpoint, nullptr);
  if (!chain) return fail(chain.error());
  if (!chain->successors.empty() && chain->successors.back().timeline == self.timeline) {
    if (auto removed = chain->root->remove(chain->successors.back().file()); !removed) return removed;
    chain->timelines.pop_back();
  }
  const auto newest = open_location(chain->timelines.back().copy.place, endpoint);
  if (!newest) return fail(newest.error());
  const std::string mark = std::string(restored_prefix) + to_string(self.cluster);
  const auto marks = (*newest)->list_files(mark);
  if (!marks) return fail(marks.error());
  return std::ranges::count(*marks, mark, &FileInfo::name) == 0 ? Result<void>() : (*newest)->remove(mark);
}

Result<void> confirm_succession(const std::string& location, const std::string& endpoint, TimelineId successor) {
  const auto chain = chain_of(successor, location, endpoint, nullptr);
  if (!chain) return fail(chain.error());
  for (const Successor& old : chain->successors) {
    // The parent's leader may still be uploading, so its end is not known.
    const Successor confirmed{old.number, successor, Index(UINT64_MAX)};
    if (old.timeline != successor || old.predecessor_end == confirmed.predecessor_end) continue;
    const auto text = chain->root->get(old.file());
    if (!text && text.error().code == Errc::key_not_found) continue;  // another member has just confirmed it
    if (auto put = text ? chain->root->put(confirmed.file(), *text) : fail(text.error()); !put) return put;
    if (auto removed = chain->root->remove(old.file()); !removed) return removed;
  }
  return {};
}

Result<void> reclaim(const std::string& location, const std::string& endpoint, const HistoryId& self) {
  const auto chain = chain_of(self.timeline, location, endpoint, nullptr);
  const auto listed = chain ? chain->root->list_files(successor_prefix) : fail(chain.error());
  if (!listed) return fail(listed.error());
  const SuccessorFiles files = successor_files_of(self.timeline, *listed);
  if (files.rivals.empty()) {
    for (const Successor& successor : successors_among(*listed))
      if (auto confirmed = confirm_succession(location, endpoint, successor.timeline); !confirmed) return confirmed;
    return {};
  }
  const auto own =
      open_location(files.own.empty() ? chain->location : Successor{0, self.timeline, {}}.place_in(chain->location), endpoint);
  const auto claims = own ? (*own)->list_files(backup::claim_name(self)) : fail(own.error());
  if (!claims) return fail(claims.error());
  if (claims->empty()) return fail(Errc::wrong_cluster, location + " holds no backup of this cluster");
  const auto marks = (*own)->list_files(restored_prefix);
  if (!marks) return fail(marks.error());
  // The successor files go last, so that the doctor advises this again after an interruption.
  for (const FileInfo& mark : *marks)
    if (auto removed = (*own)->remove(mark.name); !removed) return removed;
  for (auto rival = files.rivals.rbegin(); rival != files.rivals.rend(); ++rival)
    if (auto removed = chain->root->remove(*rival); !removed) return removed;
  return {};
}

Result<std::string> continue_at(const std::string& location, const std::string& endpoint, const History& history,
                                const std::atomic<bool>* over) {
  auto chain = chain_of(history.timeline, location, endpoint, over);
  if (!chain) return fail(chain.error());
  if (const StateCopy* const own = chain->find(history.timeline)) return own->place;
  // Beside its parent, the successor is also found by the members whose --backup-to names the parent's folder.
  chain = chain_of(history.fork().parent.timeline, location, endpoint, over);
  if (!chain) return fail(chain.error());
  const StateCopy& newest = chain->timelines.back().copy;
  if (newest.history.timeline.is_zero()) return location;
  if (!evidence::may_continue(chain->timelines, history)) {
    const auto all = timelines_at(location, endpoint, over);
    if (!all) return fail(all.error());
    return mark_as_outdated(all->newest_place(), endpoint, history.cluster, over).transform([&] { return location; });
  }
  const auto end = end_of_backup(newest.place, endpoint, over);
  if (!end) return fail(end.error());
  const Successor own{chain->successors.empty() ? 1 : chain->successors.back().number + 1, history.timeline, *end};
  const std::string place = own.place_in(chain->location);
  if (auto put = chain->root->put(own.file(), "The backup continues in " + place + "\n" + encode_copy({.history = history})); !put)
    return fail(put.error());
  return place;
}

}  // namespace conclave::location
