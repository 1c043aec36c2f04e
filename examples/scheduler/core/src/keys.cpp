#include "conclave/scheduler_core/keys.hpp"

#include <algorithm>

#include "conclave/base/text.hpp"

namespace conclave::scheduler {
namespace {

constexpr std::size_t word_bytes_max = 64;

constexpr const char* words_rule = "may contain only letters, digits, '_', '-' and '.'";
constexpr const char* ids_rule = "may contain only letters, digits, '_' and '-'";

Result<void> check_named(std::string_view what, std::string_view word, const char* rule) {
  const auto refuse = [&](const std::string& why) { return fail(Errc::invalid_argument, std::string(what) + ": " + why); };
  if (word.empty()) return refuse("must not be empty");
  if (word.size() > word_bytes_max)
    return refuse("is " + std::to_string(word.size()) + " bytes long; the limit is " + std::to_string(word_bytes_max));
  if (word.front() == '.') return refuse("must not begin with a dot");
  if (!is_alphanumeric_or(word, "_-.")) return refuse(rule);
  return {};
}

}  // namespace

Result<void> check_word(std::string_view what, std::string_view word) { return check_named(what, word, words_rule); }

Result<void> check_id(std::string_view what, std::string_view word) {
  if (const auto good = check_named(what, word, ids_rule); !good) return good;
  if (word.find('.') == std::string_view::npos) return {};
  return fail(Errc::invalid_argument, std::string(what) + ": must not contain a dot, which is reserved for array elements");
}

Result<void> check_job_name(std::string_view what, std::string_view name) {
  const std::string_view spec = spec_of(name);
  if (spec.empty() || spec.size() + 1 >= name.size()) return check_word(what, name);
  const std::string_view element = name.substr(spec.size() + 1);
  return check_word(what, spec).and_then([&] { return element == "*" ? Result<void>() : check_word(what, element); });
}

Keys::Keys(std::string_view name)
    : directory_("/conclave/scheduler/" + std::string(name) + "//"), runs_("/conclave/scheduler-run/" + std::string(name) + "//") {}

AnyKey Keys::parse(std::string_view key) const {
  if (!take_prefix(key, directory_)) return OtherKey{};
  if (take_prefix(key, "spec/")) return SpecKey{std::string(key)};
  if (take_prefix(key, "job/")) return JobKey{std::string(key)};
  if (take_prefix(key, "agent/")) return AgentKey{std::string(key)};
  if (take_prefix(key, "drain/")) return DrainKey{std::string(key)};
  if (take_prefix(key, "gone/")) return GoneKey{std::string(key)};
  if (take_prefix(key, "known/")) return KnownKey{std::string(key)};
  if (take_prefix(key, "reboot/")) return RebootKey{std::string(key)};
  if (take_prefix(key, "refused/.restore/")) return key == "cluster" ? AnyKey(OtherKey{}) : RestoreKey{key == "resumed"};
  if (take_prefix(key, "refused/")) return RefusedKey{std::string(key)};
  if (take_prefix(key, "schedule/")) return ScheduleKey{std::string(key)};
  if (take_prefix(key, "history/")) return HistoryKey{std::string(key)};
  if (take_prefix(key, "leader/")) return LeaderKey{std::string(key)};
  if (key == "freeze") return FreezeKey{};
  if (!take_prefix(key, "assign/")) return OtherKey{};
  const auto slash = key.find('/');
  if (slash == std::string_view::npos) return OtherKey{};
  return AssignKey{std::string(key.substr(0, slash)), std::string(key.substr(slash + 1))};
}

std::string element_of(std::string_view spec, std::uint64_t index) { return std::string(spec) + "." + std::to_string(index); }

std::string element_of(std::string_view spec, std::string_view agent) { return std::string(spec).append(".").append(agent); }

std::string_view spec_of(std::string_view job) { return job.substr(0, job.find('.')); }

}  // namespace conclave::scheduler
