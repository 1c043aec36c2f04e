#pragma once

#include <string>
#include <utility>

#include "conclave/peering/inquiry.hpp"

/// Histories and the answers of peers, for the tests of the evidence, the doctor and the life cycle.
namespace conclave::test {

inline History founded(std::uint64_t cluster, std::uint64_t timeline = 0) {
  return {{ClusterId(cluster), TimelineId(timeline)}, origin::Founded{}};
}

inline void set_recovered(StateCopy& copy, bool is_recovered = true) {
  copy.history.origin = decode_origin(copy.history.fork(), is_recovered);
}

inline void set_branch(StateCopy& copy, BranchPoint branch) {
  Fork fork = copy.history.fork();
  fork.branch = branch;
  copy.history.origin = decode_origin(fork, copy.history.is_recovered());
}

inline peering::PeerAnswer responding(std::string name, const PeerReport& report, HistoryId history = {}) {
  return {std::move(name), peering::PeerResponse{report, history}};
}

inline peering::PeerAnswer timed_out(std::string name, peering::ProbeFailure::Kind kind = peering::ProbeFailure::Kind::absent) {
  return peering::no_answer(std::move(name), "timed out", kind);
}

}  // namespace conclave::test
