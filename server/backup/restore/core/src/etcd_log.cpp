#include "conclave/restore_core/etcd_log.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "conclave/base/crc32c.hpp"
#include "conclave/base/little_endian.hpp"
#include "conclave/json/parse.hpp"
#include "etcd_records.hpp"
#include "proto_view.hpp"

namespace conclave::restore {
namespace {

constexpr std::size_t frame_header_bytes = 8;
constexpr std::size_t sector_bytes = 512;
enum WalRecord : std::uint8_t { wal_metadata = 1, wal_entry = 2, wal_state = 3, wal_crc = 4, wal_snapshot = 5 };

/// The v2 store has its members under /0, its keys under /1 and its users under /2.
Unexpected has_v2_data(ByteView path) {
  return fail(Errc::unsupported, "the member holds or held data of the v2 API, such as " + quoted_name(path.substr(2)) +
                                     ", which is not imported; import a file of `etcdctl snapshot save`, which has only the v3 " +
                                     "data, and copy the v2 keys with a client");
}

/// An entry holds an InternalRaftRequest, or a request of the v2 API, bare or as its field 2.
std::optional<ProtoView> v2_request_in(const ProtoView& request) {
  if (!request.has(2)) return std::nullopt;
  const ByteView method = request.bytes(2);
  return std::ranges::all_of(method, [](char c) { return c >= 'A' && c <= 'Z'; }) ? request : request.message(2);
}

/// A write that a power failure interrupted leaves a sector of zeros, or ends with the file. It was never acknowledged.
bool is_torn(ByteView file, std::size_t begin, std::uint64_t size) {
  if (size > file.size() - begin) return true;
  for (std::size_t at = begin, end = begin + size; at < end;) {
    const ByteView piece = file.substr(at, std::min(sector_bytes - at % sector_bytes, end - at));
    if (piece.find_first_not_of('\0') == ByteView::npos) return true;
    at += piece.size();
  }
  return false;
}

class WalReader {
 public:
  explicit WalReader(std::uint64_t consistent_index) : tail_{consistent_index + 1} {}

  Result<void> read(const WalFileView& file, bool is_last) {
    std::size_t at = 0;
    while (file.bytes.size() - at >= frame_header_bytes) {
      const auto header = get_little_endian<std::uint64_t>(file.bytes, at);
      if (header == 0) break;  // the rest is preallocated
      const std::uint64_t size = header & ((std::uint64_t{1} << 56) - 1);
      const std::uint64_t padded = size + (header >> 63 != 0 ? header >> 56 & 7 : 0);
      const std::size_t begin = at + frame_header_bytes;
      const auto record = padded <= file.bytes.size() - begin ? verified(file.bytes.substr(begin, size)) : std::nullopt;
      if (!record && is_last && at > 0 && is_torn(file.bytes, begin, padded)) return {};
      if (!record) return fail(Errc::corruption, file.name + ": at byte " + std::to_string(at) + ": the record is damaged");
      if (auto added = add(*record); !added) return added;
      at = begin + padded;
    }
    return at > 0 ? Result<void>() : fail(Errc::corruption, file.name + " has no records");
  }

  Result<LogTailView> finish() {
    if (reached_ >= end()) return lacks_entries(reached_);
    return std::move(tail_);
  }

 private:
  [[nodiscard]] std::uint64_t end() const { return tail_.first_index + tail_.requests.size(); }

  [[nodiscard]] Unexpected lacks_entries(std::uint64_t last) const {
    return fail(Errc::unsupported, "log entries " + std::to_string(end()) + " to " + std::to_string(last) +
                                       " are neither in the database nor in the log; start etcd on this directory, and import a " +
                                       "file of `etcdctl snapshot save`");
  }

