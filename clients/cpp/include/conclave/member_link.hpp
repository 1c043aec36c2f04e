#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/client.hpp"
#include "conclave/credentials.hpp"

/// What conclave's own tools ask one member beside the calls of the client. Not installed for programs.
namespace conclave {

/// A piece of a copy of the whole state: bytes of a snapshot as members send it to each other.
struct StatePiece {
  ClusterId cluster;
  MemberId member;
  Term term;  ///< with `index` the last log entry in the copy
  Index index;
  std::uint64_t total = 0;  ///< bytes of the copy
  std::uint64_t offset = 0;
  std::string bytes;
  TimelineId timeline{};
  std::string settings{};  ///< of the cluster, encoded; empty: the member has an older program
};

/// The store was at `revision` at this time, by the member's clock.
struct RevisionTime {
  std::chrono::sys_time<std::chrono::milliseconds> time;
  Revision revision;
};

/// How far one member is and whom it follows, by its own word.
struct MemberState {
  ClusterId cluster;
  Index index;  ///< of its last log entry
  Term term;
  Revision revision;
  MemberId leader;  ///< zero: it knows none
};

/// A connection to one member, made when it is first needed and again after it broke. Calls block; one thread at a time.
class MemberLink {
 public:
  /// Errors: invalid_argument, io_error (certificates).
  [[nodiscard]] static Result<MemberLink> open(std::string endpoint, const std::optional<TlsOptions>& tls,
                                               const Credentials& credentials = {});
  MemberLink(MemberLink&&) noexcept;
  MemberLink& operator=(MemberLink&&) noexcept;
  ~MemberLink();

  /// The piece at `offset` of the copy that the caller gave the number `copy`, chosen at random. Offset zero begins it, with a
  /// state of `revision` or later; its end lets it go. Errors beside those of links: cancelled (the member has no such copy any
  /// more). Every call may be repeated. A member that talks and has no piece yet is a `timeout`: it is still making the copy.
  [[nodiscard]] Result<StatePiece> copy(std::uint64_t copy, std::uint64_t offset, Revision revision,
                                        std::chrono::milliseconds timeout);
  /// How the member is, as far as it tells its cluster from others.
  [[nodiscard]] Result<MemberState> state(std::chrono::milliseconds timeout);
  /// Ascending, from the last note at or before `from` on.
  [[nodiscard]] Result<std::vector<RevisionTime>> times(Revision from, std::chrono::milliseconds timeout);

 private:
  struct Parts;
  explicit MemberLink(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave
