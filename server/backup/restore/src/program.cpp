#include "conclave/restore/program.hpp"

#include <absl/strings/str_replace.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <filesystem>

#include "actions.hpp"
#include "conclave/backup/key.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/command_line/parse.hpp"
#include "conclave/command_line/quantity.hpp"
#include "conclave/engine/config.hpp"
#include "conclave/restore/etcd_source.hpp"
#include "conclave/restore/sources.hpp"
#include "conclave/storage/first_state.hpp"
#include "flags.hpp"
#include "member_config.hpp"
#include "packed_file.hpp"

namespace conclave::restore {
namespace {

/// Prints storage's warnings and errors.
class WarningPrinter final : public LogSink {
 public:
  [[nodiscard]] bool enabled(LogLevel level) const override { return level >= LogLevel::warning; }
  void write(LogLevel, std::string_view event, std::initializer_list<LogField> fields) override {
    std::string line = "conclave-restore: " + std::string(event);
    for (const LogField& field : fields) {
      const auto* text = std::get_if<std::string>(&field.value);
      if (text != nullptr) line += ": " + *text;
    }
    std::fprintf(stderr, "%s\n", line.c_str());
  }
};

Result<Source> read_etcd(const Flags& flags, const backup::Key* key) {
  auto state = state_of_etcd(flags.from, key, flags.allow_unencrypted);
  if (!state) return fail(state.error());
  const std::uint64_t quota = command_line::parse_bytes(flags.quota).value_or(engine::Config().quota_bytes);
  if (!flags.quota.empty()) state->settings.emplace(raft::ClusterSettings{}).quota_bytes = quota;
  if (const auto fits = check_quota(*state, quota); !fits) {
    if (flags.writes_directories()) return fail(fits.error());
    state->warnings.push_back(fits.error().context);
  }
  Source source{std::move(*state)};
  if (flags.writes_directories() && !flags.configured_backup.empty())
    source.later.highest = later_timelines(location::timelines_at(flags.configured_backup, flags.endpoint), flags.endpoint).highest;
  return source;
}

/// Reads the source and the later timelines of the backup that the new cluster is likely to continue. `given` is the
/// source, unless that is a continuous backup.
Result<Source> fit_to_backup(const Flags& flags, const backup::Key* key, const std::optional<Source>& given) {
  const auto read = [&](const Result<location::Timelines>& timelines) -> Result<Source> {
    // First, so that only one state is in memory at a time. The backup of a cluster from `setup` has a key.
    const bool may_go_back =
        given || flags.to_revision || !flags.to_time.empty() || location::location_of_place(flags.from) != flags.from;
    auto newest =
        may_go_back && key != nullptr && flags.writes_directories() ? newest_setup_rows(flags, key, timelines) : SetupRows();
    auto source = given ? Result<Source>(*given) : read_location(flags, key, timelines);
    if (!source || !flags.writes_directories()) return source;
    if (newest)
      source->state = with_setup_rows(std::move(source->state), std::move(*newest));
    else
      source->state.warnings.push_back(
          "cannot read the end of the backup, so repeat any `conclavectl setup revoke` since this state: " +
          newest.error().context);
    source->later = later_timelines(timelines, flags.endpoint);
    return source;
  };
  const auto timelines =
      location::timelines_at(given ? flags.configured_backup : location::location_of_place(flags.from), flags.endpoint);
  // A member that is restored after the others have started must see the backup as they saw it.
  if (const auto running = timelines ? cluster_that_awaits(flags, key, *timelines) : std::nullopt) {
    location::Timelines before = *timelines;
    before.all.pop_back();
    auto source = read(before);
    if (const auto cluster = source ? cluster_for(flags, *source) : fail(source.error()); cluster && cluster->id == *running)
      return source;
  }
  return read(timelines);
}

/// `key` outlives the state; null: none was given.
Result<Source> read_source(const Flags& flags, const backup::Key* key, LogSink& log) {
  const bool is_bucket = flags.from.find("://") != std::string::npos;
  std::error_code code;
  const bool is_directory = !is_bucket && std::filesystem::is_directory(flags.from, code);
  const bool is_member = is_directory && std::filesystem::exists(std::filesystem::path(flags.from) / "IDENTITY", code);
  if (code) return fail(Errc::io_error, "cannot read " + flags.from + ": " + code.message());
  const bool is_etcd = !is_bucket && !is_member && is_etcd_source(flags.from);
  const bool is_location = is_bucket || (is_directory && !is_member && !is_etcd);
  if (!is_location && (flags.to_revision || !flags.to_time.empty()))
    return fail(Errc::invalid_argument, "--to-revision and --to-time need a continuous backup, and " + flags.from + " is not one");
  if (is_etcd) return read_etcd(flags, key);
  if (!flags.quota.empty())
    return fail(Errc::invalid_argument, "--quota-bytes is for etcd's data; other backups bring their cluster settings along");
  if (is_location) return fit_to_backup(flags, key, std::nullopt);
  const auto as_source = [](RestoredState state) { return Source{std::move(state)}; };
  auto source =
      is_member ? read_survivor(flags, key, log) : state_of_snapshot(flags.from, key, flags.allow_unencrypted).transform(as_source);
  if (!source || !flags.writes_directories()) return source;
  if (!flags.configured_backup.empty()) return fit_to_backup(flags, key, *source);
  if (!is_member && source->state.totals.value_or(StateTotals()).access_control &&
      !setup_rows_of(source->state).value_or(SetupRows()).empty())
    source->state.warnings.emplace_back(
        "this file lacks any later `conclavectl setup revoke`; pass --config to take those from the backup");
  return source;
}

int run_restore(const Flags& flags) {
  if (const auto good = check_flags(flags); !good) return report_error(good.error());
  WarningPrinter log;
  const auto key = flags.key_file.empty() ? std::unique_ptr<backup::Key>() : backup::read_key_file(flags.key_file);
  if (!key) return report_error(key.error());
  if (flags.writes_directories()) storage::prepare_database_library();
  Flags reading = flags;
  const bool unpacks = is_packed(flags.from);
  const auto unpacked = unpacks ? UnpackedFile::of(flags.from) : UnpackedFile();
  if (!unpacked) return report_error(unpacked.error());
  if (unpacks) reading.from = unpacked->path();
  const auto source = read_source(reading, key->get(), log);
  if (!source)
    return report_error({source.error().code, absl::StrReplaceAll(source.error().context, {{reading.from, flags.from}})});
  const auto summary = summary_of(source->state);
  if (!summary) return report_error(summary.error());
  command_line::write_output("The state is that of revision " + to_string(source->state.meta.revision) + ".\n");
  static_cast<void>(command_line::flush_output());
  // Scripts read the differences of a partial restore from standard output, from its second line on.
  std::fputs(summary->c_str(), flags.prefix ? stderr : stdout);
  for (const std::string& warning : source->state.warnings) print_note("warning: " + warning);
  if (flags.prefix) return restore_part(flags, source->state);
  return flags.writes_directories() ? write_directories(flags, *source, log) : 0;
}

int run_words(const std::vector<std::string>& words) {
  CommandLine line;
  try {
    command_line::parse(line.app, words);
  } catch (const CLI::ParseError& error) {
    return command_line::answer(line.app, error);
  }
  if (const auto applied = apply_member_config(line.flags); !applied) return report_error(applied.error());
  return run_restore(line.flags);
}

}  // namespace

void print_note(const std::string& line) {
  static_cast<void>(command_line::flush_output());
  program::print_error(program_name, line);
}

int report_error(const Error& why) {
  print_note(why.message());
  return why.code == Errc::invalid_argument ? exit_usage : exit_failed;
}

int run_program(const std::vector<std::string>& words) {
  std::signal(SIGPIPE, SIG_IGN);  // a reader that has gone must not leave a restore half done
  return command_line::finish_output("conclave-restore", run_words(words));
}

}  // namespace conclave::restore
