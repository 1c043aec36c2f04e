#include "marker_check.hpp"

#include "conclave/archive/succession.hpp"
#include "conclave/backup/archive_names.hpp"
#include "conclave/base/backup_rival.hpp"

namespace conclave::uploader {
namespace {

/// Listing the backups of all earlier timelines costs requests, so only every sixth check does.
constexpr std::uint64_t checks_between_earlier = 5;

std::string paths_in(const std::string& directory, const std::vector<std::string>& names) {
  const std::string prefix = directory.substr(0, directory.find_last_not_of('/') + 1) + "/";
  std::string paths;
  for (const std::string& name : names) paths += (paths.empty() ? "" : ", ") + prefix + name;
  return paths;
}

/// The files that say that the backup beside them lacks writes.
std::vector<std::string> outdated_marks(std::span<const archive::FileInfo> listed) {
  std::vector<std::string> marks;
  for (const archive::FileInfo& file : listed)
    if (file.name == backup::discontinued_name || file.name.starts_with(archive::restored_prefix)) marks.push_back(file.name);
  return marks;
}

std::string rival_problem(const std::string& location, const std::vector<std::string>& rivals) {
  return std::string(backup_has_rival) + " and writes to " + location +
         " as its successor, so a restore would give that cluster's state or refuse; if it has replaced this cluster, stop this " +
         "one; if it is a test, stop it and delete " + paths_in(location, rivals);
}

}  // namespace

std::vector<std::string_view> MarkerCheck::prefixes() const {
  std::vector<std::string_view> prefixes{backup::discontinued_name, archive::restored_prefix};
  if (is_first_timeline()) prefixes.push_back(archive::successor_prefix);
  return prefixes;
}

Result<std::string> MarkerCheck::check_earlier_timelines() {
  if (checks_until_earlier_ > 0) {
    --checks_until_earlier_;
    return std::string();
  }
  const auto newest = archive::newest_location(backup_.location, backup_.endpoint, &over_);
  if (newest) {
    checks_until_earlier_ = checks_between_earlier;
    return std::string();
  }
  if (newest.error().code != Errc::wrong_cluster) return fail(newest.error());
  return "a restore would refuse: " + newest.error().context +
         "; to keep this cluster's backup, stop the earlier cluster and move its log- and copy- files away";
}

Result<std::string> MarkerCheck::check_unannounced(archive::Archive& root, bool has_successors) {
  const auto claims = root.list_files(backup::claim_prefix);
  if (!claims) return fail(claims.error());
  // A location that has vanished is written again, like any lost file. If another history is left, the operator may have chosen it.
  if (claims->empty() && !has_successors && !own_file_.empty())
    return root.put(own_file_, "The backup continues in " + backup_.place + "\n").map([] { return std::string(); });
  const std::string remedy =
      own_file_.empty() ? "restart the leader" : "create the file " + paths_in(backup_.location, {own_file_});
  return "no successor file in " + backup_.location + " names " + backup_.place +
         ", so a restore would give another cluster's state; if this cluster is a test, stop it; otherwise " + remedy;
}

Result<std::string> MarkerCheck::check_as_successor() {
  if (!root_) {
    auto opened = archive::open_archive(backup_.location, backup_.endpoint, &over_);
    if (!opened) return fail(opened.error());
    root_ = std::move(*opened);
  }
  const auto listed = root_->list_files(archive::successor_prefix);
  if (!listed) return fail(listed.error());
  const archive::SuccessorFiles files = archive::successor_files_of(backup_.timeline, *listed);
  if (files.own.empty()) return check_unannounced(*root_, !files.rivals.empty());
  own_file_ = files.own;
  if (!files.rivals.empty()) return rival_problem(backup_.location, files.rivals);
  return check_earlier_timelines();
}

Result<std::string> MarkerCheck::run(std::span<const archive::FileInfo> listed) {
  std::string problem;
  if (!is_first_timeline()) {
    auto checked = check_as_successor();
    if (!checked) return checked;
    problem = std::move(*checked);
  } else if (const auto rivals = archive::successor_files_of(backup_.timeline, listed).rivals; !rivals.empty()) {
    problem = rival_problem(backup_.location, rivals);
  }
  const std::string marks = paths_in(backup_.place, outdated_marks(listed));
  if (marks.empty()) return problem;
  if (!problem.empty()) return problem + "; also delete " + marks;
  return "this backup is marked as outdated, so --restore-from would refuse it; unless another cluster has replaced this one, "
         "delete " +
         marks;
}

}  // namespace conclave::uploader
