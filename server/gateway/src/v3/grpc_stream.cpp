#include "grpc_stream.hpp"

#include <absl/strings/str_join.h>
#include <google/protobuf/message.h>

#include <utility>

namespace conclave::gateway {
namespace {
constexpr std::size_t joined_bytes_max = 2 << 20;
}  // namespace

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
  if (!message->ParseFromString(request)) return fail({Code::internal, "grpc: failed to unmarshal the received message"});
  task().take(*message);
}

void GrpcStream::write(std::string message) {
  if (!closing() && !call_->write(std::move(message))) close();
}

void GrpcStream::send(const google::protobuf::Message& message) { write(message.SerializeAsString()); }

/// Concatenated protobuf messages parse as one merged message, so the encoded events can simply be appended.
void GrpcStream::send_events(const etcdserverpb::WatchResponse& rest, std::vector<std::string> batch) {
  static_cast<void>(rest.AppendToString(&batch.back()));  // only a message of 2 GiB fails
  if (batch.size() == 1) return write(std::move(batch.back()));
  std::size_t bytes = 0;
  for (const std::string& piece : batch) bytes += piece.size();
  if (bytes <= joined_bytes_max) return write(absl::StrJoin(batch, ""));
  // Joining them would need the memory twice.
  auto next = [batch = std::move(batch), at = std::size_t{0}](std::size_t) mutable { return std::move(batch[at++]); };
  if (!closing() && !call_->write_in_pieces(bytes, std::move(next))) close();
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
