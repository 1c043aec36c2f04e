#include "conclave/peering/oldest_peer.hpp"

#include <string>

#include "conclave/base/parse_number.hpp"

namespace conclave::peering {

bool is_release_too_old(std::string_view release) { return release.starts_with("0.") && leading_number(release.substr(2)) < 6; }

Error too_old(std::string_view member) {
  return {Errc::version_mismatch, std::string(member) +
                                      " runs a release older than 0.6.0; upgrade every member to 0.6.0 first, or stop all members "
                                      "and upgrade them together"};
}

}  // namespace conclave::peering
