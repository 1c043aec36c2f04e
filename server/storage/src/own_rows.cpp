#include "own_rows.hpp"

namespace conclave::storage::own_rows {

Result<void> scan(WtCursor& cursor, const std::string& prefix, ByteView from,
                  const std::function<Result<bool>(ByteView key, ByteView value)>& visit) {
  const std::string first = prefix + std::string(from);
  cursor.set_key(first);
  Result<bool> more = cursor.seek();
  while (more && *more && cursor.text_key().starts_with(prefix)) {
    more = visit(cursor.text_key().substr(prefix.size()), cursor.value());
    if (more && *more) more = cursor.next();
  }
  cursor.reset();
  return more ? Result<void>() : fail(more.error());
}

Result<void> write(WtSession& session, WtCursor& cursor, std::span<const std::pair<std::string, std::string>> puts,
                   std::span<const std::string> removals) {
  if (puts.empty() && removals.empty()) return {};
  auto written = in_transaction(session, "cannot write the state", [&](WtTransaction& transaction) {
    for (const auto& put : puts) {
      transaction.run([&] {
        cursor.set_key(put.first);
        return cursor.put(put.second);
      });
    }
    for (const std::string& key : removals) {
      transaction.run([&] {
        cursor.set_key(key);
        return cursor.remove();
      });
    }
  });
  cursor.reset();
  return written;
}

}  // namespace conclave::storage::own_rows
