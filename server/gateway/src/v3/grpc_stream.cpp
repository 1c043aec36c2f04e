#include "grpc_stream.hpp"

#include <google/protobuf/message.h>

#include <utility>

#include "call_memory.hpp"
#include "conclave/gateway_core/streamed_response.hpp"
#include "watch_message.hpp"

namespace conclave::gateway {

void GrpcStream::begin() {
  Identity identity = identity_of(*call_);
  const bool is_etcds_go_client = identity.is_etcds_go_client();
  if (!method_.many_requests) identity.repeats = engine::ClientRepeats::nothing;  // it reopens only watches and keep-alives
  open(context_, method_, {identity, is_etcds_go_client});
  call_->on_gone([weak = weak_from_this()] {
    if (const auto self = std::static_pointer_cast<GrpcStream>(weak.lock())) self->close();
  });
}

void GrpcStream::start() {
  begin();
  read_all();
}

void GrpcStream::start(const std::string& request) {
  begin();
  if (!closing()) take(request);
  if (!closing()) task().complete();
}

/// A buffered message is delivered inside read(), so this loops rather than recursing for each message.
void GrpcStream::read_all() {
  read_more_ = true;
  if (std::exchange(reading_, true)) return;
  while (!closing() && std::exchange(read_more_, false)) {
    call_->read([weak = weak_from_this()](const grpc::Call::Incoming& message) {
      if (const auto self = std::static_pointer_cast<GrpcStream>(weak.lock())) self->on_message(message);
    });
  }
  reading_ = false;
}

void GrpcStream::on_message(const grpc::Call::Incoming& message) {
  if (closing()) return;
  if (!message.has_value()) return close();
  if (!message->has_value()) return task().complete();
  take(**message);
  if (!closing()) read_all();
}

void GrpcStream::take(const std::string& request) {
  const auto message = method_.make();
  net::ClientMemory::Claim memory = context_.memory.request();  // the task charges what it keeps
  if (!context_.memory.keep_request(memory, protobuf_request_bytes(*message->GetDescriptor(), request)))
    return fail(no_memory_for_request());
  if (!message->ParseFromString(request)) return fail({Code::internal, "grpc: failed to unmarshal the received message"});
  task().take(*message);
}

Bytes GrpcStream::encode(const google::protobuf::Message& message) const {
  return context_.texts.share(message.SerializeAsString());
}

void GrpcStream::send_encoded(const Bytes& message) {
  if (closing()) return;
  const bool is_shared = message.size() >= SharedTexts::shared_bytes_min;
  if (!(is_shared ? call_->write_in_pieces(message.size(), pieces_of(message)) : call_->write(std::string(message.view()))))
    close();
}

void GrpcStream::send_rows(google::protobuf::Message& message, const DeferredRows& rows, mvcc::ResponsePtr result) {
  if (closing()) return;
  const auto pieces = std::make_shared<StreamedResponse>(Encoding::protobuf, message, rows, std::move(result));
  if (!call_->write_in_pieces(pieces->size(), [pieces](std::size_t bytes) { return pieces->next(bytes); })) close();
}

void GrpcStream::send_events(const etcdserverpb::WatchResponse& rest, std::vector<codec::EventList> frames) {
  if (closing()) return;
  WatchMessage message(Encoding::protobuf, rest, std::move(frames));
  const std::size_t bytes = message.size();
  if (!call_->write_in_pieces(bytes, std::move(message))) close();
}

void GrpcStream::finish() {
  if (closing()) return;
  call_->finish({});
  close();
}

void GrpcStream::fail(const ApiError& why) {
  if (closing()) return;
  call_->finish(why.status());
  close();
}

}  // namespace conclave::gateway
