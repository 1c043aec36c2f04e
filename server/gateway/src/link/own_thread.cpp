#include "own_thread.hpp"

#include <pthread.h>

#include <asio/post.hpp>

namespace conclave::gateway {

OwnThread::OwnThread() : work_(asio::make_work_guard(*io_)) {}

OwnThread::~OwnThread() {
  if (thread_.joinable()) stop([] {});
}

void OwnThread::start() {
  thread_ = std::thread([io = io_] {
    ::pthread_setname_np(::pthread_self(), "http");
    io->run();
  });
}

void OwnThread::stop(const std::function<void()>& last) {
  if (!thread_.joinable()) return last();
  asio::post(*io_, [this, &last] {
    last();
    asio::post(*io_, [this] { io_->stop(); });  // after the clean-up that `last` has posted
  });
  thread_.join();
}

}  // namespace conclave::gateway
