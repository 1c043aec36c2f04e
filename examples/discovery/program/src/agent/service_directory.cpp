#include "service_directory.hpp"

#include <absl/strings/match.h>
#include <sys/inotify.h>

#include <asio/buffer.hpp>
#include <cstring>
#include <filesystem>
#include <memory>

#include "command_line.hpp"
#include "conclave/posix/read_file.hpp"

namespace conclave::discovery {
namespace {

constexpr auto poll_interval = std::chrono::seconds(10);
constexpr std::size_t file_bytes_max = 64 * 1024;

std::optional<std::string> service_text(const std::filesystem::directory_entry& entry) {
  std::error_code ignored;
  if (entry.is_fifo(ignored)) return std::nullopt;  // opening it would block
  auto file = posix::read_file(entry.path(), file_bytes_max + 1);
  return file.error == 0 && file.bytes.size() <= file_bytes_max ? std::optional(std::move(file.bytes)) : std::nullopt;
}

}  // namespace

Result<std::unique_ptr<ServiceDirectory>> ServiceDirectory::open(asio::io_context& io, const std::string& path, Changed changed) {
  const int descriptor = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
  if (descriptor < 0) return fail(Errc::io_error, std::string("inotify: ") + std::strerror(errno));
  std::unique_ptr<ServiceDirectory> directory(new ServiceDirectory(io, descriptor, path, std::move(changed)));
  // Not IN_MODIFY: a file is read only after its writer has closed it.
  const std::uint32_t events = IN_CLOSE_WRITE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE | IN_ONLYDIR;
  if (inotify_add_watch(descriptor, path.c_str(), events) < 0)
    return fail(Errc::io_error, "cannot watch the service directory " + path + ": " + std::strerror(errno));
  directory->await_change();
  directory->await_time();
  if (const auto read = directory->read_all(); !read) return fail(read.error());
  return directory;
}

ServiceDirectory::ServiceDirectory(asio::io_context& io, int descriptor, std::string path, Changed changed)
    : path_(std::move(path)), changed_(std::move(changed)), notices_(io, descriptor), timer_(io) {}

void ServiceDirectory::await_change() {
  notices_.async_read_some(asio::buffer(notice_), [this](std::error_code error, std::size_t) {
    if (error) return;
    (void)read_all();
    await_change();
  });
}

void ServiceDirectory::await_time() {
  timer_.expires_after(poll_interval);
  timer_.async_wait([this](std::error_code cancelled) {
    if (cancelled) return;
    (void)read_all();
    await_time();
  });
}

Result<void> ServiceDirectory::read_all() {
  Files files;
  std::set<std::string> skipped;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(path_, error)) {
    const std::string name = entry.path().filename();
    if (name.starts_with('.')) continue;
    if (absl::EndsWithIgnoreCase(name, ".toml"))
      files[name] = service_text(entry);
    else
      skipped.insert(name);
  }
  if (error) {
    const std::string cause = "cannot list " + path_ + ": " + error.message();
    log_line(cause + "; keeping the current services");
    return fail(Errc::io_error, cause);
  }
  for (const std::string& name : skipped)
    if (!skipped_.contains(name)) log_line(name + ": skipped, because its name does not end in .toml");
  skipped_ = std::move(skipped);
  if (std::exchange(is_known_, true) && files == files_) return {};
  files_ = std::move(files);
  changed_(files_);
  return {};
}

}  // namespace conclave::discovery
