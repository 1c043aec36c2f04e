#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace conclave::gateway {

/// One bucket of a BoltFile: keys in the order of their bytes, each with a value.
struct BoltBucket {
  std::string name;
  std::size_t count = 0;
  /// Bytes of a key and its value together. Asked once for each, in order, before anything is read.
  std::function<std::size_t(std::size_t item)> bytes;
  /// Called once for each, in order.
  std::function<void(std::size_t item, std::string& key, std::string& value)> read;
};

/// A file as bbolt writes it, the store of etcd, made from front to back: what stands where follows from the sizes, so that only
/// one page after the other is in memory. It is a tree of pages for each bucket, and one of buckets.
class BoltFile {
 public:
  /// In the order of their names. Keys have at most 64 bytes.
  explicit BoltFile(std::vector<BoltBucket> buckets);

  [[nodiscard]] std::uint64_t bytes() const;
  /// Appends the next pages, some ten kilobytes unless a value is larger. False when there are none left.
  bool next(std::string& out);

 private:
  using PageId = std::uint64_t;
  struct Leaf {
    std::size_t items = 0;
    std::size_t pages = 1;  // a value that does not fit in one takes those behind it, too
  };
  struct Child {
    std::string key;  // the first below it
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

  std::vector<Tree> trees_;
  PageId end_ = 0;  // of all pages
  bool begun_ = false;
  // Where next() is.
  PageId page_ = 0;
  std::size_t tree_ = 0;
  std::size_t leaf_ = 0;
  std::size_t item_ = 0;
  std::vector<Child> children_;
};

}  // namespace conclave::gateway
