#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "conclave/client/session_core.hpp"
#include "conclave/protocol/limits.hpp"
#include "home.hpp"
#include "timelines.hpp"
#include "wire.hpp"

namespace conclave::client {

/// Refusals after which the same request may be sent again because nothing happened.
[[nodiscard]] constexpr bool worth_retrying(Errc code) {
  return code == Errc::not_leader || code == Errc::no_leader || code == Errc::dropped || code == Errc::overloaded ||
         code == Errc::shutting_down || code == Errc::membership_busy;
}

/// What the parts of one SessionCore share.
struct Shared {
  SessionOptions options;
  Prng prng;
  Instant now;
  std::vector<Action> actions;
  Encoder encoder;
  Timelines timelines{options.cluster};
  std::string last_link_error{};
  std::uint64_t wire_ids = 0;
  Home home{};  ///< of the user
  std::size_t request_bytes_max = protocol::request_bytes_max;  ///< as the member that greeted last has it
  bool replaced = false;                                        ///< the endpoints belong to another cluster
  ClientStats stats{};

  /// The id of a request on the wire; never used again.
  [[nodiscard]] std::uint64_t next_wire_id() { return ++wire_ids; }

  /// A pause that doubles with every step, between half of it and the whole.
  [[nodiscard]] Duration pause(std::uint32_t step) {
    const Duration whole = std::min(options.backoff_max, options.backoff_min * (std::int64_t{1} << std::min(step, 10U)));
    return prng.between(whole / 2, whole);
  }

  template <class One>
  void act(One&& action) {
    actions.emplace_back(std::forward<One>(action));
  }
};

}  // namespace conclave::client
