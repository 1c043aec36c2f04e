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

/// The service files of a directory, *.toml, and every change of them.
class ServiceDirectory {
 public:
  using Files = std::map<std::string, std::string>;  ///< texts by name, without the directory and ".toml"
  using Changed = std::function<void(const Files&)>;

  /// `changed` is told of all files, on the io_context's thread: once at first, then when one was written, moved or removed. What
  /// the kernel does not tell, such as a change of a file that a link leads to, is found within 10 s.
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
