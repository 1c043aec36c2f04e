// Every reader of the interfaces of etcd on the same bytes, whole and in pieces: they read or refuse, and what they refuse can be
// told.
#include <google/protobuf/descriptor.h>

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "conclave/gateway_core/kv_request.hpp"
#include "conclave/gateway_core/message_json.hpp"
#include "conclave/gateway_core/v2_tree.hpp"

using namespace conclave;
using namespace conclave::gateway;

namespace {

/// A transaction that was read can be planned, or is refused.
void plan(const etcdserverpb::TxnRequest& ask) {
  Arena arena;
  Problem problem;
  (void)plan_txn(ask, arena, problem);
}

/// An empty request of each call of each service.
std::vector<std::unique_ptr<google::protobuf::Message>> every_request() {
  using namespace google::protobuf;
  std::vector<std::unique_ptr<Message>> requests;
  for (const char* name : {"etcdserverpb.KV", "etcdserverpb.Watch", "etcdserverpb.Lease", "etcdserverpb.Cluster",
                           "etcdserverpb.Maintenance", "etcdserverpb.Auth", "v3lockpb.Lock", "v3electionpb.Election"}) {
    const ServiceDescriptor* service = DescriptorPool::generated_pool()->FindServiceByName(name);
    if (service == nullptr) std::abort();
    for (int i = 0; i < service->method_count(); ++i)
      requests.emplace_back(MessageFactory::generated_factory()->GetPrototype(service->method(i)->input_type())->New());
  }
  return requests;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const ByteView text(reinterpret_cast<const char*>(data), size);
  const JsonLimits limits{64 * 1024, 32};
  Problem no_json;
  const JsonDocument document = JsonDocument::parse(text, limits, no_json);
  static const auto requests = every_request();
  const auto read = [&](google::protobuf::Message& message) {
    Problem problem = no_json;
    message.Clear();
    if (!problem) read_message(document.root(problem), message);
    if (!problem) (void)to_json(message);
    if (const auto* ask = dynamic_cast<const etcdserverpb::TxnRequest*>(&message)) plan(*ask);
    // A problem can be told: the text of it is valid JSON whatever bytes it quotes.
    if (!problem) return;
    Problem untold;
    const std::string told = error_body(*problem);
    (void)JsonDocument::parse(told, {}, untold);
    if (untold || told.find("\"code\"") == std::string::npos) std::abort();
  };
  for (const auto& request : requests) read(*request);
  // The same bytes as they come in gRPC.
  etcdserverpb::TxnRequest txn;
  if (txn.ParseFromArray(data, static_cast<int>(size))) plan(txn);
  Problem whole_problem;
  Problem pieces_problem;
  JsonSplitter whole(limits);
  JsonSplitter pieces(limits);
  std::vector<std::string> from_whole;
  std::vector<std::string> from_pieces;
  (void)whole.feed(text, whole_problem);
  while (auto object = whole.next()) from_whole.push_back(*object);
  for (std::size_t i = 0; i < size; ++i) {
    (void)pieces.feed(text.substr(i, 1), pieces_problem);
    while (auto object = pieces.next()) from_pieces.push_back(*object);
  }
  if (from_whole != from_pieces || whole_problem != pieces_problem) std::abort();
  (void)v2::decode_event(text, 1);
  (void)v2::decode_node("/k", text, 1);
  (void)v2::parse(v2::Method::put, text, {{"ttl", std::string(text)}, {"prevIndex", std::string(text)}});
  return 0;
}
