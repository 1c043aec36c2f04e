#include "grpc_methods.hpp"

#include <google/protobuf/message.h>

#include "grpc_stream.hpp"
#include "methods.hpp"

namespace conclave::gateway {
namespace {

/// Who asked in gRPC.
class GrpcCaller final : public Caller {
 public:
  explicit GrpcCaller(grpc::CallPtr call) : identity_(identity_of(*call)), call_(std::move(call)) {}

  [[nodiscard]] const Identity& identity() const override { return identity_; }
  void answer(const google::protobuf::Message& answer) override { call_->reply(answer.SerializeAsString()); }
  void refuse(const ApiError& why) override { call_->finish(why); }
  void on_gone(std::function<void()> then) override { call_->on_gone(std::move(then)); }

 private:
  Identity identity_;
  grpc::CallPtr call_;
};

void add_stream(grpc::Services& services, const StreamMethod& method, const CallContext& context, StreamSessions& sessions) {
  if (method.many_requests) {
    services.bidi_stream(
        method.name, [&](const grpc::CallPtr& call) { std::make_shared<GrpcStream>(context, method, sessions, call)->start(); });
  } else {
    services.server_stream(method.name, [&](const grpc::CallPtr& call, const std::string& request) {
      std::make_shared<GrpcStream>(context, method, sessions, call)->start(request);
    });
  }
}

}  // namespace

void add_methods(grpc::Services& services, const CallContext& context, StreamSessions& sessions) {
  for (const Method& method : methods()) {
    services.unary(method.name, [&method, &context](const grpc::CallPtr& call, const std::string& request) {
      const auto ask = method.make();
      if (!ask->ParseFromString(request))
        return call->finish({Code::internal, "grpc: failed to unmarshal the received message"});  // as servers in Go do
      method.serve(context, ask, std::make_shared<GrpcCaller>(call));
    });
  }
  for (const StreamMethod& method : stream_methods()) add_stream(services, method, context, sessions);
}

}  // namespace conclave::gateway
