#include "marker_check.hpp"

#include "conclave/backup/file_names.hpp"
#include "conclave/location/succession.hpp"

namespace conclave::uploader {
namespace {

/// Listing the backups of all other timelines costs requests, so only every sixth check does.
constexpr std::uint64_t checks_between_others = 5;

std::string paths_in(const std::string& directory, const std::vector<std::string>& names) {
  const std::string prefix = directory.substr(0, directory.find_last_not_of('/') + 1) + "/";
  std::string paths;
  for (const std::string& name : names) paths += (paths.empty() ? "" : ", ") + prefix + name;
  return paths;
}

/// The files that say that the backup beside them lacks writes.
std::vector<std::string> outdated_marks(std::span<const location::FileInfo> listed) {
  std::vector<std::string> marks;
  for (const location::FileInfo& file : listed)
    if (file.name == backup::discontinued_name || file.name.starts_with(location::restored_prefix)) marks.push_back(file.name);
  return marks;
}

std::string rival_problem(const std::string& location, const std::vector<std::string>& rivals) {
  return "another cluster was restored from this backup and writes to " + location +
         " as its successor, so a restore would give that cluster's state or refuse; if it has replaced this cluster, stop this " +
         "one; if it is a test, stop it and delete " + paths_in(location, rivals);
}

}  // namespace

MarkerCheck::MarkerCheck(Backup backup, const std::atomic<bool>& over)
    : backup_(std::move(backup)),
      home_(backup_.place == backup_.location ? backup_.place : location::location_of_place(backup_.place)),
      over_(over) {}

std::vector<std::string_view> MarkerCheck::prefixes() const {
  std::vector<std::string_view> prefixes{backup::discontinued_name, location::restored_prefix};
  if (is_first_timeline()) prefixes.push_back(location::successor_prefix);
  return prefixes;
}

Result<std::string> MarkerCheck::check_rivals(const std::vector<std::string>& announced) {
  has_rival_ = !announced.empty();
  if (has_rival_) return rival_problem(home_, announced);
  if (checks_until_others_ > 0) {
    --checks_until_others_;
    return std::string();
  }
  const auto timelines = location::timelines_at(backup_.location, backup_.endpoint, &over_);
  if (!timelines) return fail(timelines.error());
  has_rival_ = timelines->newest_place() != backup_.place;
  if (!timelines->conflict.empty()) return "a restore would refuse: " + timelines->conflict;
  if (has_rival_)
    return "a restore would give the state of the cluster that writes to " + timelines->newest_place() +
           "; if it has replaced this cluster, stop this one; if it is a test, stop it and move that directory out of the backup";
  checks_until_others_ = checks_between_others;
  return std::string();
}

Result<std::string> MarkerCheck::check_unannounced(location::Location& root, bool has_successors) {
  const auto claims = root.list_files(backup::claim_prefix);
  if (!claims) return fail(claims.error());
  // A location that has vanished is written again, like any lost file. If another history is left, the operator may have chosen it.
  if (claims->empty() && !has_successors && !own_file_.empty())
    return root.put(own_file_, "The backup continues in " + backup_.place + "\n").transform([] { return std::string(); });
  const std::string remedy = own_file_.empty() ? "restart the leader" : "create the file " + paths_in(home_, {own_file_});
  return "no successor file in " + home_ + " names " + backup_.place +
         ", so a restore would give another cluster's state; if this cluster is a test, stop it; otherwise " + remedy;
}

Result<std::string> MarkerCheck::check_as_successor() {
  if (!root_) {
    auto opened = location::open_location(home_, backup_.endpoint, &over_);
    if (!opened) return fail(opened.error());
    root_ = std::move(*opened);
  }
  const auto listed = root_->list_files(location::successor_prefix);
  if (!listed) return fail(listed.error());
  const location::SuccessorFiles files = location::successor_files_of(backup_.timeline, *listed);
  if (files.own.empty()) return check_unannounced(*root_, !files.rivals.empty());
  own_file_ = files.own;
  return check_rivals(files.rivals);
}

Result<std::string> MarkerCheck::run(std::span<const location::FileInfo> listed) {
  has_rival_ = false;
  auto problem =
      is_first_timeline() ? check_rivals(location::successor_files_of(backup_.timeline, listed).rivals) : check_as_successor();
  if (!problem) return problem;
  const std::string marks = paths_in(backup_.place, outdated_marks(listed));
  if (marks.empty()) return problem;
  if (!problem->empty()) return *problem + "; also delete " + marks;
  return "this backup is marked as outdated, so --restore-from would refuse it; unless another cluster has replaced this one, "
         "delete " +
         marks;
}

}  // namespace conclave::uploader
