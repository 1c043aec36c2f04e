#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/base/result.hpp"
#include "conclave/base/state_copy.hpp"

namespace conclave::advice {

enum class Step : std::uint8_t {
  none,       ///< all members serve one history
  wait,       ///< no command helps; `problem` says what to wait for or to check
  query,      ///< likewise, because a process that cannot be queried may complete a quorum; a Report has `wait` instead
  configure,  ///< the operator has to change what `problem` says; only last_word() concludes this
  choose,     ///< the operator has to take one of `choices`; it is sent as `configure` without targets
  start,      ///< start `targets`
  admit,      ///< add or replace `targets`
  recover,    ///< the first of `targets` founds a successor from the newest copy
  evict,      ///< `targets` set their data of another history aside, and join
  reclaim,    ///< the leader, in `targets`, makes the backup lead a restore to its own history again
};
/// Whether `conclavectl recover` carries out the step.
[[nodiscard]] constexpr bool is_for_recover(Step step) { return step >= Step::recover; }

/// A history that the operator may keep instead.
struct Choice {
  std::string member;  ///< that has it
  std::string loses;
  bool operator==(const Choice&) const = default;
};

/// One member's diagnosis as an operator receives it. No decision reads its sentences.
struct Report {
  struct Copy {
    StateCopy::Kind kind = StateCopy::Kind::member;
    std::string member{};
    std::string place{};
    HistoryId history{};
    Term term{};
    Index index{};
    Revision revision{};
    std::string time{};  ///< of the last write; empty: not known
    bool newest = false;
    std::string lacks{};
    bool operator==(const Copy&) const = default;
  };
  struct Member {
    enum class State : std::uint8_t { unreachable, recovering, waiting, running };
    std::string name;
    State state = State::unreachable;
    std::string detail{};
    std::string client_address{};
    std::string peer_address{};
    bool has_data = false;
    bool is_member = false;  ///< it is in the membership of `seen_by`
    bool operator==(const Member&) const = default;
  };

  std::string seen_by{};
  std::string leader{};
  std::vector<Copy> copies{};
  std::vector<Member> members{};  ///< by name; includes `seen_by`, `leader` and `targets`
  Step step = Step::none;
  std::vector<std::string> targets{};
  std::string problem{};
  std::string loses{};
  std::string lost{};  ///< the text of the alarm data-lost
  std::string plan{};  ///< as encode_plan() gives it; the order to carry the step out repeats it
  std::vector<Choice> choices{};
  std::string refusal{};  ///< why the last recovery at `seen_by` did not take place

  /// Not zero: all members serve, but the cluster had this many more voters before its recovery. The step is `start` if their names
  /// are known, and otherwise `none`.
  std::uint64_t missing_voters = 0;
  bool needs_replace = false;  ///< with the options of `seen_by`, an emptied member joins only after `member replace`
  std::string peer_scheme{};   ///< "http" or "https" if `seen_by` runs with etcd's flags, and otherwise empty

  /// Null: there is none.
  [[nodiscard]] const Member* member(std::string_view name) const;
  [[nodiscard]] const Copy* data_of(std::string_view name) const;
  bool operator==(const Report&) const = default;
};

/// The JSON of docs/internals/protocol.md.
[[nodiscard]] std::string encode_report(const Report& report);
/// malformed: a field is missing, or names a member that is not listed. unsupported: the step is one of a newer version.
[[nodiscard]] Result<Report> decode_report(std::string_view text);

}  // namespace conclave::advice
