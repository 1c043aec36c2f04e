#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "conclave/app/option_types.hpp"
#include "conclave/http/server.hpp"
#include "conclave/transport/transport.hpp"
#include "doctor.hpp"
#include "metrics_port.hpp"

namespace conclave::app {

/// The report of a waiting member that still has the data of `cluster`. It keeps the others from founding a cluster.
[[nodiscard]] PeerReport report_with_data(ClusterId cluster);

/// A member dials its peers at least once a second.
inline constexpr Duration callers_remembered = seconds(3);

/// The ports of a member that has no data directory open, served by a thread of their own. Peers get its report; clients and
/// /readyz get the reason why it waits; /livez succeeds. Destroying it closes the ports.
class WaitingPorts final : private transport::Driven {
 public:
  /// `log` is thread-safe; it, `doctor` and `metrics_port`, which may be null, outlive the result. Errors name the address or
  /// certificate file.
  [[nodiscard]] static Result<std::unique_ptr<WaitingPorts>> open(OwnView view, MetricsPort* metrics_port, Doctor& doctor,
                                                                  LogSink& log);
  ~WaitingPorts() override;

  /// Its report counts from the next update().
  void set_view(OwnView view);
  void update(PeerReport report, std::string reason);
  /// The same, and logs the reason when it changes and once a minute.
  void announce(PeerReport report, const std::string& reason);
  /// Describes a member with data that has connected in the last seconds; empty: none.
  [[nodiscard]] std::string recent_caller() const;
  /// Those of such members that have given their address.
  [[nodiscard]] std::vector<InitialMember> recent_callers() const;

 private:
  struct Caller {
    std::string peer_address;
    ClusterId cluster;
    Instant called;
  };
  WaitingPorts(MetricsPort* metrics_port, Doctor& doctor, LogSink& log) : metrics_port_(metrics_port), doctor_(doctor), log_(log) {}
  void note_caller(const std::string& name, const std::string& peer_address, ClusterId cluster);
  [[nodiscard]] OwnView view() const;
  void serve_http(const http::ExchangePtr& exchange) const;
  void deliver(engine::Event) override {}
  void run_once(Instant) override;
  [[nodiscard]] Instant next_deadline() const override { return Instant::max(); }
  [[nodiscard]] bool finished() const override;
  [[nodiscard]] transport::MemberNow now() const override { return {}; }

  MetricsPort* metrics_port_;
  Doctor& doctor_;
  LogSink& log_;
  std::string logged_reason_;
  Instant logged_{};
  std::unique_ptr<transport::Transport> transport_;
  std::unique_ptr<http::Server> http_;  // null: without HTTP
  std::thread thread_;

  mutable std::mutex mutex_;  // for all below
  transport::Waiting waiting_;
  OwnView view_;
  std::map<std::string, Caller> callers_;
  bool closing_ = false;
};

}  // namespace conclave::app
