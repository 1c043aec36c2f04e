// What strangers send behind the preface of HTTP/2, and gRPC's messages in it. However the bytes are cut, the same requests come
// out, what is let pass keeps the promises of RequestHead, and what waits to be sent stays small.
#include "conclave/http_core/http2_session.hpp"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "conclave/http_core/grpc_wire.hpp"
#include "fuzz.hpp"

namespace {

using namespace conclave;
using fuzz::demand;
using http::Http2Session;

constexpr std::size_t message_bytes_max = 1000;

/// Notes what comes, and answers every request that is complete.
class Noted final : public Http2Session::Listener {
 public:
  struct Stream {
    std::string target;
    std::string refusal;
    std::string body;
    bool ended = false;
    bool closed = false;
    bool operator==(const Stream&) const = default;
  };

  void answer_from(Http2Session& session) { session_ = &session; }
  [[nodiscard]] const std::map<Http2Session::StreamId, Stream>& streams() const { return streams_; }

  void on_request(Http2Session::StreamId id, http::RequestHead head, std::optional<http::Refusal> refusal) override {
    demand(!streams_.contains(id), "a stream has one request");
    if (refusal) {
      demand(refusal->status >= 400 && !refusal->text.empty(), "a refusal has its reason");
    } else {
      demand(head.path == "*" || head.path.starts_with('/'), "a path");
      demand(head.path.find('\0') == std::string::npos, "no zero byte in a path");
      for (const http::Field& field : head.fields.all()) {
        demand(field.value.find_first_of(std::string("\r\n\0", 3)) == std::string::npos, "no line ends in values");
      }
    }
    streams_[id] = {head.target, refusal ? refusal->kind : "", {}, false, false};
  }
  void on_body(Http2Session::StreamId id, std::string_view piece) override {
    Stream& stream = open(id);
    demand(!stream.ended, "nothing comes after the end");
    stream.body.append(piece);
    session_->consumed(id, piece.size());
  }
  void on_end(Http2Session::StreamId id) override {
    Stream& stream = open(id);
    demand(!std::exchange(stream.ended, true), "one end");
    session_->head(id, 200, {{"content-type", "application/grpc"}}, false);
    session_->body(id, stream.body);
    session_->end(id, {{"grpc-status", "0"}});
  }
  void on_closed(Http2Session::StreamId id) override { open(id).closed = true; }
  void on_sent(Http2Session::StreamId id) override { open(id); }

 private:
  Stream& open(Http2Session::StreamId id) {
    demand(streams_.contains(id), "a stream begins with its request");
    demand(!streams_[id].closed, "nothing comes after a stream is closed");
    return streams_[id];
  }

  Http2Session* session_ = nullptr;
  std::map<Http2Session::StreamId, Stream> streams_;
};

std::map<Http2Session::StreamId, Noted::Stream> serve(std::string_view bytes, std::size_t piece) {
  const http::ParseLimits heads{.head_bytes_max = 2048, .target_bytes_max = 512, .fields_max = 20, .parameters_max = 16};
  Noted noted;
  Http2Session session({.streams_max = 20}, heads, noted);
  noted.answer_from(session);
  session.receive(http::http2_preface, {});
  session.receive(std::string_view("\0\0\0\4\0\0\0\0\0", 9), {});
  for (std::size_t at = 0; at < bytes.size(); at += piece) session.receive(bytes.substr(at, piece), {});
  auto seen = noted.streams();
  std::string out;
  session.output(out, 1024 * 1024);
  demand(out.size() <= bytes.size() * 4 + 4096, "answers are not larger than what was asked");
  return seen;
}

std::vector<std::string> messages_of(std::string_view bytes, std::size_t piece, std::string& refusal) {
  grpc::MessageReader reader(message_bytes_max, "gzip");
  std::vector<std::string> messages;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    reader.add(std::string(bytes.substr(at, piece)));
    while (auto message = reader.next()) messages.push_back(std::move(*message));
  }
  for (const std::string& message : messages) demand(message.size() <= message_bytes_max, "no message is too large");
  refusal = reader.refusal() ? reader.refusal()->text : "";
  return messages;
}

void check_grpc(std::string_view bytes) {
  std::string whole;
  std::string cut;
  demand(messages_of(bytes, bytes.size() + 1, whole) == messages_of(bytes, 1, cut) && whole == cut,
         "the same messages however they are cut");
  const auto timeout = grpc::parse_timeout(bytes);
  demand(!timeout || *timeout >= Duration(0), "no timeout is negative");
  for (const char c : grpc::encode_text(bytes)) demand(c >= 0x20 && c <= 0x7e, "texts are printable");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes = fuzz::text_of(data, size);
  demand(serve(bytes, size + 1) == serve(bytes, 1), "the same requests however they are cut");
  check_grpc(bytes);
  return 0;
}
