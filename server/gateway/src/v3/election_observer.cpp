#include "election_observer.hpp"

#include "conclave/codec/event_codec.hpp"
#include "conclave/gateway_core/queue_names.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/record.hpp"
#include "etcd/election.pb.h"

namespace conclave::gateway {
namespace {

constexpr std::size_t contenders_max = 10'000;
constexpr std::size_t contender_bytes = 768;  // with a usual value; large ones are shared

}  // namespace

void show_proclaimed_value(mvccpb::KeyValue& leader) {
  if (leader.key().starts_with(recipes::core::key_of(recipes::core::kind::election, "")))
    leader.set_value(recipes::core::proclaimed_in(leader.value()));
}

ElectionObserver::~ElectionObserver() {
  if (stream_) context_.link.close(*stream_);
}

void ElectionObserver::take(const google::protobuf::Message& ask) {
  if (!prefix_.empty()) return;
  prefix_ = queue_prefix(static_cast<const v3electionpb::LeaderRequest&>(ask).name());
  begin();
}

void ElectionObserver::written(std::size_t credit) {
  if (stream_) context_.link.written(*stream_, credit);
}

void ElectionObserver::begin() {
  const auto prefix = std::make_shared<const std::string>(prefix_);
  mvcc::RangeOp all;
  all.keys = {mvcc::KeySelector::Kind::prefix, *prefix, {}};
  all.limit = contenders_max;
  const auto make = [prefix, all] { return read_of(prefix, all); };
  const std::weak_ptr<bool> alive = alive_;
  context_.link.ask_patiently(identity_, make, [this, alive](const engine::ReplyHeader&, const engine::ReplyBody& body) {
    if (alive.expired()) return;
    if (const auto* refused = refused_in(body)) return out_.fail(api_error(*refused));
    const mvcc::Response* response = response_in(body);
    const auto& found = std::get<mvcc::RangeResult>(response->body);
    if (found.more)
      return out_.fail({Code::resource_exhausted, "conclave: cannot observe an election with more than 10000 candidates"});
    for (const auto& kv : found.kvs) put({kv->key(), kv->value(), kv->versions()});
    watch(response->revision.next());
    tell(response->revision);
  });
}

void ElectionObserver::watch(Revision from) {
  stream_ = context_.link.open(identity_, *this);
  engine::WatchCreate create;
  create.id = engine::WatchId(1);
  create.spec.kind = mvcc::KeySelector::Kind::prefix;
  create.spec.begin = prefix_;
  create.from = from;
  create.bookmarks = false;
  context_.link.ask_on(*stream_, engine::RequestId(1), std::move(create));
}

void ElectionObserver::put(const KeyValueFields& kv) {
  const std::string key(kv.key);
  created_[key] = kv.versions.create;
  queue_[{kv.versions.create, key}] = {key, context_.texts.share(std::string(kv.value)), kv.versions};
}

void ElectionObserver::on_idle() {
  if (!complete_at_) return;
  told_ = Revision();
  tell(*complete_at_);
}

void ElectionObserver::tell(Revision revision) {
  complete_at_ = revision;
  if (!context_.memory.keep_for_call(memory_, queue_.size() * contender_bytes))
    return out_.fail({Code::resource_exhausted, "conclave: " + std::string(no_memory_for_view)});
  if (queue_.empty()) return;
  const Contender& leader = queue_.begin()->second;
  // A new leader's key may be older than what was told last: it waited. So not the order counts but the difference.
  if (leader.versions.mod == told_) return;
  told_ = leader.versions.mod;
  auto answer = answer_of<v3electionpb::LeaderResponse>(context_.head(context_.link.last_header(), revision));
  write(KeyValueFields{leader.key, leader.value.view(), leader.versions}, *answer.mutable_kv());
  show_proclaimed_value(*answer.mutable_kv());
  out_.send(answer);
}

void ElectionObserver::on_reply(engine::RequestId, const engine::ReplyHeader&, const engine::ReplyBody& body) {
  if (const auto* refused = refused_in(body)) out_.fail(api_error(*refused));
}

void ElectionObserver::on_events(const PushedEvents& pushed) {
  complete_at_.reset();
  for (std::size_t index = 0; index < pushed.events.size(); ++index) {
    const codec::EventView view = pushed.events[index];
    if (view.kind == mvcc::EventKind::put) {
      put({view.kv.key, view.kv.value, view.kv.versions});
    } else if (const auto gone = created_.find(std::string(view.kv.key)); gone != created_.end()) {
      queue_.erase({gone->second, gone->first});
      created_.erase(gone);
    }
  }
  if (queue_.size() > contenders_max)
    return out_.fail({Code::resource_exhausted, "conclave: cannot observe an election with more than 10000 candidates"});
  if (!pushed.more) tell(pushed.revision);
  out_.owe(pushed.credit);
}

void ElectionObserver::on_bookmark(const PushedBookmark& pushed) { out_.owe(pushed.credit); }

void ElectionObserver::on_watch_ended(engine::WatchId, const engine::WatchEnded& why) { out_.fail(api_error(why.reason, {})); }

}  // namespace conclave::gateway
