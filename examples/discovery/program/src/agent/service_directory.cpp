#include "service_directory.hpp"

#include <sys/inotify.h>

#include <asio/buffer.hpp>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>

#include "command_line.hpp"

namespace conclave::discovery {
namespace {

constexpr auto poll_interval = std::chrono::seconds(10);
constexpr std::size_t file_bytes_max = 64 * 1024;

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
  directory->read_all();
  return directory;
}

ServiceDirectory::ServiceDirectory(asio::io_context& io, int descriptor, std::string path, Changed changed)
    : path_(std::move(path)), changed_(std::move(changed)), notices_(io, descriptor), timer_(io) {}

void ServiceDirectory::await_change() {
  notices_.async_read_some(asio::buffer(notice_), [this](std::error_code error, std::size_t) {
    if (error) return;
    read_all();
    await_change();
  });
}

void ServiceDirectory::await_time() {
  timer_.expires_after(poll_interval);
  timer_.async_wait([this](std::error_code cancelled) {
    if (cancelled) return;
    read_all();
    await_time();
  });
}

void ServiceDirectory::read_all() {
  Files files;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(path_, error)) {
    if (entry.path().extension() != ".toml" || entry.path().filename().string().starts_with('.')) continue;
    const std::string name = entry.path().stem();
    std::ifstream stream(entry.path(), std::ios::binary);
    std::string text(file_bytes_max + 1, '\0');
    stream.read(text.data(), static_cast<std::streamsize>(text.size()));
    text.resize(static_cast<std::size_t>(stream.gcount()));
    const bool is_read = stream.eof();
    if (is_read) {
      files[name] = std::move(text);
    } else if (const auto old = files_.find(name); old != files_.end()) {
      files[name] = old->second;
      log_line(name + ".toml is unreadable or larger than 64 KiB; keeping the previous definition");
    } else {
      log_line(name + ".toml is unreadable or larger than 64 KiB; skipping it");
    }
  }
  if (error) return log_line("cannot list " + path_ + ": " + error.message() + "; keeping the current services");
  if (std::exchange(is_known_, true) && files == files_) return;
  files_ = std::move(files);
  changed_(files_);
}

}  // namespace conclave::discovery
