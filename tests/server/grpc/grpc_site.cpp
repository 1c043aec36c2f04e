#include "grpc_site.hpp"

#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <future>
#include <stdexcept>

#include "conclave/grpc/coroutine.hpp"

namespace conclave::test {
namespace {

using grpc::CallPtr;
using grpc::Code;
using grpc::Status;

/// Answers each message with itself, as they come.
asio::awaitable<Status> echo_all(CallPtr call) {
  while (true) {
    auto message = co_await grpc::read(call);
    if (!message.has_value()) co_return Status{Code::cancelled, "nobody reads this"};
    if (!message->has_value()) co_return Status{};
    call->write(**message);
  }
}

/// Writes messages of a kilobyte until the client is gone, and never many at once.
asio::awaitable<Status> flood_messages(CallPtr call, std::string) {
  const std::string message(1000, 'x');
  while (call->write(message)) co_await grpc::queued_below(call, 64 * 1024);
  co_return Status{};
}

}  // namespace

GrpcSite::GrpcSite(http::Options options) : services_(io_, {.message_bytes_max = 100'000}, log_) {
  add_methods();
  options.http2 = true;
  auto server = http::Server::open(io_, std::move(options), [this](const http::ExchangePtr& exchange) { handle(exchange); }, log_);
  if (!server.has_value()) throw std::runtime_error(server.error().context);
  server_ = std::move(*server);
  port_ = server_->port();
  thread_ = std::thread([this] {
    const auto work = asio::make_work_guard(io_);
    io_.run();
  });
}

GrpcSite::~GrpcSite() {
  run([this] {
    kept_.reset();
    server_.reset();
    io_.stop();
  });
  thread_.join();
}

void GrpcSite::add_methods() {
  services_.unary("/test.Echo/Say", [](const CallPtr& call, const std::string& request) { call->reply("said " + request); });
  services_.unary("/test.Echo/Refuse",
                  [](const CallPtr& call, const std::string&) { call->finish({Code::not_found, "etcdserver: 100% \xc3\xa4"}); });
  services_.unary("/test.Echo/Throw", [](const CallPtr&, const std::string&) { throw std::runtime_error("thrown"); });
  services_.unary("/test.Echo/Forget", [](const CallPtr&, const std::string&) {});
  services_.unary("/test.Echo/Wait", [this](const CallPtr& call, const std::string&) {
    kept_ = call;
    call->on_gone([this] {
      ++gone_;
      kept_.reset();
    });
  });
  services_.unary("/test.Echo/Large", [](const CallPtr& call, const std::string&) {
    call->reply_in_pieces(std::size_t{8} << 20U, [](std::size_t bytes) { return std::string(bytes, 'x'); });
  });
  grpc::add_health(services_);
  grpc::add_reflection(services_, io_);
  services_.bidi_stream("/test.Echo/All", grpc::as_handler(io_, echo_all));
  services_.server_stream("/test.Echo/Flood", grpc::as_handler(io_, flood_messages));
}

void GrpcSite::handle(const http::ExchangePtr& exchange) {
  if (grpc::Services::accepts(exchange->request())) return services_(exchange);
  exchange->reply({200, "not gRPC", "text/plain", {}});
}

grpc::MethodCounters GrpcSite::counters(const std::string& method) {
  grpc::MethodCounters found;
  run([&] {
    for (const auto& each : services_.counters()) found = each.method == method ? each : found;
  });
  return found;
}

int GrpcSite::gone() {
  int gone = 0;
  run([&] { gone = gone_; });
  return gone;
}

void GrpcSite::run(const std::function<void()>& what) {
  std::promise<void> done;
  asio::post(io_, [&] {
    what();
    done.set_value();
  });
  done.get_future().wait();
}

}  // namespace conclave::test
