#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/base/result.hpp"

namespace conclave::gateway {

/// Rows that leave in another order than they come in, kept on disk meanwhile: in a file that has no name, so nothing is left of
/// it. In memory each costs 24 bytes.
class RowFile {
 public:
  /// Fails with a sentence for the client.
  [[nodiscard]] static Result<std::unique_ptr<RowFile>> open(const std::string& directory);
  ~RowFile();
  RowFile(const RowFile&) = delete;
  RowFile& operator=(const RowFile&) = delete;

  void add(Revision revision, std::string_view row);
  /// Writes and sorts what was added since the last call: called now and then, so that no call takes long, and with `all` after the
  /// last row. Fails with a sentence for the client.
  [[nodiscard]] Result<void> settle(bool all);

  // By revision, when all are settled.
  [[nodiscard]] std::size_t count() const { return places_.size(); }
  [[nodiscard]] std::size_t bytes(std::size_t row) const { return places_[row].bytes; }
  [[nodiscard]] Revision revision(std::size_t row) const { return Revision(places_[row].revision); }
  /// Appends the row. What cannot be read is filled with zeros, and failed() tells.
  void read(std::size_t row, std::string& to);
  [[nodiscard]] bool failed() const { return failed_; }

 private:
  struct Place {
    std::uint64_t revision = 0;
    std::uint64_t offset = 0;
    std::uint32_t bytes = 0;
    bool operator<(const Place& other) const { return revision < other.revision; }
  };

  explicit RowFile(int file) : file_(file) {}
  [[nodiscard]] Result<void> write();
  void sort(bool all);

  int file_;
  std::string waiting_;  // to be written
  std::uint64_t end_ = 0;
  std::vector<Place> places_;
  std::size_t sorted_ = 0;         // so many stand in runs
  std::vector<std::size_t> runs_;  // where each begins
  bool failed_ = false;
};

}  // namespace conclave::gateway
