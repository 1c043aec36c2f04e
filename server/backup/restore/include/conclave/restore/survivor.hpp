#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "conclave/base/log_sink.hpp"
#include "conclave/client.hpp"
#include "conclave/peering/inquiry.hpp"
#include "conclave/restore/state_rows.hpp"

/// Restoring from the data directory of a stopped member after the cluster has lost quorum.
namespace conclave::restore {

struct Survivor {
  std::string name;
  std::string token;  ///< of its cluster
  raft::Membership membership;
  RestoredState state;        ///< with every entry of its log, even uncommitted ones
  Incarnation incarnation{};  ///< of its directory
};
/// Reads the directory and changes nothing in it. `log` is thread-safe. Errors: those of storage::read_stopped_member(), and
/// invalid_argument (the member never held anything). `scratch`, unless empty, is used in the place of $TMPDIR.
[[nodiscard]] Result<Survivor> open_survivor(const std::filesystem::path& directory, LogSink& log,
                                             const std::filesystem::path& scratch = {});

/// Its directory as a copy of the state.
[[nodiscard]] StateCopy copy_of(const Survivor& survivor);
/// What its member reports to the others while it has the directory closed.
[[nodiscard]] PeerReport report_of(const Survivor& survivor);

/// Asks each other member at its client address, and tries its peer address if that gives nothing. For a tool that lacks the
/// members' own certificates. Errors: those of the TLS files.
[[nodiscard]] Result<std::vector<peering::PeerAnswer>> ask_members(const Survivor& survivor, const std::optional<TlsOptions>& tls,
                                                                   std::chrono::milliseconds timeout);

}  // namespace conclave::restore
