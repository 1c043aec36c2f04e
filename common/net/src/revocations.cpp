#include "conclave/net/revocations.hpp"

#include <algorithm>
#include <ctime>
#include <set>
#include <string>

#include "certificate_rules.hpp"
#include "conclave/base/crc32c.hpp"
#include "conclave/base/hex.hpp"

namespace conclave::net {

Result<RevocationSummary> summarize_revocations(const TlsRules& rules) {
  const auto loaded = CertificateRules::load(rules);
  if (!loaded) return fail(loaded.error());
  RevocationSummary summary;
  std::set<std::string> serials;
  for (const auto& list : loaded->lists()) {
    if (std::tm issued{}; ASN1_TIME_to_tm(X509_CRL_get0_lastUpdate(list.get()), &issued) == 1)
      summary.issued = std::max<std::int64_t>(summary.issued, ::timegm(&issued));
    const auto* entries = X509_CRL_get_REVOKED(list.get());  // null, with a count of -1, in an empty list
    for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i) {
      const ASN1_INTEGER* serial = X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i));
      const unsigned char* bytes = ASN1_STRING_get0_data(serial);
      serials.emplace(bytes, bytes + ASN1_STRING_length(serial));
    }
  }
  for (const std::string& serial : serials) {
    summary.serials.push_back(to_hex(serial));
    summary.checksum = crc32c(serial + ",", summary.checksum);
  }
  return summary;
}

}  // namespace conclave::net
