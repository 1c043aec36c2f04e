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

/// Restoring from the data directory of a stopped member after the cluster has lost quorum.
namespace conclave::restore {

struct Survivor {
  std::string name;
  std::string token;   ///< of its cluster
  raft::EntryId last;  ///< of its log; the state includes every entry, even uncommitted ones
  raft::Membership membership;
  RestoredState state;
};
/// Reads the directory and changes nothing in it. `log` is thread-safe. Errors: those of storage::read_stopped_member(), and
/// invalid_argument (the member never held anything). `scratch`, unless empty, is used in the place of $TMPDIR.
[[nodiscard]] Result<Survivor> open_survivor(const std::filesystem::path& directory, LogSink& log,
                                             const std::filesystem::path& scratch = {});

enum class Presence : std::uint8_t {
  gone,     ///< nothing answers at its addresses, or only a member without this cluster's data
  running,  ///< it has reported its last log index
  unknown,  ///< it may be running, but could not be asked
};
/// The status of another member of the survivor's cluster.
struct OtherMember {
  std::string name;
  bool votes = false;
  Presence presence = Presence::unknown;
  std::optional<Index> index{};  ///< of its last log entry, if it is running
  std::string detail{};          ///< for messages: the address that was queried, and the result
};
/// Asks each other member at its client address, and tries its peer address if that gives nothing. Errors: those of the TLS files.
[[nodiscard]] Result<std::vector<OtherMember>> ask_members(const Survivor& survivor, const std::optional<TlsOptions>& tls,
                                                           std::chrono::milliseconds timeout);
/// permission_denied, with what to do instead, if the old cluster has or may have a majority, or another member has a longer log.
[[nodiscard]] Result<void> check_last_resort(const Survivor& survivor, const std::vector<OtherMember>& others);

}  // namespace conclave::restore
