#include "conclave/base/state_copy.hpp"

#include <charconv>

namespace conclave {

std::string encode_copy(const StateCopy& copy) {
  const auto group = [](std::initializer_list<std::uint64_t> numbers) {
    std::string text;
    for (const std::uint64_t number : numbers) text += std::to_string(number) + " ";
    return text + "end";
  };
  return group({copy.cluster.value(), copy.timeline.value(), copy.parent.value(), copy.restored_from.value(),
                std::uint64_t{copy.recovered}, copy.term.value(), copy.index.value(), copy.revision.value(),
                static_cast<std::uint64_t>(copy.millis)}) +
         " " +
         group({copy.parent_cluster.value(), copy.branch.term.value(), copy.branch.index.value(),
                copy.branch.first_revision.value(), copy.successor_revision.value()}) +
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
  StateCopy copy{.cluster = ClusterId(next()),
                 .timeline = TimelineId(next()),
                 .parent = TimelineId(next()),
                 .restored_from = Revision(next()),
                 .recovered = next() != 0,
                 .term = Term(next()),
                 .index = Index(next()),
                 .revision = Revision(next()),
                 .millis = static_cast<std::int64_t>(next())};
  skip("end");
  if (line.starts_with(' ')) {
    skip(" ");
    copy.parent_cluster = ClusterId(next());
    copy.branch = {Term(next()), Index(next()), Revision(next())};
    copy.successor_revision = Revision(next());
    skip("end");
  }
  return is_whole ? std::optional(copy) : std::nullopt;
}

}  // namespace conclave
