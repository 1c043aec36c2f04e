#pragma once

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <functional>
#include <memory>
#include <thread>

namespace conclave::gateway {

/// A thread for the sockets, JSON and TLS of HTTP. The loop that replicates does none of that, and takes the processor from such a
/// thread when it is woken.
class OwnThread {
 public:
  OwnThread();
  ~OwnThread();
  OwnThread(const OwnThread&) = delete;
  OwnThread& operator=(const OwnThread&) = delete;

  /// Kept by whoever may still post when the thread has ended: what is posted then is never run.
  [[nodiscard]] const std::shared_ptr<asio::io_context>& io() const { return io_; }
  void start();
  /// Runs `last` behind everything that was posted before, and ends. Without start() it runs here.
  void stop(const std::function<void()>& last);

 private:
  std::shared_ptr<asio::io_context> io_ = std::make_shared<asio::io_context>(1);
  asio::executor_work_guard<asio::io_context::executor_type> work_;
  std::thread thread_;
};

}  // namespace conclave::gateway
