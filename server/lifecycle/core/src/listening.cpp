#include "listening.hpp"
#include <algorithm>
#include "conclave/base/address.hpp"

namespace conclave::lifecycle {
namespace {

// Both follow from transport::Limits, and must not fall below what the oldest supported peer needs.

/// The pause of a peer after a refused connection.
constexpr Duration redial_pause_max = seconds(1);
/// A machine that was down has refused nothing. Its peer sends the last SYN after 3 s, and gives that attempt up after 5 s.
constexpr Duration unanswered_dial_max = seconds(2);
constexpr Duration handshake_allowance = milliseconds(500);

bool is_on_loopback(const std::string& address) {
  const auto parsed = parse_address(address);
  return parsed && (parsed->host.starts_with("127.") || parsed->host == "::1" || parsed->host == "localhost");
}

}  // namespace

Duration listening_time(const Config& config) {
  if (config.start.list == StartRules::List::self && !config.peer_address_given) return {};
  if (!is_on_loopback(config.peer_address)) return unanswered_dial_max + redial_pause_max + handshake_allowance;
  // Test suites start such a cluster for each test. It lies on one machine, and every member that it names has responded.
  if (config.start.waits_for_all && config.restore_from.empty()) return {};
  return redial_pause_max + handshake_allowance;
}

bool counts_on(const ListedMember& self, const peering::PeerAnswer& visitor) {
  if (!visitor.report) return false;
  const PeerReport& report = *visitor.report;
  if (runs_engine(report.state)) return report.asker_listed && !report.asker_connected;
  const auto is_self = [&](const PeerReport::Voter& voter) {
    return voter.name == self.name && voter.peer_address == self.peer_address;
  };
  // Damaged data cannot show its members.
  return report.state == MemberState::damaged ||
         (report.state == MemberState::closed && std::ranges::any_of(report.voters, is_self));
}

}  // namespace conclave::lifecycle
