#pragma once

#include <string>
#include <variant>

/// What becomes of a member's data directory.
namespace conclave::evidence {
namespace verdict {

/// Keep the directory closed, and probe again.
struct Wait {
  std::string reason;
};
/// Run on it.
struct Serve {};
/// The cluster has gone on without this member and declares no members, so only an operator can say whether it is wanted.
struct Exit {};
/// Delete the directory, and start as a member without data.
struct Discard {
  std::string reason;
};
/// The same, but keep the files: they may hold writes that the running cluster lacks.
struct SetAside {
  std::string reason;
};
/// Keep it closed, because it lacks entries that its own cluster has committed.
struct RolledBack {
  /// A peer that leads the same timeline with later voters. Empty: the whole quorum lacks Sightings::known_commit.
  std::string later_leader{};
};

}  // namespace verdict

using Verdict =
    std::variant<verdict::Wait, verdict::Serve, verdict::Exit, verdict::Discard, verdict::SetAside, verdict::RolledBack>;

[[nodiscard]] inline bool gives_up(const Verdict& found) {
  return std::holds_alternative<verdict::SetAside>(found) || std::holds_alternative<verdict::Discard>(found);
}

}  // namespace conclave::evidence
