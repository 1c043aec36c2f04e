#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "conclave/base/prng.hpp"
#include "conclave/discovery_core/dns_names.hpp"
#include "conclave/discovery_core/name_tree.hpp"
#include "conclave/discovery_core/services.hpp"
#include "conclave/recipes_core/service_record.hpp"

/// A DNS zone built from the registered services, without I/O. These names exist below its origin:
///
///     NAME.service          A, AAAA, SRV, TXT of the instances that accept traffic
///     TAG.NAME.service      only instances with the tag
///     _ANY._tcp.NAME...     the same as NAME..., for clients that look up SRV records in the style of RFC 2782
///     NAME.service.DC       only instances with the metadata `dc = DC`
///     HEX.addr              an instance's address: the target of SRV
///     ns                    this server
///
/// NAME, TAG and DC may contain dots. The parents of these names exist too, without records (RFC 8020).
namespace conclave::discovery {

/// The labels of a name, leftmost first, in lower case and without the root. A label may have any bytes.
using Labels = std::vector<std::string>;
[[nodiscard]] Labels labels_from(std::string_view dotted);
[[nodiscard]] std::string lower_case(std::string_view text);

enum class RecordType : std::uint16_t { a = 1, ns = 2, cname = 5, soa = 6, ptr = 12, txt = 16, aaaa = 28, srv = 33 };
enum class ResponseCode : std::uint8_t { ok = 0, malformed = 1, failed = 2, no_such_name = 3, not_implemented = 4, refused = 5 };

struct SrvData {
  std::uint16_t port = 0;
  std::uint16_t weight = 0;
  Labels target;
};
struct SoaData {
  Labels server, contact;
  std::uint32_t serial = 0;
};
struct DnsRecord {
  std::optional<Labels> owner;  ///< empty: the name in the query
  RecordType type = RecordType::a;
  /// The bytes of an address; the target of NS, CNAME and PTR, or the strings of TXT.
  std::variant<std::string, std::vector<std::string>, SrvData, SoaData> data{};
};
struct DnsAnswer {
  ResponseCode code = ResponseCode::ok;
  bool authoritative = true;
  std::vector<DnsRecord> answers, authority, additional;
};

class DnsZone {
 public:
  /// `own_addresses` are this server's addresses, in the form of address_bytes().
  DnsZone(Labels origin, std::vector<std::string> own_addresses);

  /// Applies a change to a key below services_prefix; a null value is a deletion. Other keys are ignored. Returns the instance's
  /// host name, if it has one instead of an IP address.
  std::string apply(std::string_view key, const std::string* value, Standing standing = Standing::live);
  /// Sets what a host name resolves to, for as long as an instance has that name. Returns whether anything changed.
  bool set_host_addresses(const std::string& host, const std::vector<std::string>& addresses);
  [[nodiscard]] bool has_host(const std::string& host) const { return hosts_.contains(host); }
  /// Sets the SOA serial, which must increase with each change.
  void set_serial(std::uint32_t serial) { serial_ = serial; }
  [[nodiscard]] std::size_t size() const { return count_; }
  /// What cannot be served and why, by the instance's key.
  [[nodiscard]] std::map<std::string, std::string> problems() const;

  /// Whether the name is the origin or lies below it.
  [[nodiscard]] bool contains(const Labels& name) const;
  /// The answer lists at most `answers_max` records, in weighted random order. A host name is replaced by its addresses; if no
  /// instance has a known address, the answer is a CNAME to one of the host names.
  [[nodiscard]] DnsAnswer answer(const Labels& name, std::uint16_t type, Prng& random) const;
  /// The IP addresses of the instances that accept traffic at a name; nothing if the name is outside the zone. Host names are not
  /// followed, so there are no loops.
  [[nodiscard]] std::optional<std::vector<std::string>> addresses_at(const Labels& name) const;

 private:
  struct Endpoint {
    std::string address;  ///< bytes; empty if there is a `host`, or if the address cannot be served
    std::string host;
    std::uint16_t port = 0;
    std::uint64_t weight = 1;
    bool accepts_traffic = false;
    Standing standing = Standing::live;
    std::vector<std::string> tags;
    std::string data_center;
    std::vector<std::string> texts;
  };
  using Endpoints = std::map<std::string, Endpoint>;  ///< by key
  using Selection = std::vector<const Endpoint*>;
  using Words = std::span<const std::string>;  ///< the labels of a name without the origin
  struct Host {
    std::size_t instances = 0;
    std::vector<std::string> addresses;
  };

  void erase(const std::string& service, const std::string& key);
  [[nodiscard]] Endpoint endpoint_of(const std::string& service, const recipes::core::ServiceRecord& record,
                                     std::string& problems) const;
  [[nodiscard]] static std::vector<std::string> names_of(const std::string& service, const Endpoint& endpoint);

  [[nodiscard]] DnsAnswer in_zone(Words words, std::uint16_t type, Prng& random) const;
  [[nodiscard]] Selection select(Words words) const;
  [[nodiscard]] std::span<const std::string> addresses_of(const Endpoint& endpoint) const;
  [[nodiscard]] DnsAnswer of_instances(Selection instances, std::uint16_t type, bool allows_alias, Prng& random) const;
  [[nodiscard]] DnsAnswer address_records(Selection instances, RecordType type, Prng& random) const;
  [[nodiscard]] DnsAnswer srv_records(Selection instances, Prng& random) const;
  [[nodiscard]] DnsAnswer of_address(const std::string& hex, std::uint16_t type) const;
  [[nodiscard]] DnsAnswer reverse(const Labels& name, std::uint16_t type) const;
  [[nodiscard]] DnsAnswer nothing(ResponseCode code) const;
  [[nodiscard]] DnsRecord soa() const;
  [[nodiscard]] Labels below(Labels words) const;

  Labels origin_;
  std::string service_domain_;  ///< "service." and the origin
  std::vector<std::string> own_;
  std::map<std::string, Endpoints, std::less<>> services_;                ///< by name in lower case
  std::map<std::string, std::map<std::string, std::size_t>> at_address_;  ///< instance counts by address and service
  std::map<std::string, Host> hosts_;
  NameTree names_;                               ///< the names of all instances, without the origin
  std::map<std::string, std::string> problems_;  ///< by key
  std::size_t count_ = 0;
  std::uint32_t serial_ = 0;
};

/// The most instances in one answer. This many IPv4 addresses fit into a packet that is not fragmented.
inline constexpr std::size_t answers_max = 64;

}  // namespace conclave::discovery
