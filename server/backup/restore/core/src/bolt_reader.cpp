#include "conclave/restore_core/bolt_reader.hpp"

#include <bit>

#include "conclave/base/little_endian.hpp"

namespace conclave::restore {
namespace {

constexpr std::size_t page_header_bytes = 16;
constexpr std::size_t element_bytes = 16;
constexpr std::size_t bucket_header_bytes = 16;
constexpr std::size_t meta_summed_bytes = 56;
constexpr std::size_t page_bytes_min = 512;
constexpr std::size_t tree_depth_max = 64;
constexpr std::size_t buckets_max = 1000;
constexpr std::uint16_t branch_flag = 1;
constexpr std::uint16_t leaf_flag = 2;
constexpr std::uint32_t bucket_flag = 1;

Unexpected bad_page(std::uint64_t page, const std::string& what) {
  return fail(Errc::corruption, "page " + std::to_string(page) + " " + what);
}

struct BoltMeta {
  std::size_t page_bytes = 0;
  ByteView root;  // a bucket header
  std::uint64_t pages = 0;
  std::uint64_t transaction = 0;
};

Result<BoltMeta> read_bolt_meta(ByteView file, std::uint64_t page, std::size_t offset) {
  if (file.size() < offset + page_bytes_min) return fail(Errc::corruption, "the file is truncated");
  const ByteView meta = file.substr(offset + page_header_bytes);
  std::uint64_t sum = 14695981039346656037ULL;  // FNV-1a
  for (const char byte : meta.substr(0, meta_summed_bytes)) sum = (sum ^ static_cast<unsigned char>(byte)) * 1099511628211ULL;
  if (get_little_endian<std::uint32_t>(meta, 0) != 0xED0CDAED || get_little_endian<std::uint64_t>(meta, meta_summed_bytes) != sum)
    return bad_page(page, "is not a valid meta page");
  if (const auto version = get_little_endian<std::uint32_t>(meta, 4); version != 2)
    return fail(Errc::version_mismatch, "the file has bbolt's format " + std::to_string(version) + "; only format 2 is supported");
  const std::size_t page_bytes = get_little_endian<std::uint32_t>(meta, 8);
  if (page_bytes < page_bytes_min || !std::has_single_bit(page_bytes)) return bad_page(page, "has an invalid page size");
  return BoltMeta{page_bytes, meta.substr(16, bucket_header_bytes), get_little_endian<std::uint64_t>(meta, 40),
                  get_little_endian<std::uint64_t>(meta, 48)};
}

}  // namespace

/// One pass over the B+tree of a bucket. A sound tree has each page once, so a budget of all pages ends any cycle.
class BoltView::Walk {
 public:
  enum class Items : std::uint8_t { buckets, values, values_of_last_page };

  Walk(const BoltView& file, Items items, const Visit& visit)
      : file_(file), items_(items), visit_(visit), pages_left_(file.pages_.size() / file.page_bytes_) {}

  /// A small bucket has no root page: its only leaf follows the header.
  Result<void> bucket(ByteView header) {
    if (header.size() < bucket_header_bytes) return fail(Errc::corruption, "a bucket has no header");
    if (const auto root = get_little_endian<std::uint64_t>(header, 0); root != 0) return descend(root, 0);
    const ByteView page = header.substr(bucket_header_bytes);
    if (page.size() < page_header_bytes || get_little_endian<std::uint16_t>(page, 8) != leaf_flag)
      return fail(Errc::corruption, "an inline bucket has no leaf");
    return elements(0, page, 0);
  }

 private:
  Result<void> descend(std::uint64_t id, std::size_t depth) {
    const std::size_t total = file_.pages_.size() / file_.page_bytes_;
    if (id < 2 || id >= total) return bad_page(id, "is outside of the database");
    const ByteView start = file_.pages_.substr(id * file_.page_bytes_);
    if (get_little_endian<std::uint64_t>(start, 0) != id) return bad_page(id, "has the header of another page");
    const std::uint64_t count = std::uint64_t{get_little_endian<std::uint32_t>(start, 12)} + 1;
    if (count > total - id) return bad_page(id, "extends beyond the database");
    if (count > pages_left_ || depth > tree_depth_max) return bad_page(id, "is part of a cycle");
    pages_left_ -= count;
    return elements(id, start.substr(0, count * file_.page_bytes_), depth);
  }

