#include "conclave/backup/copy_file.hpp"

#include "conclave/backup/whole_file.hpp"

namespace conclave::backup {
namespace {

Unexpected in_file(const std::filesystem::path& path, const Error& why) {
  const std::string name = path.string();
  return fail(why.code, why.context.find(name) == std::string::npos ? name + ": " + why.context : why.context);
}

}  // namespace

Result<Labels> read_labels(const std::filesystem::path& path) {
  const auto tail = read_tail(path, sealed_header_bytes + sealed_block_bytes);
  if (!tail) return fail(tail.error());
  auto labels = read_end(tail->bytes, tail->size);
  if (!labels) return in_file(path, labels.error());
  return labels;
}

Result<CopyTotals> verify_copy(const std::filesystem::path& path, const Key* key) {
  SealedReader reader(key);
  CopyCheck check;
  const auto on_data = [&](ByteView data) { return check.feed(data); };
  if (auto read = read_pieces(path, [&](ByteView piece) { return reader.feed(piece, on_data); }); !read)
    return in_file(path, read.error());
  if (auto whole = reader.finish(); !whole) return in_file(path, whole.error());
  auto totals = check.finish();
  if (!totals) return in_file(path, totals.error());
  return totals;
}

}  // namespace conclave::backup
