#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "conclave/backup/key.hpp"
#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"
#include "conclave/codec/pieces.hpp"

/// The format of every backup file. Each block has a checksum of itself and that of the previous block, so a changed, lost or added
/// byte is detected with its offset:
///
///     0  u32  magic "clvb"
///     4  u32  crc32c of the bytes from 8 to the end of the block
///     8  u32  kind: 1 head, 2 data, 3 end
///     12 u32  bytes of the payload, at most 1 MiB
///     16 u64  where the block begins in the file
///     24 u32  crc32c of the block before; zero in the head
///     28 u32  zero
///     32 payload
///
/// little-endian. The payloads of the header (head) and the trailer (end) are labels, lines "name value". The last 8 bytes of the
/// trailer are its offset, so that it can be read alone. The first label is "format"; a reader ignores names that it does not know.
///
/// An encrypted file has the labels "cipher", "key" (its name) and "salt" in its head. The payload of each data block is encrypted.
/// The last label of the end, "proof", authenticates those before it, which stay readable.
namespace conclave::backup {

inline constexpr std::uint64_t checksummed_format = 1;
inline constexpr std::size_t checksummed_block_bytes = std::size_t{1} << 20;
inline constexpr std::size_t checksummed_header_bytes = 32;

/// Returns zero if the label is missing or not a number.
[[nodiscard]] std::uint64_t number_in(const Labels& labels, std::string_view name);

/// Appends the file to `out`, which the caller may drain at any time. Call begin(), add() any number of times, then finish().
class ChecksummedWriter {
 public:
  /// Without a key the file is not encrypted.
  void begin(const Labels& labels, std::string& out, const Key* key = nullptr);
  /// The data of all calls forms one stream, which is written in full blocks.
  void add(ByteView data, std::string& out);
  void finish(const Labels& labels, std::string& out);
  /// After finish(): the checksum of the last block, and through the chain of the whole file.
  [[nodiscard]] std::uint32_t digest() const { return previous_; }
  [[nodiscard]] std::uint64_t bytes() const { return offset_; }

 private:
  void block(std::uint32_t kind, ByteView payload, std::string& out);
  void data(std::string& out);

  std::uint64_t offset_ = 0;
  std::uint32_t previous_ = 0;
  std::string waiting_;
  std::unique_ptr<FileCipher> cipher_;
};

/// Reads the file in chunks of any size, and buffers at most one block.
class ChecksummedReader {
 public:
  using OnData = std::function<Result<void>(ByteView data)>;

  /// `key` outlives it; files that are not encrypted need none.
  explicit ChecksummedReader(const Key* key = nullptr, bool allow_unencrypted = false)
      : key_(key), allow_unencrypted_(allow_unencrypted) {}

  /// Errors: corruption with the offset of the block, version_mismatch, permission_denied (no key or another one than the file's),
  /// unauthenticated (there is a key, and the file is not encrypted), or what `on_data` gave; after one the reader stays broken.
  [[nodiscard]] Result<void> feed(ByteView piece, const OnData& on_data);
  /// The stream continues in another file, at a block boundary. Offsets in errors are then relative to that file.
  [[nodiscard]] Result<void> next_file();
  /// After the last piece: corruption if the end is missing.
  [[nodiscard]] Result<void> finish() const;

  [[nodiscard]] const std::optional<Labels>& head() const { return head_; }
  [[nodiscard]] const std::optional<Labels>& end() const { return end_; }
  [[nodiscard]] std::uint32_t digest() const { return previous_; }
  [[nodiscard]] std::uint64_t offset() const { return offset_; }  ///< of the next block

 private:
  [[nodiscard]] Result<std::size_t> take(ByteView bytes, const OnData& on_data);
  [[nodiscard]] Result<void> take_head(ByteView payload);
  [[nodiscard]] Result<void> take_data(ByteView payload, const OnData& on_data) const;
  [[nodiscard]] Result<void> take_end(ByteView payload);

  const Key* key_;
  bool allow_unencrypted_;
  std::unique_ptr<FileCipher> cipher_;
  std::uint64_t offset_ = 0;
  std::uint64_t file_at_ = 0;
  std::uint32_t previous_ = 0;
  codec::Pieces pieces_;
  std::optional<Labels> head_;
  std::optional<Labels> end_;
  std::optional<Error> broken_;
};

/// Reads only the header's labels, without authenticating them. `start` is the beginning of a file, at least its first block.
[[nodiscard]] Result<Labels> read_head(ByteView start);
/// Reads only the trailer's labels. `tail` is the end of a file of `size` bytes, at most a block and its header.
[[nodiscard]] Result<Labels> read_end(ByteView tail, std::uint64_t size);

}  // namespace conclave::backup
