#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "conclave/app/option_types.hpp"
#include "conclave/archive/uploader.hpp"
#include "conclave/backup/key.hpp"
#include "conclave/engine/engine.hpp"
#include "conclave/lifecycle_core/diagnosis.hpp"
#include "conclave/restore/survivor.hpp"

/// Gathers what lifecycle::diagnose() decides on.
namespace conclave::app {

/// Who may act as root in a state.
struct Administrators {
  bool access_control = false;
  std::map<std::string, std::string> verifiers{};  ///< of the users with the role root, by name
};

/// What a member knows of itself at one moment.
struct OwnView {
  Options options;  ///< with its real name and cluster token
  Incarnation incarnation{};
  PeerReport report{};
  raft::Membership membership{};                   ///< empty without data
  std::vector<InitialMember> callers{};            ///< members with data that try to reach it while it waits
  std::optional<Administrators> administrators{};  ///< nothing: it has no state that says
  std::optional<engine::StatusReply> status{};     ///< nothing: it does not run
  engine::ScrubStatus scrub{};
};
/// The PeerReport::obstacle of a running member: why its peers must not rely on its disk, or empty. On the loop thread.
[[nodiscard]] std::string obstacle_of(const engine::Engine& engine);
/// On the loop thread.
[[nodiscard]] StateCopy copy_of(const Options& options, const engine::Engine& engine);
[[nodiscard]] OwnView view_of(const Options& options, Incarnation incarnation, const engine::Engine& engine);
/// Of a member that has read its directory, and keeps it closed.
[[nodiscard]] OwnView view_of(const Options& options, Incarnation incarnation, const restore::Survivor& survivor);

/// Reads the member's data directory or its `set-aside`. The member must not be running.
[[nodiscard]] Result<restore::Survivor> read_closed_directory(const Options& options, const std::filesystem::path& directory,
                                                              LogSink& log);
/// The copy in the data directory's `set-aside`. The first call after data was set aside reads all of it, unless `known` says what
/// it is; so the member must not be running.
[[nodiscard]] std::optional<StateCopy> set_aside_copy(const Options& options, LogSink& log,
                                                      const std::optional<StateCopy>& known = {});

/// The backup that the member writes to, or that its cluster is known to have had.
[[nodiscard]] uploader::Plan backup_of(const OwnView& view);
/// Null without a key file.
[[nodiscard]] Result<std::unique_ptr<backup::Key>> key_of(const uploader::Plan& plan);
/// Reads the state of a snapshot, of set-aside data, or of a backup as far as that is intact. `key` may be null, and outlives the
/// result.
[[nodiscard]] Result<restore::RestoredState> read_copy(const OwnView& view, const StateCopy& copy, const backup::Key* key,
                                                       LogSink& log);

/// Thread-safe. The calls block.
class Surveyor {
 public:
  struct Findings {
    lifecycle::Survey survey;
    lifecycle::Diagnosis diagnosis;
    std::vector<InitialMember> peers;  ///< whom it has probed
    /// Of the newest copy, if that is a backup or a snapshot and no member serves.
    std::optional<Administrators> administrators{};
  };
  explicit Surveyor(LogSink& log) : log_(log) {}

  /// Probes every member that `view` or another member knows, and lists the backup. A stored copy that would be chosen is read in
  /// full, once. Errors: those of the certificate files.
  [[nodiscard]] Result<Findings> run(const OwnView& view);

 private:
  struct Content {
    StateCopy copy;
    Administrators administrators;
    std::string damage;
  };
  [[nodiscard]] Result<Content> content_of(const OwnView& view, const StateCopy& listed);
  void read_if_chosen(const OwnView& view, Findings& findings);

  LogSink& log_;
  std::mutex mutex_;                                        // for `last_read_`, and so that only one state is in memory
  std::optional<std::pair<StateCopy, Content>> last_read_;  // as listed, and as read
};

}  // namespace conclave::app
