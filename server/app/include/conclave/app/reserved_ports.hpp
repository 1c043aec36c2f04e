#pragma once

#include <string>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/options/options.hpp"

namespace conclave::app {

/// The ports that the system chose for listen addresses with port 0. A member closes and opens its listeners when it goes from
/// waiting to serving, and must know its ports before it advertises them. So each port stays bound to a socket that never listens,
/// which lets the member's listeners bind it too, and keeps the system from choosing it again.
class ReservedPorts {
 public:
  ReservedPorts() = default;
  ~ReservedPorts();
  ReservedPorts(const ReservedPorts&) = delete;
  ReservedPorts& operator=(const ReservedPorts&) = delete;

  /// Replaces port 0 in the advertised addresses, and in the listen addresses behind them. Errors name the address.
  [[nodiscard]] Result<void> fill_in(options::Options& options);

 private:
  [[nodiscard]] Result<void> reserve(std::string& address);

  std::vector<int> descriptors_;
};

}  // namespace conclave::app
