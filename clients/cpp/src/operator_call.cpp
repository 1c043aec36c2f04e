#include "conclave/operator_call.hpp"

#include <algorithm>

#include <asio/executor_work_guard.hpp>

#include "channel.hpp"
#include "conclave/protocol/handshake.hpp"

namespace conclave {
namespace {

/// A member may work on a request for minutes, but one that runs takes the connection at once and then sends pings.
constexpr std::chrono::milliseconds operator_connect_max = std::chrono::seconds(3);
constexpr std::chrono::milliseconds operator_silence_max = std::chrono::seconds(15);

class OperatorCall {
 public:
  OperatorCall(std::string endpoint, std::shared_ptr<client::TlsSetup> tls)
      : endpoint_(std::move(endpoint)),
        channel_(std::make_shared<client::Channel>(
            io_, lookups_, std::move(tls),
            client::Channel::Handlers{[](net::Lookups::Endpoints&) {}, [this] { heard_ = Clock::now(); },
                                      [this](const protocol::Frame& frame) { on_frame(frame); }, [] {},
                                      [this](const Error& why) { on_closed(why); }})) {}
  ~OperatorCall() {
    channel_->close();
    io_.poll();
  }
  OperatorCall(const OperatorCall&) = delete;
  OperatorCall& operator=(const OperatorCall&) = delete;

  Result<protocol::OperatorReply> run(const protocol::OperatorRequest& request, std::chrono::milliseconds timeout) {
    const auto began = Clock::now();
    channel_->send(protocol::encode(request));
    channel_->connect(endpoint_);
    const auto work = asio::make_work_guard(io_);
    while (!outcome_) {
      const auto until = std::min(began + timeout, heard_ ? *heard_ + operator_silence_max : began + operator_connect_max);
      if (Clock::now() >= until)
        return heard_ ? fail(Errc::timeout, endpoint_ + " did not respond in time")
                      : fail(Errc::not_sent, "cannot connect to " + endpoint_ + ": timed out");
      io_.run_one_until(until);
    }
    return std::move(*outcome_);
  }

 private:
  using Clock = std::chrono::steady_clock;

  void on_frame(const protocol::Frame& frame) {
    heard_ = Clock::now();
    if (outcome_) return;
    if (frame.kind == protocol::FrameKind::operator_reply) outcome_ = protocol::decode_operator_reply(frame.payload);
    if (frame.kind == protocol::FrameKind::farewell) {
      const auto why = protocol::decode_farewell(frame.payload);
      outcome_ = fail(why ? *why : why.error());
    }
    if (frame.kind != protocol::FrameKind::ping) return;
    channel_->send(protocol::encode_pong(frame.id));
    channel_->flush();
  }

  void on_closed(Error why) {
    if (why.code == Errc::connection_lost) why.context += "; the member may have stopped, or may need TLS";
    if (!outcome_) outcome_ = fail(std::move(why));
  }

  std::string endpoint_;
  asio::io_context io_{1};
  net::Lookups lookups_{io_};
  std::shared_ptr<client::Channel> channel_;
  std::optional<Clock::time_point> heard_;
  std::optional<Result<protocol::OperatorReply>> outcome_;
};

}  // namespace

Result<protocol::OperatorReply> call_member(const std::string& endpoint, const std::optional<TlsOptions>& tls,
                                            const protocol::OperatorRequest& request, std::chrono::milliseconds timeout) {
  auto setup = tls ? client::make_tls(*tls, {}) : std::shared_ptr<client::TlsSetup>();
  if (!setup) return fail(setup.error());
  return OperatorCall(endpoint, std::move(*setup)).run(request, timeout);
}

}  // namespace conclave
