#pragma once

#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "async_work.hpp"
#include "conclave/base/result.hpp"
#include "direct_buffer.hpp"
#include "file.hpp"

namespace conclave::storage {

/// Where a row of history lies: what its row in the table says.
struct HistoryPlace {
  std::uint64_t file = 0;  // the number in its name
  std::uint64_t offset = 0;
  std::uint32_t bytes = 0;
  std::uint32_t checksum = 0;  // crc32c of them
};
[[nodiscard]] std::string encode(const HistoryPlace& place);
/// Nothing: `value` is none.
[[nodiscard]] std::optional<HistoryPlace> place_in(ByteView value);

/// The rows of history of one generation, in files beside the database that are only appended to, past the page cache. The table
/// holds their places, in the same transactions as the rest of the state; so it alone says what counts, and what a crash took back
/// is a tail that nobody refers to. State thread only.
///
/// A file is called after its generation and the key of its first row, as a number. Keys ascend from row to row and from file to
/// file, but for the parts of one revision, which share a key and a file. A ValueStore keeps its values in such files too.
class HistoryFiles {
 public:
  /// `newest` is the greatest key in the table: files that begin behind it are removed. The directory is made if it is missing.
  [[nodiscard]] static Result<HistoryFiles> open(std::filesystem::path directory, std::uint64_t generation,
                                                 std::optional<std::uint64_t> newest, std::string noun = "history row");

  /// Where the row will lie. `key` is not below any before.
  [[nodiscard]] HistoryPlace add(std::uint64_t key, ByteView row);
  enum class Writing : std::uint8_t {
    now,
    behind,  ///< on another thread, while the caller prepares the next rows; a later write, read or flush reports its error
  };
  /// Writes what was added.
  [[nodiscard]] Result<void> write(Writing writing = Writing::now);
  /// Makes everything durable that was written. Before a checkpoint of the table that refers to it.
  [[nodiscard]] Result<void> flush();
  /// Flushes, and lets the next row begin a new file. All that was added must be written.
  [[nodiscard]] Result<void> end_file();

  [[nodiscard]] Result<std::string> read(const HistoryPlace& place);
  enum class Reading : std::uint8_t {
    cached,  ///< through the page cache
    direct,  ///< past it
    bulk,    ///< past it, and on several threads, each of which calls `take`
  };
  using Take = std::function<void(std::size_t index, ByteView bytes)>;
  /// Gives `take` the verified bytes of each place, in any order.
  [[nodiscard]] Result<void> read_all(std::span<const HistoryPlace> places, Reading reading, const Take& take);
  /// Reads the places from the disk, and tells `damaged` of each that is.
  [[nodiscard]] Result<void> verify(std::span<const HistoryPlace> places, const std::function<void(std::size_t index, const Error& why)>& damaged);
  /// Writes over a damaged place, and creates its file if that is missing. Durable with the next flush().
  [[nodiscard]] Result<void> patch(const HistoryPlace& place, ByteView bytes);

  /// Writes a row at the end of an older file, behind all of `others`, which are the places in it. Durable with the next flush().
  [[nodiscard]] Result<HistoryPlace> add_behind(std::span<const HistoryPlace> others, ByteView row);
  /// Notes that all bytes of this file, as long as it is now, are dead but for these places.
  [[nodiscard]] Result<void> keep_only(std::uint64_t number, std::vector<HistoryPlace> places);
  /// Writes zeros over about `bytes` of those. After a checkpoint that refers to none of them. False: none were left.
  [[nodiscard]] Result<bool> zero_some(std::size_t bytes);

  [[nodiscard]] const std::deque<std::uint64_t>& numbers() const { return files_; }
  [[nodiscard]] bool is_appended_to(std::uint64_t number) const { return out_ != nullptr && files_.back() == number; }
  /// The next row begins a new file when the newest is so long.
  [[nodiscard]] std::uint64_t file_bytes() const { return file_bytes_; }
  /// Nothing in this file is referred to any more; it must not be appended to.
  void erase(std::uint64_t number);
  /// Rows with smaller keys are gone from the table.
  void erase_below(std::uint64_t key);
  /// The files of which no row is left, each once: they may go. After a checkpoint of the table, when no older one counts any more.
  /// Those from the number `pinned` on are left for a later call.
  [[nodiscard]] std::vector<std::filesystem::path> take_erased(std::uint64_t pinned = UINT64_MAX);

 private:
  struct WriteBehind {
    DirectBuffer bytes;
    std::optional<AsyncWork<Result<void>>> work;  // last, because its destructor waits for the thread that reads `bytes`
  };
  [[nodiscard]] Result<void> await_write();
  [[nodiscard]] Result<void> open_for_appends(std::uint64_t number);
  [[nodiscard]] std::filesystem::path path_of(std::uint64_t number) const;
  [[nodiscard]] Result<void> find(std::optional<std::uint64_t> newest);
  [[nodiscard]] Result<void> open_for_patches(std::uint64_t number);
  [[nodiscard]] Result<std::uint64_t> size_of(std::uint64_t number) const;

  std::filesystem::path directory_;
  std::uint64_t generation_ = 0;
  std::string noun_;  // for errors
  std::uint64_t last_key_ = 0;
  std::deque<std::uint64_t> files_;  // their numbers, ascending
  std::vector<std::uint64_t> erased_;
  std::deque<HistoryPlace> dead_;  // of one file, without checksums
  std::shared_ptr<const File> out_;  // the newest of files_; none before the first row is written
  std::uint64_t end_ = 0;            // of it
  std::unique_ptr<WriteBehind> behind_ = std::make_unique<WriteBehind>();
  std::uint64_t file_bytes_ = 0;
  DirectBuffer added_;
  bool begun_ = false;    // since the last flush: its name may not be durable
  bool written_ = false;  // the same of bytes in it
  File patched_;          // not flushed yet
  std::map<std::uint64_t, File> in_;  // by number
};

}  // namespace conclave::storage
