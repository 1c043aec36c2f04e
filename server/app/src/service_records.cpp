#include "service_records.hpp"

#include <arpa/nameser.h>
#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>

#include <algorithm>
#include <array>
#include <tuple>

namespace conclave::app {
namespace {

constexpr std::size_t srv_head_bytes = 6;  // priority, weight and port stand before the target

Result<ServiceRecord> read_record(const ns_msg& message, const ns_rr& record, const std::string& name) {
  std::array<char, NS_MAXDNAME> host{};
  const unsigned char* const data = ns_rr_rdata(record);
  const bool whole = ns_rr_rdlen(record) > srv_head_bytes &&
                     ::dn_expand(ns_msg_base(message), ns_msg_end(message), data + srv_head_bytes, host.data(), host.size()) > 0;
  if (!whole || host[0] == '\0') return fail(Errc::malformed, "cannot parse an SRV record of " + name);
  return ServiceRecord{host.data(), static_cast<std::uint16_t>(ns_get16(data + 4))};
}

}  // namespace

Result<std::vector<ServiceRecord>> find_service(const std::string& name) {
  std::array<unsigned char, NS_MAXMSG> answer{};
  const int size = ::res_query(name.c_str(), ns_c_in, ns_t_srv, answer.data(), answer.size());
  if (size < 0) {
    const bool none = h_errno == HOST_NOT_FOUND || h_errno == NO_DATA;
    return fail(none ? Errc::key_not_found : Errc::io_error,
                name + ": " + (none ? "there are no SRV records" : ::hstrerror(h_errno)));
  }
  ns_msg message;
  if (::ns_initparse(answer.data(), std::min<int>(size, answer.size()), &message) != 0)
    return fail(Errc::malformed, "cannot parse the DNS response for " + name);
  std::vector<ServiceRecord> found;
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record;
    if (::ns_parserr(&message, ns_s_an, i, &record) != 0) return fail(Errc::malformed, "cannot parse the DNS response for " + name);
    if (ns_rr_type(record) != ns_t_srv) continue;
    auto one = read_record(message, record, name);
    if (!one.has_value()) return fail(one.error());
    found.push_back(std::move(*one));
  }
  if (found.empty()) return fail(Errc::key_not_found, name + ": there are no SRV records");
  std::ranges::sort(found, {}, [](const ServiceRecord& each) { return std::tie(each.host, each.port); });
  return found;
}

}  // namespace conclave::app
