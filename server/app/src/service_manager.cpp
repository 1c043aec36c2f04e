#include "service_manager.hpp"

#include <systemd/sd-daemon.h>

#include <algorithm>
#include <condition_variable>
#include <cstdlib>
#include <mutex>

#include "audit_log.hpp"
#include "conclave/http/server.hpp"
#include "conclave/location/uploader.hpp"
#include "conclave/transport/transport.hpp"
#include "settings.hpp"

namespace conclave::app {
namespace {

/// A failure within this time, such as a damaged data directory or a rejected --join, still fails `systemctl start`.
constexpr std::chrono::seconds slow_start{10};

/// A line break would begin another assignment.
std::string status_assignment(std::string status) {
  std::ranges::replace(status, '\n', ' ');
  return "STATUS=" + status;
}

// systemd itself reports a notification that did not arrive, as a timeout of the start or the reload.
void send_to_service_manager(const std::string& assignments) { static_cast<void>(sd_notify(0, assignments.c_str())); }

/// Opens them and closes them again. No connection is accepted, because no loop runs.
Result<void> check_ports_and_files(const Options& options, LogSink& log) {
  const auto transport = transport::Transport::open(lifecycle::inquiry_settings(options), log);
  if (!transport) return fail(transport.error());
  if (!options.listen_http.empty()) {
    const auto server = http::Server::open((*transport)->io(), http_settings(options, {}, divide(1024)).http, {}, log);
    if (!server) return fail(server.error());
  }
  if (!options.audit_log.empty()) {
    if (const auto audit = AuditLog::open(audit_settings(options), log); !audit) return fail(audit.error());
  }
  if (options.backup_to.empty()) return {};
  return uploader::check(
      {options.backup_to, options.backup_endpoint, options.backup_key_file, options.backup_copy_every, options.backup_keep});
}

}  // namespace

bool has_service_manager() { return std::getenv("NOTIFY_SOCKET") != nullptr; }

void notify_ready(const std::string& status) { send_to_service_manager("READY=1\n" + status_assignment(status)); }

void notify_status(const std::string& status) { send_to_service_manager(status_assignment(status)); }

Result<std::jthread> notify_ready_if_slow(const Options& options, LogSink& log) {
  // The units that are ordered after etcd's rely on open ports.
  if (!has_service_manager() || options.as_etcd) return std::jthread();
  if (auto usable = check_ports_and_files(options, log); !usable) return fail(usable.error());
  notify_status("starting");
  return std::jthread([](const std::stop_token& stop) {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait_for(lock, stop, slow_start, [] { return false; });
    // Without a status, which the member may have changed meanwhile. systemd ignores a second READY.
    if (!stop.stop_requested()) send_to_service_manager("READY=1");
  });
}

}  // namespace conclave::app
