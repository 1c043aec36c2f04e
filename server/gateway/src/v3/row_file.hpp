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

/// Sorts rows by revision while their bytes stay in an unlinked temporary file. Each row takes 24 bytes of memory.
class RowFile {
 public:
  /// The error texts of this class are sent to the client.
  [[nodiscard]] static Result<std::unique_ptr<RowFile>> open(const std::string& directory);
  ~RowFile();
  RowFile(const RowFile&) = delete;
  RowFile& operator=(const RowFile&) = delete;

  void add(Revision revision, std::string_view row);
  /// Writes and sorts the rows added since the last call. Call it regularly, so that no call takes long, and with `all` after the
  /// last row.
  [[nodiscard]] Result<void> flush(bool all);

  // Rows are numbered in order of revision after flush(true).
  [[nodiscard]] std::size_t count() const { return locations_.size(); }
  [[nodiscard]] std::size_t bytes(std::size_t row) const { return locations_[row].bytes; }
  [[nodiscard]] Revision revision(std::size_t row) const { return Revision(locations_[row].revision); }
  /// Appends the row to `to`. After a read error the rest is zeros, and failed() is true.
  void read(std::size_t row, std::string& to);
  [[nodiscard]] bool failed() const { return failed_; }

 private:
  struct Location {
    std::uint64_t revision = 0;
    std::uint64_t offset = 0;
    std::uint32_t bytes = 0;
    bool operator<(const Location& other) const { return revision < other.revision; }
  };

  explicit RowFile(int file) : file_(file) {}
  [[nodiscard]] Result<void> write();
  void sort(bool all);

  int file_;
  std::string unwritten_;
  std::uint64_t end_ = 0;
  std::vector<Location> locations_;
  std::size_t sorted_ = 0;         // the number of rows in sorted runs
  std::vector<std::size_t> runs_;  // the first row of each run
  bool failed_ = false;
};

}  // namespace conclave::gateway
