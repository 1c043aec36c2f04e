#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "conclave/base/prng.hpp"
#include "conclave/discovery_core/dns_names.hpp"

/// A DNS zone built from the registered services, without I/O. These names exist below its origin:
///
///     NAME.service          A, AAAA, SRV, TXT of the instances that accept traffic
///     TAG.NAME.service      only instances with the tag
///     _ANY._tcp.NAME...     the same as NAME..., for clients that look up SRV records in the style of RFC 2782
///     NAME.service.DC       only instances with the metadata `dc = DC`
///     HEX.addr              an instance's address: the target of SRV
///     ns                    this server
namespace conclave::discovery {

/// The labels of a name, leftmost first, in lower case and without the root. A label may have any bytes.
using Labels = std::vector<std::string>;
[[nodiscard]] Labels labels_from(std::string_view dotted);
[[nodiscard]] std::string lower_case(std::string_view text);

enum class RecordType : std::uint16_t { a = 1, ns = 2, soa = 6, ptr = 12, txt = 16, aaaa = 28, srv = 33 };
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
  /// The bytes of an address; the target of NS and PTR, or the strings of TXT.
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
  DnsZone(Labels origin, std::vector<std::string> own_addresses) : origin_(std::move(origin)), own_(std::move(own_addresses)) {}

  /// Applies a change to a key below services_prefix; a null value is a deletion. Other keys are ignored.
  void apply(std::string_view key, const std::string* value);
  /// Sets the SOA serial, which must increase with each change.
  void set_serial(std::uint32_t serial) { serial_ = serial; }
  [[nodiscard]] std::size_t size() const { return count_; }

  /// The answer lists at most `answers_max` instances, in weighted random order.
  [[nodiscard]] DnsAnswer answer(const Labels& name, std::uint16_t type, Prng& random) const;

 private:
  struct Endpoint {
    std::string address;  ///< bytes, or empty if `host` is a name
    Labels host;
    std::uint16_t port = 0;
    std::uint64_t weight = 1;
    bool accepts_traffic = false;
    std::vector<std::string> tags;
    std::string data_center;
    std::vector<std::string> texts;
  };
  using Endpoints = std::map<std::string, Endpoint>;  ///< by key
  struct Wanted {
    std::string service, tag, data_center;
  };

  void erase(const std::string& service, const std::string& key);
  [[nodiscard]] DnsAnswer in_zone(const Labels& words, std::uint16_t type, Prng& random) const;
  [[nodiscard]] DnsAnswer of_service(const Wanted& wanted, std::uint16_t type, Prng& random) const;
  [[nodiscard]] DnsAnswer of_address(const std::string& hex, std::uint16_t type) const;
  [[nodiscard]] DnsAnswer reverse(const Labels& name, std::uint16_t type) const;
  [[nodiscard]] DnsAnswer nothing(ResponseCode code) const;
  [[nodiscard]] DnsRecord soa() const;
  [[nodiscard]] Labels below(Labels words) const;

  Labels origin_;
  std::vector<std::string> own_;
  std::map<std::string, Endpoints, std::less<>> services_;                ///< by name in lower case
  std::map<std::string, std::map<std::string, std::size_t>> at_address_;  ///< instance counts by address and service
  std::size_t count_ = 0;
  std::uint32_t serial_ = 0;
};

/// The most instances in one answer. This many IPv4 addresses fit into a packet that is not fragmented.
inline constexpr std::size_t answers_max = 64;

}  // namespace conclave::discovery
