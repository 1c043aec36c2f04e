#include <absl/strings/str_join.h>

#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <functional>

#include "conclave/base/address.hpp"
#include "conclave/http/unix_socket.hpp"
#include "doctor.hpp"

namespace conclave::lifecycle {
namespace {

/// A name that does not resolve counts as reachable.
bool is_reachable_from_other_machines(const std::string& listen) {
  if (listen.empty() || listen.starts_with(http::unix_prefix)) return false;
  const auto address = parse_address(listen, true);
  if (!address) return true;
  asio::io_context io;
  std::error_code failed;
  const auto found = asio::ip::tcp::resolver(io).resolve(address->host, "0", asio::ip::tcp::resolver::numeric_service, failed);
  return failed || std::ranges::any_of(found, [](const auto& entry) { return !entry.endpoint().address().is_loopback(); });
}

}  // namespace

std::optional<std::string> open_access_problem(const Options& options, const OwnView& view) {
  if (!view.administrators || view.administrators->access_control) return std::nullopt;
  std::vector<std::string> open = options.plain_http;
  if (options.client_tls.trusted_ca_file.empty()) {
    open.insert(open.end(), {options.listen_client, options.listen_http});
    open.insert(open.end(), options.more_http.begin(), options.more_http.end());
  }
  std::erase_if(open, std::not_fn(is_reachable_from_other_machines));
  if (open.empty()) return std::nullopt;
  return view.self.name + " lets anybody who reaches " + absl::StrJoin(open, " or ") +
         " read and write all keys; turn on access control, or serve only TLS with --trusted-ca-file, or listen on loopback. If "
         "the "
         "network keeps strangers out, pass --accept open-access";
}

}  // namespace conclave::lifecycle
