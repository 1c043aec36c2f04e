#include "origins.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <set>

#include "conclave/http_core/origin.hpp"

namespace conclave::monitoring {
namespace {

bool is_plain(char byte) {
  const bool letter = (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z');
  return letter || (byte >= '0' && byte <= '9') || std::string_view(".:-[]").find(byte) != std::string_view::npos;
}

/// What a policy says for an origin.
std::string source_of(const std::string& origin) {
  const std::size_t begin = origin.find('[');
  return begin == std::string::npos ? origin : origin.substr(0, begin) + "*" + origin.substr(origin.find(']') + 1);
}

}  // namespace

std::string origin_of(std::string_view address, bool tls) {
  std::string host(address.substr(0, address.rfind(':')));
  std::string port(address.substr(host.size()));
  std::ranges::transform(host, host.begin(),
                         [](char byte) { return byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte + 32) : byte; });
  in6_addr six{};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (host.starts_with('[') && inet_pton(AF_INET6, host.substr(1, host.size() - 2).c_str(), &six) == 1 &&
      inet_ntop(AF_INET6, &six, text.data(), text.size()) != nullptr)
    host = std::string("[") + text.data() + "]";
  if (port == (tls ? ":443" : ":80")) port.clear();
  return (tls ? "https://" : "http://") + host + port;
}

std::vector<std::string> origins_of(const raft::Membership& membership, bool tls) {
  std::vector<std::string> origins;
  for (const raft::Member& member : membership.members) {
    const std::string& address = member.http_address;
    if (!address.empty() && std::ranges::all_of(address, is_plain)) origins.push_back(origin_of(address, tls));
  }
  return origins;
}

http::Fields page_fields(const std::vector<std::string>& members) {
  std::set<std::string> sources;
  for (const std::string& origin : members) sources.insert(source_of(origin));
  std::string connect = "'self'";
  for (const std::string& source : sources) connect += " " + source;
  return {{"Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src " +
                                          connect + "; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
          {"X-Content-Type-Options", "nosniff"},
          {"X-Frame-Options", "DENY"},
          {"Referrer-Policy", "no-referrer"},
          {"Cache-Control", "no-cache"}};
}

http::Fields reader_fields(std::string_view origin, const std::vector<std::string>& members, const std::vector<std::string>& cors) {
  const bool member = std::ranges::find(members, origin) != members.end();
  const bool allowed = http::is_listed(cors, origin);
  if (origin.empty() || (!member && !allowed)) return {};
  http::Fields fields = {{"Access-Control-Allow-Origin", std::string(origin)}, {"Vary", "Origin"}};
  // Members that ask for certificates are shown the one the browser has; pages of strangers are not given that.
  if (member) fields.add("Access-Control-Allow-Credentials", "true");
  return fields;
}

}  // namespace conclave::monitoring
