#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include "conclave/http/server.hpp"
#include "doctor.hpp"

namespace conclave::lifecycle {

/// The ports of a member whose engine does not run, served by a thread of their own. Peers get its report; clients and /readyz get
/// the reason why it waits; /livez succeeds. Destroying it closes the ports.
class WaitingPorts final : private transport::Driven {
 public:
  /// `lifecycle`, `doctor` and `log` outlive the result. Errors name the address or certificate file.
  [[nodiscard]] static Result<std::unique_ptr<WaitingPorts>> open(const transport::Config& links,
                                                                  const std::optional<http::Options>& http, OwnView view,
                                                                  SharedLifecycle& lifecycle, Doctor& doctor, LogSink& log);
  ~WaitingPorts() override;

  void update(OwnView view);
  [[nodiscard]] OwnView view() const;

 private:
  WaitingPorts(OwnView view, SharedLifecycle& lifecycle) : lifecycle_(lifecycle), view_(std::move(view)) {}
  void serve_http(const http::ExchangePtr& exchange) const;
  void deliver(engine::Event) override {}
  void run_once(Instant) override;
  [[nodiscard]] Instant next_deadline() const override { return Instant::max(); }
  [[nodiscard]] bool finished() const override;
  [[nodiscard]] transport::MemberNow now() const override { return {}; }

  SharedLifecycle& lifecycle_;
  std::unique_ptr<transport::Transport> transport_;
  std::unique_ptr<http::Server> http_;  // null: without HTTP
  std::thread thread_;

  mutable std::mutex mutex_;  // for all below
  OwnView view_;
  bool closing_ = false;
};

}  // namespace conclave::lifecycle
