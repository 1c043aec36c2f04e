#include "listing.hpp"

#include "conclave/base/assert.hpp"
#include "conclave/recipes_core/cached_view.hpp"

namespace conclave::discovery {

recipes::core::Task<Result<PrefixListing>> list_prefix(client::Store& store, std::string prefix, Revision at,
                                                       recipes::core::Call call) {
  CONCLAVE_ASSERT(prefix.ends_with('/'));
  PrefixListing listing{at};
  Keys rest = Keys::prefix(prefix);
  while (true) {
    auto page = co_await recipes::core::execute<RangeResult>(store, Read{RangeOp{rest, listing.revision}}, call);
    if (!page) co_return fail(page.error());
    if (listing.revision.is_zero()) listing.revision = page->header.revision;
    for (KeyValue& row : page->kvs) {
      row.key.erase(0, prefix.size());
      listing.rows.push_back(std::move(row));
    }
    if (!page->more) co_return listing;
    rest = recipes::core::rest_of_prefix(page->next_key, prefix);
  }
}

}  // namespace conclave::discovery
