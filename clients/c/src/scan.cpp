#include "conclave/c/scan.h"

#include "client.hpp"
#include "conclave/range_scan.hpp"
#include "reply.hpp"

using namespace conclave::c;

extern "C" conclave_code conclave_scan(conclave_client* client, conclave_keys keys, bool keys_only, conclave_scan_callback each,
                                       void* user, int64_t timeout_ms, conclave_revision* revision, conclave_error* error) {
  return guarded(error, [&] {
    Arguments in;
    in.require(client != nullptr, "client is NULL");
    in.require(each != nullptr, "the callback is NULL");
    const conclave::Keys wanted = in.keys(keys);
    const conclave::CallOptions call{in.timeout(timeout_ms), {}, bound_stop()};
    if (const auto why = in.error() ? in.error() : refusal(client, true)) return report(error, *why);
    conclave::RangeScan scan(client->client, wanted, {.keys_only = keys_only}, call);
    for (const auto& kv : scan) {
      if (!kv) return report(error, kv.error());
      const conclave_kv lent = kv_of(*kv);
      if (!each(user, &lent)) break;
    }
    if (revision != nullptr) *revision = scan.revision().value();
    return report_success(error);
  });
}
