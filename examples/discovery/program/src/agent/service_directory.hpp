#pragma once

#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/steady_timer.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "conclave/base/result.hpp"

namespace conclave::discovery {

/// Watches the service files (*.toml) in a directory.
class ServiceDirectory {
 public:
  using Files = std::map<std::string, std::string>;  ///< contents by file name, without the directory and ".toml"
  using Changed = std::function<void(const Files&)>;

  /// Calls `changed` with all files, on the io_context's thread: once at the start, then whenever a file is written, moved or
  /// removed. Polling finds changes that inotify misses, such as one to the target of a symbolic link, within 10 s.
  [[nodiscard]] static Result<std::unique_ptr<ServiceDirectory>> open(asio::io_context& io, const std::string& path,
                                                                      Changed changed);

 private:
  ServiceDirectory(asio::io_context& io, int descriptor, std::string path, Changed changed);
  void read_all();
  void await_change();
  void await_time();

  std::string path_;
  Changed changed_;
  asio::posix::stream_descriptor notices_;
  asio::steady_timer timer_;
  Files files_;
  bool is_known_ = false;
  char notice_[4096];
};

}  // namespace conclave::discovery
