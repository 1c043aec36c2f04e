#pragma once

#include <optional>
#include <string>

#include "conclave/backup/key.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/location/succession.hpp"
#include "conclave/restore/state_rows.hpp"
#include "flags.hpp"
#include "setup_rows.hpp"

/// The actions of conclave-restore. Each prints its result and returns the exit code.
namespace conclave::restore {

inline constexpr int exit_failed = 1;
inline constexpr int exit_usage = 2;

/// One line on standard error, after everything that was printed before.
void print_note(const std::string& line);
/// Prints the error and gives its exit code.
int report_error(const Error& why);

/// The state read from --from.
struct Source {
  struct Member {
    std::string name;
    std::string token;
  };
  RestoredState state;
  std::optional<Member> survivor{};  ///< set if it is a member's data directory
  LaterTimelines later{};
};

/// Reads the data directory --from, and prints the other copies that can be seen. permission_denied, with what to do instead, if
/// its cluster has or may have a quorum, or if another copy is newer. `key` may be null.
[[nodiscard]] Result<Source> read_survivor(const Flags& flags, const backup::Key* key, LogSink& log);

/// Reads the continuous backup --from, in the newest timeline that has the wanted moment. `listed` are those of its location.
[[nodiscard]] Result<Source> read_location(const Flags& flags, const backup::Key* key, const Result<location::Timelines>& listed);
/// As they are at the end of the newest timeline.
[[nodiscard]] Result<SetupRows> newest_setup_rows(const Flags& flags, const backup::Key* key,
                                                  const Result<location::Timelines>& timelines);
/// As far as the backup can be read. For the rest there is the first leader's clock.
[[nodiscard]] LaterTimelines later_timelines(const Result<location::Timelines>& timelines, const std::string& endpoint);
/// The cluster of the newest timeline, if it was restored and has never seen the members whose directories are to be written.
[[nodiscard]] std::optional<ClusterId> cluster_that_awaits(const Flags& flags, const backup::Key* key,
                                                           const location::Timelines& timelines);

/// The cluster that write_directories() would write, except that a single founder gets a random id there.
[[nodiscard]] Result<NewCluster> cluster_for(const Flags& flags, const Source& source);
/// --to and --data-dir.
[[nodiscard]] int write_directories(const Flags& flags, const Source& source, LogSink& log);
/// --prefix.
[[nodiscard]] int restore_part(const Flags& flags, const RestoredState& state);

/// The facts by which an operator judges whether `state` is the one that was wanted: its time, the span of its backup, its origin,
/// its content and the settings that come back. One line for each. Errors: those of the source, whose rows it reads.
[[nodiscard]] Result<std::string> summary_of(const RestoredState& state);

}  // namespace conclave::restore
