#include "durable_mark.hpp"

#include <algorithm>
#include <optional>
#include <string>

#include "conclave/base/little_endian.hpp"
#include "conclave/base/crc32c.hpp"

namespace conclave::storage {
namespace {

constexpr std::size_t slot_bytes = 512;  // a sector: a torn write does not reach into the other slot
constexpr std::uint32_t mark_magic = 0x314b4d63;

struct MarkSlot {
  std::uint64_t sequence = 0;
  Index settled;  // with a checksum of its own: older programs write none and leave what stood there
};

std::string encode_slot(const MarkSlot& slot) {
  std::string sequence;
  put_little_endian(sequence, slot.sequence);
  std::string settled;
  put_little_endian(settled, slot.settled.value());
  std::string bytes;
  put_little_endian(bytes, mark_magic);
  put_little_endian(bytes, crc32c(sequence));
  bytes += sequence + settled;
  put_little_endian(bytes, crc32c(sequence + settled));
  return bytes;
}

std::optional<MarkSlot> decode_slot(ByteView bytes) {
  if (bytes.size() < 28 || get_little_endian<std::uint32_t>(bytes, 0) != mark_magic) return std::nullopt;
  if (get_little_endian<std::uint32_t>(bytes, 4) != crc32c(bytes.substr(8, 8))) return std::nullopt;
  const bool knows_settled = get_little_endian<std::uint32_t>(bytes, 24) == crc32c(bytes.substr(8, 16));
  return MarkSlot{get_little_endian<std::uint64_t>(bytes, 8),
                  Index(knows_settled ? get_little_endian<std::uint64_t>(bytes, 16) : 0)};
}

}  // namespace

Result<DurableMark> DurableMark::open(const std::filesystem::path& root) {
  const auto path = root / "MARK";
  const auto there = is_there(path);
  if (!there.has_value()) return fail(there.error());
  if (!*there) {
    std::string fresh = encode_slot(MarkSlot());
    fresh.resize(slot_bytes);
    if (auto done = write_file_atomically(path, fresh + fresh); !done.has_value()) return fail(done.error());
  }
  auto file = File::open(path, File::Mode::write);
  if (!file.has_value()) return fail(file.error());
  const auto bytes = file->read_at(0, 2 * slot_bytes);
  if (!bytes.has_value()) return fail(bytes.error());
  const auto first = decode_slot(ByteView(*bytes).substr(0, slot_bytes));
  const auto second = decode_slot(ByteView(*bytes).substr(std::min<std::size_t>(bytes->size(), slot_bytes)));
  if (!first && !second) return fail(Errc::corruption, path.string() + " is damaged");
  DurableMark mark;
  mark.file_ = std::move(*file);
  const MarkSlot one = first.value_or(MarkSlot());
  const MarkSlot two = second.value_or(MarkSlot());
  mark.sequence_ = std::max(one.sequence, two.sequence);
  mark.settled_ = std::max(one.settled, two.settled);
  mark.slot_ = one.sequence > two.sequence ? 1 : 0;  // the older one is written next
  if (!first) mark.slot_ = 0;
  if (!second) mark.slot_ = 1;
  return mark;
}

Result<void> DurableMark::advance(std::uint64_t sequence, Index settled) {
  const std::scoped_lock lock(*mutex_);
  if (auto done = file_.write_at(slot_ * slot_bytes, encode_slot({sequence, settled})); !done.has_value()) return done;
  slot_ = 1 - slot_;
  sequence_ = sequence;
  settled_ = settled;
  dirty_->store(true);
  return {};
}

Result<void> DurableMark::sync() const {
  if (!dirty_->exchange(false)) return {};
  return file_.sync_data();
}

Result<bool> DurableMark::mend() {
  const std::scoped_lock lock(*mutex_);
  file_.drop_from_cache();
  const auto is_linked = file_.is_linked();
  if (!is_linked.has_value()) return is_linked;
  const auto read = file_.read_at(0, 2 * slot_bytes);
  if (!read.has_value() && read.error().code != Errc::corruption) return fail(read.error());
  const std::string bytes = read.value_or("");
  if (*is_linked && bytes.size() > slot_bytes && decode_slot(bytes) && decode_slot(ByteView(bytes).substr(slot_bytes))) return false;
  std::string slot = encode_slot({sequence_, settled_});
  slot.resize(slot_bytes);
  auto file = write_file_atomically(file_.path(), slot + slot).and_then([&] { return File::open(file_.path(), File::Mode::write); });
  if (!file.has_value()) return fail(file.error());
  file_ = std::move(*file);
  return true;
}

Result<void> check_mark(const DurableMark& mark, const Head& head) {
  if (head.sequence >= mark.sequence()) return {};
  return fail(Errc::corruption, "the end of the log is lost: " + std::to_string(mark.sequence()) + " writes were acknowledged, " +
                                    std::to_string(head.sequence) + " are left");
}

}  // namespace conclave::storage
