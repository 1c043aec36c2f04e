#pragma once

#include "conclave/app/option_types.hpp"
#include "conclave/lifecycle_core/identity.hpp"
#include "conclave/raft/core.hpp"

/// Mistakes with which a member would report that it is ready, and serve nobody.
namespace conclave::app {

/// A member that is alone, or has run before, only logs what another file or another time may mend: it reloads its files.
[[nodiscard]] Result<void> check_peer_tls(const Options& options, bool is_first, LogSink& log);
/// Only a warning, because etcd's clients can be told not to verify the server.
void warn_of_client_tls(const Options& options, LogSink& log);
/// Whether conclave-restore has made the directory, and no leader has written to it since.
[[nodiscard]] bool is_freshly_restored(const raft::Recovered& recovered);
/// The list of members in the options counts only for an empty directory, so that of the restore must agree with it.
[[nodiscard]] Result<void> check_restored_members(const Options& options, const lifecycle::Identity& self,
                                                  const raft::Membership& restored);

}  // namespace conclave::app
