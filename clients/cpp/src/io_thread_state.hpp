#pragma once

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <thread>

#include "conclave/fork_detector.hpp"
#include "conclave/io_thread.hpp"
#include "conclave/net/lookups.hpp"
#include "loop_runner.hpp"

namespace conclave {

struct IoThread::State {
  asio::io_context io{1};
  net::Lookups lookups{io};
  asio::executor_work_guard<asio::io_context::executor_type> work{io.get_executor()};
  client::LoopRunner turns{io};
  std::thread thread;
  ForkDetector forks;

  /// Any thread, at any time: also while another one waits for the end of `thread`.
  [[nodiscard]] bool is_this_thread() const { return turns.is_this_thread(); }
};

}  // namespace conclave
