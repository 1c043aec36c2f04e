#include "conclave/gateway_core/bolt_file.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/little_endian.hpp"

namespace conclave::gateway {
namespace {

constexpr std::size_t bolt_page_bytes = 4096;
constexpr std::size_t page_head_bytes = 16;
constexpr std::size_t item_head_bytes = 16;
constexpr std::size_t output_bytes = 64 * 1024;
/// Items of more than an eighth of a page would leave much of it empty, so they share leaves of many pages.
constexpr std::size_t small_item_bytes_max = bolt_page_bytes / 8;
constexpr std::size_t large_leaf_bytes = 2 * output_bytes;
constexpr std::uint64_t free_list_page = 2;
constexpr std::uint64_t first_page = 3;

enum PageKind : std::uint16_t { branch_page = 1, leaf_page = 2, meta_page = 4, free_list = 16 };

void put_page_head(std::string& out, std::uint64_t page, PageKind kind, std::size_t items, std::size_t pages) {
  put_little_endian<std::uint64_t>(out, page);
  put_little_endian<std::uint16_t>(out, kind);
  put_little_endian<std::uint16_t>(out, static_cast<std::uint16_t>(items));
  put_little_endian<std::uint32_t>(out, static_cast<std::uint32_t>(pages - 1));
}

void fill_page(std::string& out) { out.resize((out.size() + bolt_page_bytes - 1) / bolt_page_bytes * bolt_page_bytes); }

std::size_t pages_for(std::size_t bytes) { return (bytes + bolt_page_bytes - 1) / bolt_page_bytes; }

std::size_t children_per_branch(const BoltBucket& bucket) {
  CONCLAVE_ASSERT(bucket.key_bytes_max <= bolt_page_bytes / 4);
  return (bolt_page_bytes - page_head_bytes) / (item_head_bytes + bucket.key_bytes_max);
}

std::uint64_t fnv_1a(std::string_view bytes) {
  std::uint64_t hash = 14695981039346656037ULL;
  for (const char byte : bytes) hash = (hash ^ static_cast<unsigned char>(byte)) * 1099511628211ULL;
  return hash;
}

/// The item headers of a leaf page, followed by their data. Each header stores its data's offset from the header itself.
class LeafItems {
 public:
  explicit LeafItems(std::size_t count) : data_offset_(count * item_head_bytes) {}

  void add(std::string_view key, std::string_view value, std::uint32_t flags = 0) {
    put_little_endian<std::uint32_t>(heads_, flags);
    put_little_endian<std::uint32_t>(heads_, static_cast<std::uint32_t>(data_offset_ + data_.size()));
    put_little_endian<std::uint32_t>(heads_, static_cast<std::uint32_t>(key.size()));
    put_little_endian<std::uint32_t>(heads_, static_cast<std::uint32_t>(value.size()));
    data_offset_ -= item_head_bytes;
    data_.append(key).append(value);
  }
  void put(std::string& out) const { out.append(heads_).append(data_); }
  [[nodiscard]] std::size_t bytes() const { return heads_.size() + data_.size(); }

