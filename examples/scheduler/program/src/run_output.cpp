#include "run_output.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

namespace conclave::scheduler {
namespace {

/// Beyond the limit, the second half of the file is a ring buffer: byte `x` is stored at half + (x - half) % half.
struct Ring {
  std::uint64_t half = 0;
  std::uint64_t total = 0;
};

std::filesystem::path ring_of(const std::filesystem::path& path) { return path.string() + ".ring"; }

/// Owns a read-only file descriptor.
class OutputReader {
 public:
  explicit OutputReader(const std::filesystem::path& path) : file_(open(path.c_str(), O_RDONLY | O_CLOEXEC)) {}
  ~OutputReader() {
    if (file_ >= 0) close(file_);
  }
  OutputReader(const OutputReader&) = delete;
  OutputReader& operator=(const OutputReader&) = delete;
  [[nodiscard]] bool is_good() const { return file_ >= 0; }
  [[nodiscard]] std::uint64_t size() const {
    const off_t end = lseek(file_, 0, SEEK_END);
    return end < 0 ? 0 : static_cast<std::uint64_t>(end);
  }
  [[nodiscard]] std::string read(std::uint64_t at, std::uint64_t bytes) const {
    std::string text(bytes, '\0');
    std::size_t done = 0;
    while (done < text.size()) {
      const ssize_t count = pread(file_, text.data() + done, text.size() - done, static_cast<off_t>(at + done));
      if (count <= 0) break;
      done += static_cast<std::size_t>(count);
    }
    text.resize(done);
    return text;
  }

 private:
  int file_;
};

std::optional<Ring> read_ring(const std::filesystem::path& path) {
  const OutputReader file(ring_of(path));
  Ring ring;
  if (!file.is_good()) return std::nullopt;
  const std::string bytes = file.read(0, sizeof ring);
  if (bytes.size() != sizeof ring) return std::nullopt;
  std::copy(bytes.begin(), bytes.end(), reinterpret_cast<char*>(&ring));
  return ring.half == 0 ? std::nullopt : std::optional(ring);
}

void put_ends(RunRecord& record, std::string head, std::string end, std::uint64_t total) {
  record.output_bytes = total;
  record.output = std::move(end);
  record.output_head.clear();
  if (total <= record.output.size()) return;
  // Cut at line breaks, unless that drops more than half of an excerpt.
  if (const auto line = record.output.find('\n'); line < record.output.size() / 2) record.output.erase(0, line + 1);
  if (const auto line = head.rfind('\n'); line != std::string::npos && line > head.size() / 2) head.resize(line + 1);
  head.resize(std::min<std::uint64_t>(head.size(), total - record.output.size()));
  record.output_head = std::move(head);
}

}  // namespace

OutputFile::OutputFile(const std::filesystem::path& path, std::uint64_t limit)
    : file_(open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)),
      path_(path),
      half_(std::max<std::uint64_t>(limit, 2 * output_excerpt_bytes) / 2) {}

OutputFile::~OutputFile() {
  if (file_ >= 0) close(file_);
  if (ring_ >= 0) close(ring_);
}

void OutputFile::write_at(std::uint64_t at, std::string_view bytes) {
  while (file_ >= 0 && !bytes.empty()) {
    const ssize_t count = pwrite(file_, bytes.data(), bytes.size(), static_cast<off_t>(at));
    if (count <= 0) {
      close(std::exchange(file_, -1));
      return;
    }
    at += static_cast<std::uint64_t>(count);
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
}

void OutputFile::add(std::string_view bytes) {
  if (head_.size() < output_excerpt_bytes) head_ += bytes.substr(0, output_excerpt_bytes - head_.size());
  end_ += bytes;
  if (end_.size() > output_excerpt_bytes) end_.erase(0, end_.size() - output_excerpt_bytes);
  while (!bytes.empty()) {
    const std::uint64_t at = total_ < half_ ? total_ : half_ + (total_ - half_) % half_;
    const std::string_view piece = bytes.substr(0, 2 * half_ - at);
    write_at(at, piece);
    total_ += piece.size();
    bytes.remove_prefix(piece.size());
  }
  if (total_ <= 2 * half_ || file_ < 0) return;
  if (ring_ < 0) ring_ = open(ring_of(path_).c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  const Ring ring{half_, total_};
  if (ring_ >= 0 && pwrite(ring_, &ring, sizeof ring, 0) != static_cast<ssize_t>(sizeof ring)) close(std::exchange(ring_, -1));
}

void OutputFile::fill(RunRecord& record) const { put_ends(record, head_, end_, total_); }

OutputPiece read_output(const std::filesystem::path& path, std::uint64_t from, std::size_t most) {
  const OutputReader file(path);
  if (!file.is_good()) return {from, {}, 0};
  for (int tries = 0; tries < 5; ++tries) {
    const auto ring = read_ring(path);
    const std::uint64_t total = ring ? ring->total : file.size();
    if (from >= total) return {from, {}, total};
    if (!ring) return {from, file.read(from, std::min<std::uint64_t>(most, total - from)), total};
    const std::uint64_t half = ring->half;
    if (from < half) return {from, file.read(from, std::min<std::uint64_t>(most, half - from)), total};
    const bool has_gap = from < total - half;
    from = std::max(from, total - half);
    const std::uint64_t at = half + (from - half) % half;
    std::string bytes = file.read(at, std::min({std::uint64_t{most}, total - from, 2 * half - at}));
    const auto later = read_ring(path);
    if (later && later->total - half > from) continue;  // overwritten while it was read
    if (const auto line = bytes.find('\n'); has_gap && line < output_excerpt_bytes) {
      bytes.erase(0, line + 1);
      from += line + 1;
    }
    return {from, std::move(bytes), total};
  }
  return {from, {}, from};
}

void read_excerpts(const std::filesystem::path& path, RunRecord& record) {
  const OutputPiece head = read_output(path, 0, output_excerpt_bytes);
  std::uint64_t at = head.total - std::min<std::uint64_t>(head.total, output_excerpt_bytes);
  std::string end;
  while (at < head.total) {
    const OutputPiece piece = read_output(path, at, head.total - at);
    if (piece.bytes.empty()) break;
    end = piece.from == at ? end + piece.bytes : piece.bytes;
    at = piece.from + piece.bytes.size();
  }
  put_ends(record, head.bytes, std::move(end), at);
}

}  // namespace conclave::scheduler
