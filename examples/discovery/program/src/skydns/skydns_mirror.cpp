#include "skydns_mirror.hpp"

#include <asio/post.hpp>

#include "command_line.hpp"
#include "conclave/client/store.hpp"
#include "conclave/protocol/v2_nodes.hpp"
#include "skydns_record.hpp"

namespace conclave::discovery {
namespace {

constexpr std::size_t concurrent_writes_max = 64;
/// A mirror that started after an outage began deletes the copies that this one keeps. The two must not take turns for ever.
constexpr std::size_t writes_while_kept_max = 5;
constexpr auto mirror_retry_after = std::chrono::seconds(1);

namespace v2 = gateway::v2;

Txn update_key(const SkydnsCopy& copy) {
  if (!copy.wanted) return copy.there ? Txn().then(DeleteOp{Keys::one(copy.key)}) : Txn();
  if (copy.there && copy.there->lease == copy.lease && is_same_for_skydns(copy.there->value, *copy.wanted)) return {};
  return Txn().then(PutOp{copy.key, *copy.wanted, copy.lease});
}

void add_directories(const std::string& path, Txn& txn) {
  for (auto end = path.find('/', 1); end != std::string::npos; end = path.find('/', end + 1)) {
    const v2::Node directory{path.substr(0, end), true, {}};
    const std::string key = v2::node_key(directory.path);
    txn.then(Txn().when(Compare::missing(key)).then(PutOp{key, v2::encode_node(directory)}));
  }
}

Txn update_node(const SkydnsCopy& copy) {
  const v2::Node node{copy.key.substr(v2::node_key("").size()), false, copy.wanted.value_or("")};
  const auto before = copy.there ? v2::decode_node(node.path, copy.there->value, copy.there->mod_revision.value()) : std::nullopt;
  const bool is_right = copy.wanted ? before && is_same_for_skydns(before->value, node.value) : !copy.there;
  if (is_right) return {};
  Txn txn;
  // With several mirrors, this guard lets only one of them publish the event.
  txn.when(copy.there ? Compare::mod_revision_is(copy.key, copy.there->mod_revision) : Compare::missing(copy.key));
  txn.then(PutOp{v2::event_key(), v2::encode_event({copy.wanted ? v2::Action::set : v2::Action::erase, node, before})});
  if (!copy.wanted) return txn.then(DeleteOp{Keys::one(copy.key)});
  add_directories(node.path, txn);
  return txn.then(PutOp{copy.key, v2::encode_node(node)});
}

}  // namespace

SkydnsLayout skydns_for_v3(const std::string& root) { return {root, update_key, true}; }

SkydnsLayout skydns_for_v2(const std::string& root) {
  return {v2::node_key(root.starts_with('/') ? root : "/" + root), update_node};
}

SkydnsMirror::SkydnsMirror(asio::io_context& io, Client& client, const Replacements& replacements, SkydnsOptions settings)
    : io_(io),
      client_(client),
      layout_(std::move(settings.layout)),
      ttl_(settings.ttl),
      outage_grace_(client::clamp_span(settings.outage_grace)),
      retry_(io),
      services_(io, client, replacements,
                {.prefix = std::string(services_prefix),
                 .subject = "the source of the skydns mirror",
                 .grace = {.outage = outage_grace_},
                 .on_change = [this](const recipes::ViewStep& step) { note_services(step); }}) {
  recipes::CachedViewOptions options;
  options.on_change = [this, &io](const recipes::ViewStep& step) {
    asio::post(io, [this, changes = step.changes] { note(changes); });
  };
  options.on_error = [](const Error& error) { log_line("cannot mirror the services for skydns; retrying: " + error.message()); };
  mirrored_ = std::make_unique<recipes::CachedView>(client_, layout_.root, options);
}

void SkydnsMirror::note_services(const recipes::ViewStep& step) {
  for (const recipes::ViewChange& change : step.changes) {
    if (change.after && services_.standing_of(change.key) != Standing::spare)
      sources_[change.key] = {*change.after};
    else
      sources_.erase(change.key);
  }
  has_sources_ = true;
  note(step.changes);
}

void SkydnsMirror::note(const std::vector<recipes::ViewChange>& changes) {
  for (const recipes::ViewChange& change : changes) {
    auto name = instance_name(change.key);
    if (!name) name = skydns_instance(layout_.root, change.key);
    if (name) dirty_.insert(std::move(*name));
  }
  sync();
}

void SkydnsMirror::sync() {
  if (!has_sources_ || !mirrored_->age()) return;  // the first listing is a step, so note() follows it
  while (!dirty_.empty() && !is_granting_ && in_flight_ < concurrent_writes_max) sync(dirty_.extract(dirty_.begin()).value());
}

void SkydnsMirror::sync(const InstanceName& name) {
  const std::string source = key_of(name), copy = skydns_key(layout_.root, name);
  const auto found = sources_.find(source);
  const KeyValue instance = found == sources_.end() ? KeyValue() : found->second.record;
  const auto record = recipes::core::service_from_json(instance.value);
  SkydnsCopy state{copy, mirrored_->get(copy), record ? skydns_value(*record, ttl_) : std::nullopt, instance.lease};
  const bool is_kept = state.wanted && instance.mod_revision.is_zero();
  if (is_kept && state.there) return;
  if (is_kept && layout_.has_leases && time_now() >= outage_lease_usable_until_) {
    dirty_.insert(name);
    return grant_outage_lease();
  }
  if (is_kept && ++found->second.writes_while_kept > writes_while_kept_max) return;
  if (is_kept) state.lease = outage_lease_;
  Txn txn = layout_.update(state);
  if (txn.success.empty()) return;
  txn.when(instance.mod_revision.is_zero() ? Compare::missing(source) : Compare::mod_revision_is(source, instance.mod_revision));
  send(name, std::move(txn));
}

/// The lease is never renewed. It outlasts the grace period of each instance that is attached while it is usable.
void SkydnsMirror::grant_outage_lease() {
  is_granting_ = true;
  const Instant usable_until = time_now() + outage_window;
  const auto ttl = std::chrono::ceil<milliseconds>(outage_grace_ + outage_window);
  const Write::LeaseGrant grant{{}, ttl, "discovery dns", "skydns keys of vanished agents"};
  client_.execute(Write{grant}, std::nullopt, [this, &io = io_, usable_until](const Result<Reply>& reply) {
    asio::post(io, [this, usable_until, granted = response_as<LeaseGranted>(reply)] {
      is_granting_ = false;
      if (!granted) return finish_request(granted.error().message());
      outage_lease_ = granted->id;
      outage_lease_usable_until_ = usable_until;
      finish_request("");
    });
  });
}

/// A failed comparison needs no retry: the views were stale, and the change that they missed will trigger another sync.
void SkydnsMirror::send(const InstanceName& name, Txn txn) {
  ++in_flight_;
  // Closing the client fails open requests after this object is destroyed, so use `this` only on the io_context.
  client_.execute(Write{std::move(txn)}, std::nullopt, [this, &io = io_, name](const Result<Reply>& reply) {
    asio::post(io, [this, name, failure = reply ? std::string() : reply.error().message()] {
      --in_flight_;
      if (!failure.empty()) dirty_.insert(name);
      finish_request(failure);
    });
  });
}

void SkydnsMirror::finish_request(const std::string& failure) {
  if (failure != std::exchange(failure_, failure) && !failure.empty())
    log_line("cannot mirror a service for skydns; retrying: " + failure);
  if (failure.empty()) return sync();
  retry_.expires_after(mirror_retry_after);
  retry_.async_wait([this](std::error_code cancelled) {
    if (!cancelled) sync();
  });
}

}  // namespace conclave::discovery