 private:
  std::size_t data_offset_;  // from the next header to the start of the data
  std::string heads_;
  std::string data_;
};

}  // namespace

BoltFile::BoltFile(std::vector<BoltBucket> buckets) : end_(first_page), page_(first_page) {
  for (BoltBucket& bucket : buckets) plan(trees_.emplace_back(Tree{std::move(bucket), {}, 0}));
  ++end_;  // the root bucket
}

void BoltFile::plan(Tree& tree) {
  std::size_t used = page_head_bytes;
  Leaf leaf;
  const auto close = [&] {
    leaf.pages = pages_for(used);
    end_ += leaf.pages;
    tree.leaves.push_back(std::exchange(leaf, {}));
    used = page_head_bytes;
  };
  for (std::size_t item = 0; item < tree.bucket.count; ++item) {
    const std::size_t bytes = item_head_bytes + tree.bucket.bytes(item);
    if (leaf.items > 0 && used + bytes > (bytes <= small_item_bytes_max ? bolt_page_bytes : large_leaf_bytes)) close();
    used += bytes;
    ++leaf.items;
  }
  if (leaf.items > 0 || tree.leaves.empty()) close();
  const std::size_t branch_children_max = children_per_branch(tree.bucket);
  for (std::size_t level = tree.leaves.size(); level > 1;) {
    level = (level + branch_children_max - 1) / branch_children_max;
    end_ += level;
  }
  tree.root = end_ - (tree.leaves.size() > 1 ? 1 : tree.leaves.front().pages);
}

std::uint64_t BoltFile::bytes() const { return end_ * bolt_page_bytes; }

/// Writes the two meta pages, of which bbolt uses the newer, and an empty freelist.
void BoltFile::put_head(std::string& out) const {
  for (std::uint64_t page = 0; page < 2; ++page) {
    put_page_head(out, page, meta_page, 0, 1);
    std::string meta;
    put_little_endian<std::uint32_t>(meta, 0xED0CDAED);
    put_little_endian<std::uint32_t>(meta, 2);  // format version
    put_little_endian<std::uint32_t>(meta, bolt_page_bytes);
    put_little_endian<std::uint32_t>(meta, 0);
    put_little_endian<std::uint64_t>(meta, end_ - 1);  // the root bucket
    put_little_endian<std::uint64_t>(meta, 0);
    put_little_endian<std::uint64_t>(meta, free_list_page);
    put_little_endian<std::uint64_t>(meta, end_);
    put_little_endian<std::uint64_t>(meta, page);  // transaction ID
    put_little_endian<std::uint64_t>(meta, fnv_1a(meta));
    out.append(meta);
    fill_page(out);
  }
  put_page_head(out, free_list_page, free_list, 0, 1);
  fill_page(out);
}

void BoltFile::put_leaf(std::string& out) {
  Tree& tree = trees_[tree_];
  const Leaf& leaf = tree.leaves[leaf_++];
  LeafItems items(leaf.items);
  Child child{{}, page_};
  std::string key;
  std::string value;
  for (std::size_t i = 0; i < leaf.items; ++i) {
    key.clear();
    value.clear();
    tree.bucket.read(item_++, key, value);
    CONCLAVE_ASSERT(key.size() <= tree.bucket.key_bytes_max);
    if (i == 0) child.key = key;
    items.add(key, value);
  }
  CONCLAVE_ASSERT(pages_for(page_head_bytes + items.bytes()) == leaf.pages);
  put_page_head(out, page_, leaf_page, leaf.items, leaf.pages);
  items.put(out);
  fill_page(out);
  page_ += leaf.pages;
  children_.push_back(std::move(child));
}

/// Writes branch pages level by level, up to the root. The pages of a level share the children evenly, because bbolt panics when it
/// rebalances the only child of a branch.
void BoltFile::put_branches(std::string& out) {
  const std::size_t branch_children_max = children_per_branch(trees_[tree_].bucket);
  while (children_.size() > 1) {
    std::vector<Child> above;
    const std::size_t branches = (children_.size() + branch_children_max - 1) / branch_children_max;
    for (std::size_t branch = 0; branch < branches; ++branch) {
      const std::size_t from = children_.size() * branch / branches;
      const std::size_t count = children_.size() * (branch + 1) / branches - from;
      CONCLAVE_ASSERT(count >= 2 && count <= branch_children_max);
      std::size_t offset = count * item_head_bytes;
      put_page_head(out, page_, branch_page, count, 1);
      for (std::size_t i = from; i < from + count; ++i) {
        put_little_endian<std::uint32_t>(out, static_cast<std::uint32_t>(offset));
        put_little_endian<std::uint32_t>(out, static_cast<std::uint32_t>(children_[i].key.size()));
        put_little_endian<std::uint64_t>(out, children_[i].page);
        offset += children_[i].key.size() - item_head_bytes;
      }
      for (std::size_t i = from; i < from + count; ++i) out.append(children_[i].key);
      fill_page(out);
      above.push_back({std::move(children_[from].key), page_++});
    }
    children_ = std::move(above);
  }
  children_.clear();
}

void BoltFile::put_root(std::string& out) const {
  constexpr std::uint32_t is_bucket = 1;
  LeafItems items(trees_.size());
  for (const Tree& tree : trees_) {
    std::string header;
    put_little_endian<std::uint64_t>(header, tree.root);
    put_little_endian<std::uint64_t>(header, 0);  // the bucket's sequence
    items.add(tree.bucket.name, header, is_bucket);
  }
  put_page_head(out, page_, leaf_page, trees_.size(), 1);
  items.put(out);
  fill_page(out);
}

bool BoltFile::next(std::string& out) {
  if (given_ == made_.size()) {
    if (page_ == end_) return false;
    made_.clear();
    given_ = 0;
    put_some(made_);
  }
  const std::size_t bytes = std::min(made_.size() - given_, 2 * output_bytes);
  out.append(made_, std::exchange(given_, given_ + bytes), bytes);
  return true;
}

void BoltFile::put_some(std::string& out) {
  if (!std::exchange(begun_, true)) put_head(out);
  while (tree_ < trees_.size() && out.size() < output_bytes) {
    put_leaf(out);
    if (leaf_ < trees_[tree_].leaves.size()) continue;
    put_branches(out);
    ++tree_;
    leaf_ = item_ = 0;
  }
  if (tree_ == trees_.size()) {
    put_root(out);
    ++page_;
  }
}

}  // namespace conclave::gateway
