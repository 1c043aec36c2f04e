#include "conclave/transport/counters.hpp"

#include <algorithm>

namespace conclave::transport {

std::string_view name_of(Refusal refusal) {
  switch (refusal) {
    case Refusal::tls_failed: return "tls_failed";
    case Refusal::plain_on_tls: return "plain_on_tls";
    case Refusal::tls_on_plain: return "tls_on_plain";
    case Refusal::handshake_timeout: return "handshake_timeout";
    case Refusal::malformed: return "malformed";
    case Refusal::too_large: return "too_large";
    case Refusal::cut_frame: return "cut_frame";
    case Refusal::wrong_cluster: return "wrong_cluster";
    case Refusal::wrong_member: return "wrong_member";
    case Refusal::version_mismatch: return "version_mismatch";
    case Refusal::too_many: return "too_many";
    case Refusal::slow: return "slow";
    case Refusal::silent: return "silent";
  }
  return "refused";
}

void PeerCounters::count_round_trip(Duration took) {
  ++round_trips[static_cast<std::size_t>(std::ranges::lower_bound(round_trip_bounds, took) - round_trip_bounds.begin())];
  round_trips_sum += took;
}

}  // namespace conclave::transport
