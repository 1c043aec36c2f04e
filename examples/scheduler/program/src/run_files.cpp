#include "run_files.hpp"

#include <nlohmann/json.hpp>
#include <sstream>

#include "conclave/base/lenient_json.hpp"
#include "conclave/base/parse_number.hpp"
#include "conclave/json/parse.hpp"
#include "conclave/posix/read_file.hpp"
#include "conclave/program/atomic_file.hpp"

namespace conclave::scheduler {

std::optional<ProcessMark> mark_of(pid_t pid) {
  const auto stat = read_whole("/proc/" + std::to_string(pid) + "/stat");
  // The second field is the name in parentheses, and may have anything in it: what counts comes after the last one.
  const auto name_end = stat ? stat->rfind(')') : std::string::npos;
  if (!stat || name_end == std::string::npos) return std::nullopt;
  std::istringstream rest(stat->substr(name_end + 1));
  std::string field;
  for (int number = 3; number <= 22 && rest >> field; ++number)
    if (number == 3 && (field == "Z" || field == "X")) return std::nullopt;
  const auto started = parse_whole_number<std::uint64_t>(field);
  if (!rest || !started) return std::nullopt;
  return ProcessMark{pid, *started};
}

std::string directory_name(const RunId& run) { return run.job + "@" + std::to_string(run.epoch); }

std::optional<RunId> run_of(const std::string& directory_name) {
  const auto at = directory_name.rfind('@');
  if (at == std::string::npos || at == 0) return std::nullopt;
  const auto epoch = parse_whole_number<std::uint64_t>(directory_name.substr(at + 1));
  if (!epoch) return std::nullopt;
  return RunId{directory_name.substr(0, at), *epoch};
}

std::vector<RunId> live_runs(const std::filesystem::path& state) {
  std::vector<RunId> runs;
  std::error_code failed;
  for (std::filesystem::directory_iterator entry(state / "runs", failed), end; !failed && entry != end; entry.increment(failed)) {
    const RunFiles files{entry->path()};
    std::error_code ignored;
    if (std::filesystem::exists(files.end(), ignored)) continue;
    const auto run = run_of(entry->path().filename().string());
    const auto keeper = read_mark(files.keeper());
    if (run && keeper && is_alive(*keeper)) runs.push_back(*run);
  }
  return runs;
}

Result<void> write_whole(const std::filesystem::path& path, const std::string& text) {
  return program::write_atomically(path, text, {.mode = 0600, .durable = false});
}

std::optional<std::string> read_whole(const std::filesystem::path& path) {
  auto file = posix::read_file(path);
  return file.opened ? std::optional(std::move(file.bytes)) : std::nullopt;
}

std::string to_text(const ProcessMark& mark) { return std::to_string(mark.pid) + " " + std::to_string(mark.started) + "\n"; }

std::optional<ProcessMark> read_mark(const std::filesystem::path& path) {
  const auto text = read_whole(path);
  if (!text) return std::nullopt;
  std::istringstream words(*text);
  ProcessMark mark;
  if (!(words >> mark.pid >> mark.started) || mark.pid <= 0) return std::nullopt;
  return mark;
}

std::string to_json(const RunOrder& order) {
  const nlohmann::json json{{"job", order.id.job}, {"epoch", order.id.epoch}, {"spec", to_json(order.spec)}, {"env", order.env}};
  return lenient::text_of(json);
}

std::optional<RunOrder> order_from_json(const std::string& text) {
  const auto json = parse_json<nlohmann::json>(text, nullptr, false);
  if (!json.is_object() || !json.contains("job") || !json["job"].is_string() || !json.contains("epoch") ||
      !json["epoch"].is_number_unsigned() || !json.contains("spec") || !json["spec"].is_string() || !json.contains("env") ||
      !json["env"].is_object())
    return std::nullopt;
  auto spec = spec_from_json(json["spec"].get<std::string>());
  if (!spec) return std::nullopt;
  RunOrder order{{json["job"].get<std::string>(), json["epoch"].get<std::uint64_t>()}, std::move(*spec), {}};
  lenient::read(json, "env", order.env);
  return order;
}

}  // namespace conclave::scheduler
