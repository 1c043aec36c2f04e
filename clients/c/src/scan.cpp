#include "conclave/c/scan.h"

#include "client.hpp"
#include "conclave/client_loop.hpp"
#include "conclave/range_scan.hpp"
#include "kv.hpp"
#include "reply.hpp"

namespace conclave::c {
namespace {

/// A scan that gives its pages to a tag. Only one page is asked for at a time, so nothing here needs a lock.
struct TaggedScan : std::enable_shared_from_this<TaggedScan> {
  void read_page() {
    const bool posted = loop->post([self = shared_from_this()] {
      self->loop->submit_within(
          Request(self->request), self->timeout, [self](Result<Reply> page) { self->give(std::move(page)); }, self->stop);
    });
    if (!posted) give(fail(loop->why_closed()));
  }
  void give(Result<Reply> outcome) {
    auto page = reply_of(std::move(outcome));
    conclave_error error;
    page ? report_success(&error) : report(&error, page.error());
    conclave_reply* const reply = page ? page->release() : nullptr;
    Completion completion = reply_completion(&error, reply);
    completion.fields.last = true;
    if (reply != nullptr) {
      const Revision at = std::get<RangeOp>(request.query).at;
      if (!at.is_zero()) completion.fields.revision = at.value();
      completion.fields.last = !move_past(*reply);
    }
    conclave_reply_free(reply);
    deliver(user, std::move(completion));
  }
  /// False after the last page.
  bool move_past(const conclave_reply& reply) {
    Response<RangeResult> page;
    page.header = reply.source.header;
    page.more = reply.more;
    page.next_key = Arguments().bytes(reply.next_key, "the next key");
    auto next = next_page(std::get<RangeOp>(request.query), page);
    if (!next) return false;
    // Another member may serve the next page, and has to have this revision.
    request.consistency = Consistency::at_least_revision;
    request.revision = next->at;
    request.query = std::move(*next);
    return true;
  }

  std::shared_ptr<ClientLoop> loop;
  Read request;
  std::optional<std::chrono::milliseconds> timeout;
  std::stop_token stop;
  void* user = nullptr;
};

conclave_code begin_scan(conclave_client* client, const conclave_keys& keys, const conclave_range_options* options,
                         std::int64_t timeout_ms, conclave_tag tag) {
  Arguments in;
  in.require(client != nullptr, "client is NULL");
  const auto scan = std::make_shared<TaggedScan>();
  scan->request = range_read(in, keys, options);
  scan->timeout = in.timeout(timeout_ms);
  auto& range = std::get<RangeOp>(scan->request.query);
  in.require(range.sort_target == SortTarget{} && range.sort_order == SortOrder::ascending && !range.count_only,
             "a scan gives keys in ascending order: it cannot sort or only count them");
  if (range.limit_bytes == 0) range.limit_bytes = std::uint64_t{1} << 20U;
  if (const auto why = in.error() ? in.error() : refusal(client, false)) return report(nullptr, *why);
  if (const auto why = check_tag(tag)) return report(nullptr, *why);
  scan->loop = client->client.loop()->recipe_loop();
  scan->user = conclave_tag_user(tag);
  scan->stop = open_tag(scan->user, TagUse::stream, {.on_all_seen = [scan] { scan->read_page(); }});
  scan->read_page();
  return CONCLAVE_OK;
}

}  // namespace
}  // namespace conclave::c

using namespace conclave::c;

extern "C" conclave_code conclave_scan_begin(conclave_client* client, conclave_keys keys, const conclave_range_options* options,
                                             int64_t timeout_ms, conclave_tag tag) {
  return guarded(nullptr, [&] { return begin_scan(client, keys, options, timeout_ms, tag); });
}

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
