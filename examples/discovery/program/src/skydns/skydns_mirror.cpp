#include "skydns_mirror.hpp"

#include <asio/post.hpp>

#include "connection.hpp"

namespace conclave::discovery {
namespace {

constexpr std::size_t writes_at_once = 64;
constexpr auto mirror_retry_after = std::chrono::seconds(1);

}  // namespace

SkydnsMirror::SkydnsMirror(asio::io_context& io, Client& client, SkydnsLayout layout, std::uint32_t ttl)
    : io_(io), client_(client), layout_(std::move(layout)), ttl_(ttl), retry_(io) {
  recipes::CachedViewOptions options;
  options.on_change = [this, &io](const recipes::ViewStep& step) {
    asio::post(io, [this, changes = step.changes] { note(changes); });
  };
  services_ = std::make_unique<recipes::CachedView>(client_, std::string(services_prefix), options);
  mirrored_ = std::make_unique<recipes::CachedView>(client_, layout_.root, options);
  for (recipes::CachedView* const view : {services_.get(), mirrored_.get()})
    view->ready([this, &io](const Result<void>& ready) {
      if (!ready) return say("services cannot be mirrored: " + ready.error().message());
      asio::post(io, [this] {
        ++ready_;
        settle();
      });
    });
}

void SkydnsMirror::note(const std::vector<recipes::ViewChange>& changes) {
  for (const recipes::ViewChange& change : changes) {
    auto name = instance_name(change.key);
    if (!name) name = skydns_instance(layout_.root, change.key);
    if (name) unsettled_.insert(std::move(*name));
  }
  settle();
}

void SkydnsMirror::settle() {
  if (ready_ < 2) return;
  while (!unsettled_.empty() && under_way_ < writes_at_once) settle(unsettled_.extract(unsettled_.begin()).value());
}

void SkydnsMirror::settle(const InstanceName& name) {
  const std::string source = key_of(name), copy = skydns_key(layout_.root, name);
  const auto instance = services_->get(source);
  const auto record = instance ? recipes::core::service_from_json(instance->value) : std::nullopt;
  auto wanted = record ? skydns_value(*record, ttl_) : std::nullopt;
  Txn txn = layout_.mend({copy, mirrored_->get(copy), std::move(wanted), instance ? instance->lease : LeaseId()});
  if (txn.success.empty()) return;
  txn.when(instance ? Compare::mod_revision_is(source, instance->mod_revision) : Compare::missing(source));
  send(name, std::move(txn));
}

/// What did not apply was seen too late: the change that made it so comes, and settles it.
void SkydnsMirror::send(const InstanceName& name, Txn txn) {
  ++under_way_;
  // The client's end fails what is open, when this is gone: only what runs on the io_context may use it.
  client_.execute(Write{std::move(txn)}, std::nullopt, [this, &io = io_, name](const Result<Reply>& reply) {
    asio::post(io, [this, name, trouble = reply ? std::string() : reply.error().message()] {
      --under_way_;
      if (trouble != std::exchange(trouble_, trouble) && !trouble.empty())
        say("a service cannot be mirrored for skydns: " + trouble);
      if (trouble.empty()) return settle();
      unsettled_.insert(name);
      retry_.expires_after(mirror_retry_after);
      retry_.async_wait([this](std::error_code cancelled) {
        if (!cancelled) settle();
      });
    });
  });
}

}  // namespace conclave::discovery
