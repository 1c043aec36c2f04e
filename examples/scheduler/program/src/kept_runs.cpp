#include "kept_runs.hpp"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <ctime>
#include <fstream>
#include <thread>
#include <vector>

#include "conclave/scheduler_core/retention.hpp"
#include "run_output.hpp"

namespace conclave::scheduler {
namespace {

constexpr std::size_t kept_runs_max = 10'000;

bool is_disk_full(const std::filesystem::path& path) {
  std::error_code failed;
  const auto space = std::filesystem::space(path, failed);
  return !failed && space.available < space.capacity / 10;
}

/// Resolves `file` below `root`, and rejects any path or symbolic link that leads outside.
Result<std::filesystem::path> inside(const std::filesystem::path& root, const std::string& file) {
  std::error_code failed;
  const std::filesystem::path base = std::filesystem::canonical(root, failed);
  const std::filesystem::path path = failed ? base : std::filesystem::canonical(base / file, failed);
  if (failed) return fail(Errc::key_not_found, file + ": " + failed.message());
  const auto [at, rest] = std::mismatch(base.begin(), base.end(), path.begin(), path.end());
  if (at != base.end()) return fail(Errc::invalid_argument, file + ": the path is outside the job's working directory");
  if (std::filesystem::is_regular_file(path, failed)) return path;
  std::string names;
  if (std::filesystem::is_directory(path, failed))
    for (const auto& entry : std::filesystem::directory_iterator(path, failed)) {
      names += (names.empty() ? "" : ", ") + entry.path().filename().string();
      if (names.size() > 1000) break;
    }
  return fail(Errc::invalid_argument,
              file + ": not a regular file; " + (names.empty() ? "no entries" : "the directory contains " + names));
}

}  // namespace

void remove_aside(const std::filesystem::path& directory) {
  static std::atomic<std::uint64_t> count{0};
  const std::filesystem::path aside = directory.parent_path() / ("." + std::to_string(getpid()) + "-" + std::to_string(++count));
  std::error_code failed;
  std::filesystem::rename(directory, aside, failed);
  std::thread([path = failed ? directory : aside] {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }).detach();
}

void KeptRuns::add(const RunFiles& files, const RunRecord& end) const {
  std::error_code failed;
  const bool has_files = std::filesystem::exists(files.work(), failed) && !std::filesystem::is_empty(files.work(), failed);
  const bool is_in_store = end.output_bytes <= end.output.size() + end.output_head.size();
  if (keep_.count() > 0 && (has_files || !is_in_store) && write_whole(files.kept(), "")) return;
  if (has_files)
    remove_aside(files.directory);
  else
    std::filesystem::remove_all(files.directory, failed);
}

/// A step of the clock makes all runs look older. Once `keep` has passed since the step, they have expired in any case.
bool KeptRuns::are_ages_reliable(std::filesystem::file_time_type now) {
  timespec since_boot{};
  clock_gettime(CLOCK_BOOTTIME, &since_boot);
  const std::chrono::seconds uptime(since_boot.tv_sec);
  if (booted_ && now - uptime > *booted_ + std::chrono::minutes(1)) reliable_from_ = uptime + keep_;
  booted_ = now - uptime;
  return uptime >= reliable_from_;
}

void KeptRuns::tidy(std::filesystem::file_time_type now) {
  struct Past {
    std::filesystem::file_time_type since;
    std::filesystem::path directory;
  };
  std::vector<Past> all;
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(runs_, failed)) {
    const auto since = std::filesystem::last_write_time(RunFiles{entry.path()}.kept(), failed);
    if (!failed) all.push_back({since, entry.path()});
  }
  std::sort(all.begin(), all.end(), [](const Past& a, const Past& b) { return a.since < b.since; });
  const auto oldest = are_ages_reliable(now) ? now - keep_ : std::filesystem::file_time_type::min();
  const auto fresh = std::find_if(all.begin(), all.end(), [&](const Past& past) { return past.since >= oldest; });
  std::for_each(all.begin(), fresh, [](const Past& past) { remove_aside(past.directory); });
  all.erase(all.begin(), fresh);
  std::size_t too_many = all.size() - std::min(all.size(), kept_runs_max);
  if (is_disk_full(runs_)) too_many = std::max(too_many, (all.size() + 3) / 4);
  if (too_many == 0) return;
  std::vector<std::string> jobs;
  jobs.reserve(all.size());
  for (const Past& past : all) jobs.push_back(run_of(past.directory.filename().string()).value_or(RunId{}).job);
  for (const std::size_t at : crowded_out(jobs, too_many)) remove_aside(all[at].directory);
}

Result<OutputPiece> KeptRuns::read(const RunId& run, const std::string& file, std::uint64_t from, std::size_t most) const {
  const RunFiles files{runs_ / directory_name(run)};
  std::error_code failed;
  if (!std::filesystem::exists(files.directory, failed))
    return fail(Errc::key_not_found, "the files of " + run.job + " have been deleted from the agent; see agent --keep-hours");
  if (file.empty()) return read_output(files.output(), from, most);
  const auto order = order_from_json(read_whole(files.order()).value_or(""));
  const auto path = inside(order && !order->spec.directory.empty() ? order->spec.directory : files.work().string(), file);
  if (!path) return fail(path.error());
  std::ifstream source(*path, std::ios::binary | std::ios::ate);
  if (!source) return fail(Errc::io_error, "cannot read " + file + " on the agent");
  OutputPiece piece{from, {}, static_cast<std::uint64_t>(std::max<std::streamoff>(0, source.tellg()))};
  piece.bytes.resize(std::min<std::uint64_t>(most, piece.total - std::min(from, piece.total)));
  source.seekg(static_cast<std::streamoff>(from));
  source.read(piece.bytes.data(), static_cast<std::streamsize>(piece.bytes.size()));
  piece.bytes.resize(static_cast<std::size_t>(std::max<std::streamsize>(0, source.gcount())));
  return piece;
}

}  // namespace conclave::scheduler
