#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace conclave::gateway {

/// One bucket of a BoltFile: key-value pairs, sorted by key.
struct BoltBucket {
  std::string name;
  std::size_t count = 0;
  /// The size of an item's key and value. Called once for each item, in order, before the first `read`.
  std::function<std::size_t(std::size_t item)> bytes;
  /// Called once for each item, in order.
  std::function<void(std::size_t item, std::string& key, std::string& value)> read;
  std::size_t key_bytes_max = 64;  ///< at most 1,024
};

/// Generates a database file in the format of bbolt, etcd's store: a B+tree for each bucket, and a root bucket that lists them. The
/// layout is computed from the item sizes first, so the file can be streamed a few pages at a time.
class BoltFile {
 public:
  /// `buckets` must be sorted by name.
  explicit BoltFile(std::vector<BoltBucket> buckets);

  [[nodiscard]] std::uint64_t bytes() const;
  /// Appends the next pages, at most 128 KiB. Returns false if no page is left.
  bool next(std::string& out);

 private:
  using PageId = std::uint64_t;
  struct Leaf {
    std::size_t items = 0;
    std::size_t pages = 1;  // more than one for a value that needs overflow pages
  };
  struct Child {
    std::string key;  // the first key of the subtree
    PageId page = 0;
  };
  struct Tree {
    BoltBucket bucket;
    std::vector<Leaf> leaves;
    PageId root = 0;
  };

  void plan(Tree& tree);
  void put_head(std::string& out) const;
  void put_leaf(std::string& out);
  void put_branches(std::string& out);
  void put_root(std::string& out) const;
  void put_some(std::string& out);

  std::vector<Tree> trees_;
  PageId end_ = 0;  // the number of pages in the file
  bool begun_ = false;
  // The position of next().
  PageId page_ = 0;
  std::size_t tree_ = 0;
  std::size_t leaf_ = 0;
  std::size_t item_ = 0;
  std::vector<Child> children_;
  std::string made_;  // a large value, and all branches of a bucket, are made at once
  std::size_t given_ = 0;
};

}  // namespace conclave::gateway
