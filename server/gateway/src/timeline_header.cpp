#include "timeline_header.hpp"

#include "conclave/base/parse_number.hpp"

namespace conclave::gateway {

std::string timeline_header_value(const Lineage& own) {
  return to_string(own.cluster) + " " + to_string(own.timeline) + " " + to_string(own.ancestry.parent_cluster) + " " +
         to_string(own.ancestry.parent) + " " + to_string(own.ancestry.first_revision);
}

std::optional<ApiError> timeline_refusal(std::string_view expected, const Lineage& own) {
  const std::size_t space = expected.find(' ');
  const auto cluster = parse_whole_number<std::uint64_t>(expected.substr(0, space));
  const auto timeline = parse_whole_number<std::uint64_t>(space == std::string_view::npos ? "" : expected.substr(space + 1));
  if (!cluster || !timeline)
    return ApiError{Code::invalid_argument, "conclave: Conclave-Timeline must be a cluster id and a timeline id; 0 stands for any"};
  // The request would wait for a leader, and then be applied in whatever timeline that leader draws.
  if (*timeline != 0 && own.timeline.is_zero()) return api_error(Errc::no_leader, {});
  const auto differ = [](std::uint64_t one, std::uint64_t other) { return one != 0 && other != 0 && one != other; };
  if (differ(*cluster, own.cluster.value()) || differ(*timeline, own.timeline.value())) {
    return ApiError{Code::failed_precondition, "conclave: wrong cluster: this member belongs to cluster " + to_string(own.cluster) +
                                                   ", timeline " + to_string(own.timeline)};
  }
  return std::nullopt;
}

}  // namespace conclave::gateway