  /// The checksum runs through all records of all files. Each file begins with its value so far.
  std::optional<ProtoView> verified(ByteView bytes) {
    const auto record = ProtoView::parse(bytes);
    if (!record || record->number(1) < wal_metadata || record->number(1) > wal_snapshot) return std::nullopt;
    const auto stated = static_cast<std::uint32_t>(record->number(2));
    if (!crc_ && record->number(1) == wal_crc) crc_ = stated;
    if (!crc_ || crc32c(record->bytes(3), *crc_) != stated) return std::nullopt;
    crc_ = stated;
    return record;
  }

  Result<void> add(const ProtoView& record) {
    const auto content = record.message(3);
    if (!content) return fail(Errc::corruption, "a record of the log is not a message");
    if (record.number(1) == wal_state) reached_ = std::max(reached_, content->number(3));
    if (record.number(1) == wal_snapshot) reached_ = std::max(reached_, content->number(1));
    return record.number(1) == wal_entry ? add_entry(*content) : Result<void>();
  }

  Result<void> add_entry(const ProtoView& entry) {
    const std::uint64_t index = entry.number(3);
    ByteView data = entry.number(1) == 0 ? entry.bytes(4) : ByteView();  // other types change the membership
    const auto request = ProtoView::parse(data);
    if (!request) return fail(Errc::corruption, "log entry " + std::to_string(index) + " is not a request");
    if (const auto v2 = v2_request_in(*request)) {
      const bool writes = v2->bytes(2) == "PUT" || v2->bytes(2) == "POST";
      if (writes && (v2->bytes(3).starts_with("/1/") || v2->bytes(3).starts_with("/2/users/"))) return has_v2_data(v2->bytes(3));
      data = {};
    }
    if (index > end()) return lacks_entries(index - 1);
    // An entry replaces those from its index on, which were not committed.
    tail_.requests.resize(index < tail_.first_index ? 0 : index - tail_.first_index);
    if (index >= tail_.first_index) tail_.requests.push_back(data);
    return {};
  }

  LogTailView tail_;
  std::optional<std::uint32_t> crc_;
  std::uint64_t reached_ = 0;  // the highest index that was committed, or is in a snapshot
};

/// Null if there is no such child.
const nlohmann::json* v2_child(const nlohmann::json* node, const std::optional<std::string>& name) {
  if (node == nullptr) return nullptr;
  const auto children = node->find("Children");
  if (children == node->end() || !children->is_object()) return nullptr;
  const auto child = name ? children->find(*name) : children->begin();
  return child == children->end() ? nullptr : &*child;
}

}  // namespace

Result<LogTailView> read_log_tail(const std::vector<WalFileView>& files, std::uint64_t consistent_index) {
  WalReader reader(consistent_index);
  for (const WalFileView& file : files)
    if (auto read = reader.read(file, &file == &files.back()); !read) return fail(read.error());
  return reader.finish();
}

Result<void> check_no_v2_data(ByteView snap_file) {
  const auto outer = ProtoView::parse(snap_file);
  const auto snapshot = outer && crc32c(outer->bytes(2)) == outer->number(1) ? outer->message(2) : std::nullopt;
  if (!snapshot) return fail(Errc::corruption, "the snapshot of the v2 store is damaged");
  const ByteView text = snapshot->bytes(1);
  if (text.empty()) return {};
  const auto store = parse_json<nlohmann::json>(text, nullptr, false);
  const auto root = store.find("Root");
  if (root == store.end()) return fail(Errc::corruption, "the snapshot of the v2 store has no tree");
  for (const nlohmann::json* directory : {v2_child(&*root, "1"), v2_child(v2_child(&*root, "2"), "users")}) {
    const nlohmann::json* node = v2_child(directory, std::nullopt);
    if (node == nullptr) continue;
    const auto path = node->find("Path");
    const std::string name = path != node->end() && path->is_string() ? path->get<std::string>() : "";
    return has_v2_data(name.size() < 2 ? "/1/" : name);
  }
  return {};
}

}  // namespace conclave::restore
