#include "conclave/base/state_copy.hpp"

#include <charconv>

#include "conclave/base/format.hpp"

namespace conclave {

std::string name_of(const StateCopy& copy) {
  switch (copy.kind) {
    case StateCopy::Kind::member: return copy.holder;
    case StateCopy::Kind::set_aside: return "the data that " + copy.holder + " has set aside";
    case StateCopy::Kind::backup: return "the backup " + copy.place;
    case StateCopy::Kind::snapshot: return "the snapshot " + copy.place;
  }
  return copy.holder;
}

std::string describe(const StateCopy& copy) {
  return name_of(copy) + " (" +
         (copy.revision.is_zero() ? "log entry " + to_string(copy.index) : "revision " + to_string(copy.revision)) +
         (copy.millis == 0 ? "" : format_utc(", {:%FT%TZ}", copy.millis)) + ")";
}

std::string encode_copy(const StateCopy& copy) {
  const auto group = [](std::initializer_list<std::uint64_t> numbers) {
    std::string text;
    for (const std::uint64_t number : numbers) text += std::to_string(number) + " ";
    return text + "end";
  };
  const History& history = copy.history;
  const Fork fork = history.fork();
  return group({history.cluster.value(), history.timeline.value(), fork.parent.timeline.value(), fork.restored_from.value(),
                std::uint64_t{history.is_recovered()}, copy.term.value(), copy.index.value(), copy.revision.value(),
                static_cast<std::uint64_t>(copy.millis)}) +
         " " +
         group({fork.parent.cluster.value(), fork.branch.term.value(), fork.branch.index.value(),
                fork.branch.first_revision.value(), copy.successor_revision.value()}) +
         "\n";
}

/// A line that 0.3.0 has stored has only the first group.
std::optional<StateCopy> decode_copy(std::string_view line) {
  bool is_whole = true;
  const auto skip = [&](std::string_view word) {
    is_whole = is_whole && line.starts_with(word);
    if (is_whole) line.remove_prefix(word.size());
  };
  const auto next = [&] {
    std::uint64_t number = 0;
    line.remove_prefix(static_cast<std::size_t>(std::from_chars(line.data(), line.data() + line.size(), number).ptr - line.data()));
    skip(" ");
    return number;
  };
  const HistoryId id{ClusterId(next()), TimelineId(next())};
  Fork fork{.parent = {.timeline = TimelineId(next())}, .restored_from = Revision(next())};
  const bool is_recovered = next() != 0;
  StateCopy copy{
      .term = Term(next()), .index = Index(next()), .revision = Revision(next()), .millis = static_cast<std::int64_t>(next())};
  skip("end");
  if (line.starts_with(' ')) {
    skip(" ");
    fork.parent.cluster = ClusterId(next());
    fork.branch = {Term(next()), Index(next()), Revision(next())};
    copy.successor_revision = Revision(next());
    skip("end");
  }
  copy.history = {id, decode_origin(fork, is_recovered)};
  return is_whole ? std::optional(copy) : std::nullopt;
}

}  // namespace conclave