  Result<void> elements(std::uint64_t id, ByteView page, std::size_t depth) {
    const auto flags = get_little_endian<std::uint16_t>(page, 8);
    const std::size_t count = get_little_endian<std::uint16_t>(page, 10);
    if (page_header_bytes + count * element_bytes > page.size()) return bad_page(id, "has more elements than fit");
    if (flags == leaf_flag) return leaf(id, page, count);
    if (flags != branch_flag || count == 0) return bad_page(id, "is neither a branch nor a leaf");
    for (std::size_t i = items_ == Items::values_of_last_page ? count - 1 : 0; i < count; ++i) {
      const auto child = get_little_endian<std::uint64_t>(page, page_header_bytes + i * element_bytes + 8);
      if (auto done = descend(child, depth + 1); !done) return done;
    }
    return {};
  }

  /// Items must not overlap, or a small file could yield the same large value many times.
  Result<void> leaf(std::uint64_t id, ByteView page, std::size_t count) {
    std::uint64_t used = page_header_bytes + count * element_bytes;
    for (std::size_t i = 0; i < count; ++i) {
      const std::size_t at = page_header_bytes + i * element_bytes;
      const std::uint64_t begin = std::uint64_t{at} + get_little_endian<std::uint32_t>(page, at + 4);
      const std::uint64_t key_bytes = get_little_endian<std::uint32_t>(page, at + 8);
      const std::uint64_t value_bytes = get_little_endian<std::uint32_t>(page, at + 12);
      if (begin < used || begin + key_bytes + value_bytes > page.size()) return bad_page(id, "has an item outside of its place");
      used = begin + key_bytes + value_bytes;
      if (get_little_endian<std::uint32_t>(page, at) != (items_ == Items::buckets ? bucket_flag : 0))
        return bad_page(id, "has an item of the wrong kind");
      const ByteView key = page.substr(begin, key_bytes);
      if (key <= last_key_) return bad_page(id, "has keys out of order");
      last_key_ = key;
      if (auto done = visit_(key, page.substr(begin + key_bytes, value_bytes)); !done) return done;
    }
    return {};
  }

  const BoltView& file_;
  Items items_;
  const Visit& visit_;
  std::uint64_t pages_left_;
  ByteView last_key_;  // bbolt has no empty key
};

/// bbolt falls back to the older meta page if the newer one is damaged. That would silently give an older state, so both must
/// verify.
Result<BoltView> BoltView::open(ByteView file) {
  const auto first = read_bolt_meta(file, 0, 0);
  if (!first) return fail(first.error());
  const auto second = read_bolt_meta(file, 1, first->page_bytes);
  if (!second) return fail(second.error());
  const BoltMeta& meta = second->transaction > first->transaction ? *second : *first;
  if (meta.pages > file.size() / meta.page_bytes)
    return fail(Errc::corruption, "the file is truncated: it has " + std::to_string(file.size() / meta.page_bytes) + " of " +
                                      std::to_string(meta.pages) + " pages");
  BoltView view;
  view.page_bytes_ = meta.page_bytes;
  view.pages_ = file.substr(0, meta.pages * meta.page_bytes);
  const Visit add = [&view](ByteView name, ByteView header) -> Result<void> {
    if (view.buckets_.size() == buckets_max) return fail(Errc::corruption, "the file has too many buckets for a database of etcd");
    view.buckets_.emplace(name, header);
    return {};
  };
  if (auto listed = Walk(view, Walk::Items::buckets, add).bucket(meta.root); !listed) return fail(listed.error());
  return view;
}

Result<void> BoltView::scan(ByteView bucket, const Visit& visit) const {
  const auto found = buckets_.find(bucket);
  return found == buckets_.end() ? Result<void>() : Walk(*this, Walk::Items::values, visit).bucket(found->second);
}

Result<void> BoltView::scan_last_page(ByteView bucket, const Visit& visit) const {
  const auto found = buckets_.find(bucket);
  return found == buckets_.end() ? Result<void>() : Walk(*this, Walk::Items::values_of_last_page, visit).bucket(found->second);
}

}  // namespace conclave::restore
