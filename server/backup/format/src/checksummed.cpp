#include "conclave/backup/checksummed.hpp"

#include <algorithm>

#include "conclave/base/assert.hpp"
#include "conclave/base/crc32c.hpp"
#include "conclave/base/hex.hpp"
#include "conclave/base/little_endian.hpp"
#include "conclave/base/parse_number.hpp"

namespace conclave::backup {
namespace {

constexpr std::uint32_t block_magic = 0x62766c63;  // "clvb"
constexpr std::size_t pointer_bytes = 8;           // behind the labels of the end
constexpr std::string_view cipher_name = "aes-256-gcm";
constexpr std::string_view proof_label = "proof ";
enum BlockKind : std::uint32_t { head_block = 1, data_block = 2, end_block = 3 };

Unexpected wrong(const std::string& what) { return fail(Errc::corruption, what); }
/// Adds the offset to a corruption error.
Error with_offset(std::uint64_t offset, Error why) {
  if (why.code == Errc::corruption) why.context = "at byte " + std::to_string(offset) + ": " + why.context;
  return why;
}
Unexpected wrong_at(std::uint64_t offset, const std::string& what) { return fail(with_offset(offset, {Errc::corruption, what})); }

std::string label_text(const Labels& labels) {
  std::string text = "format " + std::to_string(checksummed_format) + "\n";
  for (const auto& [name, value] : labels) text += name + " " + value + "\n";
  return text;
}

Labels parse_labels(ByteView text) {
  Labels labels;
  while (!text.empty()) {
    const std::size_t line_end = std::min(text.find('\n'), text.size());
    const ByteView line = text.substr(0, line_end);
    const std::size_t space = std::min(line.find(' '), line.size());
    labels[std::string(line.substr(0, space))] = line.substr(std::min(space + 1, line.size()));
    text.remove_prefix(std::min(line_end + 1, text.size()));
  }
  return labels;
}

struct Block {
  std::uint32_t kind = 0;
  std::uint32_t previous = 0;
  std::uint32_t checksum = 0;
  ByteView payload;
};

/// Parses the first block. Returns nothing if more bytes are needed.
Result<std::optional<Block>> block_at(ByteView bytes, std::uint64_t offset) {
  if (bytes.size() < checksummed_header_bytes) return std::nullopt;
  if (get_little_endian<std::uint32_t>(bytes, 0) != block_magic)
    return wrong(offset == 0 ? "invalid block header; this is no snapshot or backup file, or it is damaged"
                             : "invalid block header");
  const std::size_t size = get_little_endian<std::uint32_t>(bytes, 12);
  if (size > checksummed_block_bytes) return wrong("block length exceeds the limit");
  if (bytes.size() - checksummed_header_bytes < size) return std::nullopt;
  Block block;
  block.checksum = crc32c(bytes.substr(8, checksummed_header_bytes - 8 + size));
  if (block.checksum != get_little_endian<std::uint32_t>(bytes, 4)) return wrong("block checksum mismatch");
  if (get_little_endian<std::uint64_t>(bytes, 16) != offset) return wrong("block is at the wrong offset");
  block.kind = get_little_endian<std::uint32_t>(bytes, 8);
  block.previous = get_little_endian<std::uint32_t>(bytes, 24);
  block.payload = bytes.substr(checksummed_header_bytes, size);
  return block;
}

Result<Labels> end_labels(ByteView payload) {
  if (payload.size() < pointer_bytes) return wrong("the trailer is truncated");
  return parse_labels(payload.substr(0, payload.size() - pointer_bytes));
}

}  // namespace

std::uint64_t number_in(const Labels& labels, std::string_view name) {
  const auto found = labels.find(name);
  return found == labels.end() ? 0 : leading_number(found->second);
}

void ChecksummedWriter::block(std::uint32_t kind, ByteView payload, std::string& out) {
  CONCLAVE_ASSERT(payload.size() <= checksummed_block_bytes);
  std::string checked;
  put_little_endian(checked, kind);
  put_little_endian(checked, static_cast<std::uint32_t>(payload.size()));
  put_little_endian(checked, offset_);
  put_little_endian(checked, previous_);
  put_little_endian(checked, std::uint32_t{0});
  previous_ = crc32c(payload, crc32c(checked));
  put_little_endian(out, block_magic);
  put_little_endian(out, previous_);
  out.append(checked).append(payload);
  offset_ += checksummed_header_bytes + payload.size();
}

void ChecksummedWriter::begin(const Labels& labels, std::string& out, const Key* key) {
  *this = ChecksummedWriter();
  Labels all = labels;
  if (key != nullptr) all.insert({{"cipher", std::string(cipher_name)}, {"key", key->name()}, {"salt", key->salt()}});
  const std::string head = label_text(all);
  if (key != nullptr) cipher_ = key->cipher(head);
  block(head_block, head, out);
}

void ChecksummedWriter::data(std::string& out) {
  block(data_block, cipher_ ? cipher_->encrypt(offset_, waiting_, {}) : waiting_, out);
  waiting_.clear();
}

void ChecksummedWriter::add(ByteView data_in, std::string& out) {
  const std::size_t full = checksummed_block_bytes - (cipher_ ? FileCipher::added_bytes : 0);
  while (waiting_.size() + data_in.size() >= full) {
    const std::size_t count = full - waiting_.size();
    waiting_.append(data_in.substr(0, count));
    data_in.remove_prefix(count);
    data(out);
  }
  waiting_.append(data_in);
}

void ChecksummedWriter::finish(const Labels& labels, std::string& out) {
  if (!waiting_.empty()) data(out);
  std::string payload = label_text(labels);
  if (cipher_) payload += std::string(proof_label) + to_hex(cipher_->encrypt(offset_, {}, payload)) + "\n";
  put_little_endian(payload, offset_);
  block(end_block, payload, out);
}

Result<void> ChecksummedReader::take_head(ByteView payload) {
  head_ = parse_labels(payload);
  if (number_in(*head_, "format") > checksummed_format)
    return fail(Errc::version_mismatch, "unsupported file format " + (*head_)["format"] + " (newest supported: " +
                                            std::to_string(checksummed_format) + "); use a newer version of conclave");
  const auto cipher = head_->find("cipher");
  if (cipher == head_->end()) {
    // Anybody who can write to the backup can make a file that is not encrypted.
    if (key_ == nullptr || allow_unencrypted_) return {};
    return fail(Errc::unauthenticated, "the file is not encrypted, so it cannot be authenticated with the key " + key_->name());
  }
  if (cipher->second != cipher_name)
    return fail(Errc::version_mismatch, "the file is encrypted with the unknown cipher " + cipher->second);
  const std::string& wanted = (*head_)["key"];
  if (key_ == nullptr)
    return fail(Errc::permission_denied, "the file is encrypted with the key " + wanted +
                                             ", but no key file was given (--key-file, or --backup-key-file of conclaved)");
  if (key_->name() != wanted)
    return fail(Errc::permission_denied,
                "the file is encrypted with the key " + wanted + "; the key file has the key " + key_->name());
  cipher_ = key_->cipher(payload);
  return {};
}

Result<void> ChecksummedReader::take_data(ByteView payload, const OnData& on_data) const {
  if (!cipher_) return on_data(payload);
  const auto plain = cipher_->decrypt(offset_, payload, {});
  if (!plain) return fail(plain.error());
  return on_data(*plain);
}

Result<void> ChecksummedReader::take_end(ByteView payload) {
  auto labels = end_labels(payload);
  if (!labels) return fail(labels.error());
  if (cipher_) {
    const std::size_t proof = std::min(payload.rfind(proof_label), payload.size());
    const auto good = cipher_->decrypt(offset_, from_hex((*labels)["proof"]).value_or(""), payload.substr(0, proof));
    if (!good) return fail(good.error());
    // The proof covers only what stands before it.
    if (payload.size() - proof != proof_label.size() + 2 * FileCipher::added_bytes + 1 + pointer_bytes)
      return wrong("unauthenticated labels at the end of the trailer");
  }
  end_ = std::move(*labels);
  return {};
}

Result<std::size_t> ChecksummedReader::take(ByteView bytes, const OnData& on_data) {
  if (end_) return wrong("unexpected data after the trailer");
  const auto block = block_at(bytes, offset_);
  if (!block) return fail(block.error());
  if (!*block) return std::size_t{0};
  const auto& [kind, previous, checksum, payload] = **block;
  if (previous != previous_) return wrong("block does not continue the checksum chain");
  if ((kind == head_block) != !head_) return wrong("the file header is missing or duplicated");
  Result<void> taken;
  switch (kind) {
    case head_block: taken = take_head(payload); break;
    case data_block: taken = take_data(payload, on_data); break;
    case end_block: taken = take_end(payload); break;
    default: return wrong("unknown block type");
  }
  if (!taken) return fail(taken.error());
  previous_ = checksum;
  offset_ += checksummed_header_bytes + payload.size();
  return checksummed_header_bytes + payload.size();
}

Result<void> ChecksummedReader::feed(ByteView piece, const OnData& on_data) {
  if (broken_) return fail(*broken_);
  const auto fed = pieces_.feed(piece, [&](ByteView bytes) { return take(bytes, on_data); });
  if (fed) return fed;
  broken_ = with_offset(offset_ - file_at_, fed.error());
  return fail(*broken_);
}

Result<void> ChecksummedReader::next_file() {
  if (broken_) return fail(*broken_);
  if (pieces_.within_part()) {
    broken_ = with_offset(offset_ - file_at_, {Errc::corruption, "the last block is truncated"});
    return fail(*broken_);
  }
  file_at_ = offset_;
  return {};
}

Result<void> ChecksummedReader::finish() const {
  if (broken_) return fail(*broken_);
  if (!end_) return wrong_at(offset_ - file_at_, "the file is truncated");
  return {};
}

Result<Labels> read_head(ByteView start) {
  const auto block = block_at(start, 0);
  if (!block) return fail(with_offset(0, block.error()));
  if (!*block || (*block)->kind != head_block) return wrong_at(0, "the file header is missing");
  return parse_labels((*block)->payload);
}

Result<Labels> read_end(ByteView tail, std::uint64_t size) {
  const std::uint64_t tail_at = size - tail.size();
  if (tail.size() < checksummed_header_bytes + pointer_bytes) return wrong_at(size, "the file is truncated");
  const auto end_at = get_little_endian<std::uint64_t>(tail, tail.size() - pointer_bytes);
  if (end_at < tail_at || end_at > size - checksummed_header_bytes) return wrong_at(size, "the file is truncated");
  const auto block = block_at(tail.substr(end_at - tail_at), end_at);
  if (!block) return fail(with_offset(end_at, block.error()));
  if (!*block || (*block)->kind != end_block || end_at + checksummed_header_bytes + (*block)->payload.size() != size)
    return wrong_at(end_at, "the trailer is missing");
  return end_labels((*block)->payload);
}

}  // namespace conclave::backup
