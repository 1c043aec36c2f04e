#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/log_sink.hpp"
#include "conclave/client.hpp"
#include "conclave/raft/types.hpp"
#include "conclave/restore/state_rows.hpp"

/// What is left of a cluster whose majority is gone: the data directory of a member that is stopped.
namespace conclave::restore {

struct Survivor {
  std::string name;
  std::string token;   ///< of its cluster
  raft::EntryId last;  ///< of its log; all of it is in the state, also what nobody knows to be committed
  raft::Membership membership;
  RestoredState state;
};
/// Reads the directory and changes nothing in it. `log` is thread-safe. Errors: those of storage::read_stopped_member(), and
/// invalid_argument (the member never held anything).
[[nodiscard]] Result<Survivor> open_survivor(const std::filesystem::path& directory, LogSink& log);

enum class Presence : std::uint8_t {
  gone,     ///< nothing answers at its addresses, or only a member without this cluster's data
  running,  ///< it has told its last entry
  unknown,  ///< it may be running, but could not be asked
};
/// What was found of another member of the survivor's cluster.
struct OtherMember {
  std::string name;
  bool votes = false;
  Presence presence = Presence::unknown;
  std::optional<Index> index{};  ///< of its last log entry, if it is running
  std::string detail{};          ///< for people: where it was asked, and what came of it
};
/// Asks each other member at its client address, and tries its peer address if that gives nothing. Errors: those of the TLS files.
[[nodiscard]] Result<std::vector<OtherMember>> ask_members(const Survivor& survivor, const std::optional<TlsOptions>& tls,
                                                           std::chrono::milliseconds timeout);
/// permission_denied, with what to do instead, if the old cluster has or may have a majority, or another member has a longer log.
[[nodiscard]] Result<void> check_last_resort(const Survivor& survivor, const std::vector<OtherMember>& others);

}  // namespace conclave::restore
