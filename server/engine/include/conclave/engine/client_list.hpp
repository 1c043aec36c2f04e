#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

namespace conclave::engine {

enum class ClientProtocol : std::uint8_t { native, grpc, http };

/// What one client asks of a member. A client is a connection; over plain HTTP, where those are short, it is a user at a host.
struct ClientUsage {
  ClientProtocol protocol = ClientProtocol::native;
  std::string address;
  std::string user;
  // In the last minute. Bytes are those of writes, results and events, without the protocol's framing.
  std::uint64_t requests = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
  // Now.
  std::uint64_t watches = 0;
  std::uint64_t leases = 0;  ///< that this client was the last to grant or renew at this member
};

struct ClientList {
  static constexpr std::size_t listed_max = 1000;
  std::vector<ClientUsage> clients;  ///< the heaviest, by bytes and then by requests
  std::size_t total = 0;

  /// `Json` is a type of nlohmann's library, which this layer does not include.
  template <class Json>
  [[nodiscard]] std::string as_json() const {
    constexpr std::array names{"native", "grpc", "http"};
    Json rows = Json::array();
    for (const ClientUsage& client : clients) {
      rows.push_back({{"protocol", names.at(static_cast<std::size_t>(client.protocol))},
                      {"address", client.address},
                      {"user", client.user},
                      {"requests", client.requests},
                      {"bytes_in", client.bytes_in},
                      {"bytes_out", client.bytes_out},
                      {"watches", client.watches},
                      {"leases", client.leases}});
    }
    return Json{{"clients", rows}, {"total", total}}.dump(-1, ' ', false, Json::error_handler_t::replace);
  }
};

}  // namespace conclave::engine
