#include "agent.hpp"

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/post.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>

#include "command_line.hpp"
#include "conclave/command_line/text.hpp"
#include "conclave/recipes/asio.hpp"
#include "conclave/recipes/own/run.hpp"
#include "conclave/recipes/registration.hpp"

namespace conclave::discovery {
namespace {

constexpr auto drain_timeout = std::chrono::seconds(2);
constexpr auto removal_timeout = std::chrono::seconds(3);
/// A service that has never been healthy is probably starting, so it is checked at least this often.
constexpr auto first_interval = std::chrono::milliseconds(1000);

std::string title_of(const ServiceFile& file) { return file.service + " " + file.instance.id; }

std::string time_text() {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  return terminal::rfc3339(now.time_since_epoch().count()).value_or("");
}

}  // namespace

/// The state of one service file. Its check coroutines run as long as `checks` points to the same object.
struct Agent::Served {
  ServiceFile file;
  std::unique_ptr<recipes::Registration> registration;
  std::shared_ptr<const std::vector<Check>> checks;
  std::vector<CheckState> states;
  std::vector<std::string> failures;
  std::string last_failure;
  std::optional<bool> is_healthy;
  bool was_healthy = false;
  bool is_draining = false;
  recipes::ServiceInstance published;  ///< the last published record

  [[nodiscard]] InstanceName name() const { return {file.service, file.instance.id}; }
  /// The record to publish.
  [[nodiscard]] recipes::ServiceInstance shown() const {
    recipes::ServiceInstance instance = file.instance;
    std::string& described = instance.meta[checks_field];
    for (const Check& check : file.checks) described += (described.empty() ? "" : ", ") + describe(check);
    if (file.checks.empty()) instance.meta.erase(checks_field);
    for (std::size_t number = 0; number < states.size(); ++number)
      if (states[number].health() == Health::failing) instance.meta[failing_field] = failures[number];
    if (!last_failure.empty()) instance.meta[failed_field] = last_failure;
    return instance;
  }
};

Agent::Agent(asio::io_context& io, Client& client, AgentOptions options)
    : io_(io), client_(client), options_(std::move(options)), lookups_(io) {
  recipes::CachedViewOptions view;
  view.on_change = [this](const recipes::ViewStep& step) { asio::post(io_, [this, step] { drains_changed(step); }); };
  drain_view_ = std::make_unique<recipes::CachedView>(client_, std::string(drains_prefix), std::move(view));
  // Read the drain requests first, so that a drained service is never published as up.
  drain_view_->ready([this](const Result<void>&) {
    asio::post(io_, [this] {
      drains_known_ = true;
      apply(std::exchange(waiting_, {}));
    });
  });
}

Agent::~Agent() = default;

void Agent::apply(const ServiceDirectory::Files& files) {
  if (left_) return;
  if (!drains_known_) {
    waiting_ = files;
    return;
  }
  for (auto it = served_.begin(); it != served_.end();) {
    const bool is_gone = !files.contains(it->first);
    if (is_gone) start_retiring(it->second);
    it = is_gone ? served_.erase(it) : std::next(it);
  }
  std::erase_if(invalid_, [&](const auto& file) { return !files.contains(file.first); });
  for (const auto& [name, text] : files) apply_file(name, text);
}

void Agent::apply_file(const std::string& name, const std::string& text) {
  auto file = service_file_from(text, {options_.host + ":" + name, options_.address});
  std::string wrong = file ? "" : file.error().context;
  if (file)
    for (const auto& [other, served] : served_)
      if (other != name && served->name() == InstanceName{file->service, file->instance.id})
        wrong = "id: " + other + ".toml has the same service and id";
  if (!wrong.empty()) {
    const auto [known, is_new] = invalid_.try_emplace(name);
    if (is_new || known->second != text)
      log_line(name + ".toml: " + wrong + (served_.contains(name) ? "; keeping the previous definition" : ""));
    known->second = text;
    return;
  }
  invalid_.erase(name);
  const auto old = served_.find(name);
  if (old == served_.end()) return serve(name, std::move(*file));
  if (old->second->file == *file) return;
  if (old->second->name() == InstanceName{file->service, file->instance.id}) {
    change(*old->second, std::move(*file));
    if (!old->second->checks) start_checks(old->second);
    return;
  }
  start_retiring(old->second);
  served_.erase(old);
  serve(name, std::move(*file));
}

void Agent::serve(const std::string& name, ServiceFile file) {
  const auto served = std::make_shared<Served>();
  served->file = std::move(file);
  served->published = served->shown();
  recipes::RegistrationOptions options;
  options.ttl = options_.ttl;
  // Registrations of one owner and key share a lease, and one that leaves would take it from its successor.
  options.owner = recipes::default_owner() + "/" + std::to_string(++registrations_);
  options.healthy = false;
  options.on_state = [title = title_of(served->file)](recipes::RegistrationState state) {
    switch (state) {
      case recipes::RegistrationState::waiting: return log_line(title + ": lease expired; registering again");
      case recipes::RegistrationState::registered: return log_line(title + ": registered");
      case recipes::RegistrationState::replaced:
        return log_line(title +
                        ": another process registered the same id; set a different id in the service file to register again");
      case recipes::RegistrationState::ended: return;
    }
  };
  served->registration =
      std::make_unique<recipes::Registration>(client_, served->file.service, served->published, std::move(options));
  served_[name] = served;
  apply_drain(*served);
  start_checks(served);
}

/// The instance keeps its id and its published health until the new checks have a result.
void Agent::change(Served& served, ServiceFile file) {
  if (file.checks != served.file.checks) served.checks.reset();
  served.file = std::move(file);
  publish(served);
  apply_drain(served);
  log_line(title_of(served.file) + ": definition changed");
}

void Agent::start_checks(const ServedPtr& served) {
  served->checks = std::make_shared<const std::vector<Check>>(served->file.checks);
  served->states.clear();
  served->failures.assign(served->checks->size(), "");
  for (const Check& check : *served->checks) served->states.emplace_back(check.thresholds);
  for (std::size_t number = 0; number < served->checks->size(); ++number)
    asio::co_spawn(io_, follow_check(served, number), asio::detached);
  update_health(*served);
}

asio::awaitable<void> Agent::follow_check(ServedPtr served, std::size_t number) {
  const auto checks = served->checks;
  const Check check = (*checks)[number];
  asio::steady_timer timer(io_);
  while (served->checks == checks) {
    timer.expires_after(served->was_healthy ? check.interval : std::min(check.interval, first_interval));
    auto running = run_check(lookups_, check);
    const std::string failure = co_await std::move(running);
    if (served->checks != checks) break;
    if (!failure.empty()) served->failures[number] = describe(check) + ": " + failure;
    if (served->states[number].note(failure.empty())) {
      if (!failure.empty()) served->last_failure = time_text() + " " + served->failures[number];
      update_health(*served);
    }
    std::error_code ignored;
    co_await timer.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  }
}

void Agent::update_health(Served& served) {
  const auto healthy = verdict(served.states);
  if (!healthy) return;
  const bool is_change = std::exchange(served.is_healthy, healthy) != healthy;
  served.was_healthy = served.was_healthy || *healthy;
  publish(served);
  served.registration->report_health(*healthy);
  if (is_change)
    log_line(title_of(served.file) + (*healthy ? ": healthy" : ": unhealthy: " + served.published.meta[failing_field]));
}

void Agent::publish(Served& served) {
  recipes::ServiceInstance instance = served.shown();
  if (instance == served.published) return;
  served.published = instance;
  served.registration->update(std::move(instance));
}

void Agent::apply_drain(Served& served) {
  const bool drain = served.file.drain || drains_.contains(served.name());
  if (std::exchange(served.is_draining, drain) == drain) return;
  log_line(title_of(served.file) + (drain ? ": draining" : ": accepting traffic again"));
  const auto ignore = [](const Result<void>&) {};  // the registration retries the write itself
  if (drain)
    served.registration->drain(ignore);
  else
    served.registration->resume(ignore);
}

void Agent::drains_changed(const recipes::ViewStep& step) {
  for (const recipes::ViewChange& change : step.changes) {
    const auto name = instance_name(change.key, drains_prefix);
    if (!name) continue;
    if (change.after)
      drains_.insert(*name);
    else
      drains_.erase(*name);
  }
  for (const auto& [file, served] : served_) apply_drain(*served);
}

/// Publishes the instance as draining, waits for clients to notice, and deregisters it.
asio::awaitable<void> Agent::retire(ServedPtr served) {
  if (served->registration->state() == recipes::RegistrationState::registered) {
    const recipes::Wait wait{drain_timeout, {}};
    auto draining = recipes::async_drain(*served->registration, wait, asio::use_awaitable);
    (void)co_await std::move(draining);
    std::error_code ignored;
    asio::steady_timer timer(io_, options_.leave_after);
    co_await timer.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  }
  const recipes::Wait wait{removal_timeout, {}};
  auto removing = recipes::async_deregister(*served->registration, wait, asio::use_awaitable);
  const Result<void> removed = co_await std::move(removing);
  served->registration.reset();
  log_line(title_of(served->file) +
           (removed ? ": removed" : ": cannot deregister; the instance will expire with its lease: " + removed.error().message()));
  --retiring_;
  if (left_ && retiring_ == 0) left_();
}

void Agent::start_retiring(ServedPtr served) {
  served->checks.reset();
  ++retiring_;
  asio::co_spawn(io_, retire(std::move(served)), asio::detached);
}

void Agent::leave(std::function<void()> then) {
  left_ = std::move(then);
  const auto all = std::exchange(served_, {});
  for (const auto& [name, served] : all) start_retiring(served);
  if (retiring_ == 0) left_();
}

}  // namespace conclave::discovery
