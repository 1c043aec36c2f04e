#pragma once

#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/steady_timer.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "conclave/base/result.hpp"

namespace conclave::discovery {

/// Watches the service files (*.toml, in upper or lower case) in a directory.
class ServiceDirectory {
 public:
  /// Contents by file name; nothing for a file that is unreadable or larger than 64 KiB.
  using Files = std::map<std::string, std::optional<std::string>>;
  using Changed = std::function<void(const Files&)>;

  /// Calls `changed` with all files, on the io_context's thread: once at the start, then whenever a file is written, moved or
  /// removed. Polling finds changes that inotify misses, such as one to the target of a symbolic link, within 10 s.
  [[nodiscard]] static Result<std::unique_ptr<ServiceDirectory>> open(asio::io_context& io, const std::string& path,
                                                                      Changed changed);
  /// Looks for changes now. Also logs the error that it returns.
  Result<void> read_all();

 private:
  ServiceDirectory(asio::io_context& io, int descriptor, std::string path, Changed changed);
  void await_change();
  void await_time();

  std::string path_;
  Changed changed_;
  asio::posix::stream_descriptor notices_;
  asio::steady_timer timer_;
  Files files_;
  std::set<std::string> skipped_;  ///< other files, which were already reported
  bool is_known_ = false;
  char notice_[4096];
};

}  // namespace conclave::discovery
