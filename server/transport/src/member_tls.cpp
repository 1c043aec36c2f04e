#include "member_tls.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "conclave/base/address.hpp"
#include "conclave/base/assert.hpp"

namespace conclave::transport {
namespace {

/// Files are usually replaced one by one, so a refusal is logged only if they stay as they are for this long.
constexpr Duration files_settle_time = seconds(1);
constexpr Duration refused_files_retry_interval = seconds(10);

std::vector<std::string> hosts_in(const std::vector<std::string>& addresses) {
  std::vector<std::string> hosts;
  for (const std::string& text : addresses)
    if (const auto address = parse_address(text, true)) hosts.push_back(address->host);
  return hosts;
}

/// Probes run on other threads before, during and after the life of a transport, so they look its certificates up here.
struct ServingMembers {
  std::mutex mutex;
  std::map<std::string, std::weak_ptr<net::TlsContext>> by_certificate_file;
};

ServingMembers& serving_members() {
  static ServingMembers members;
  return members;
}

}  // namespace

std::shared_ptr<net::TlsContext> peer_tls_in_force(const Config& config) {
  const std::scoped_lock lock(serving_members().mutex);
  return serving_members().by_certificate_file[config.peer_tls.cert_file].lock();
}

void MemberTls::share_with_probes() {
  const net::TlsContext* const current = for_connecting_to_peers();
  if (current == nullptr || hub_.waiting || (for_probes_ && for_probes_->native_handle() == current->native_handle())) return;
  const std::scoped_lock lock(serving_members().mutex);
  for_probes_ = current->frozen_copy();
  serving_members().by_certificate_file[hub_.config.peer_tls.cert_file] = for_probes_;
}

Result<void> MemberTls::open() {
  const Config& config = hub_.config;
  const TlsPolicy policy = config.client_cert_auth ? TlsPolicy::clients_verified : TlsPolicy::clients;
  const bool has_one_peer_certificate = config.peer_tls.client_cert_file.empty();
  const std::vector<std::string> peer_hosts = hosts_in({config.address});
  auto opened = open_side(clients, config.client_tls, policy, {hosts_in(config.client_addresses), true, false});
  if (opened) opened = open_side(peers_in, config.peer_tls, TlsPolicy::peers, {peer_hosts, true, has_one_peer_certificate});
  if (opened && !has_one_peer_certificate)
    opened = open_side(peers_out, config.peer_tls.for_connecting(), TlsPolicy::peers, {peer_hosts, false, true});
  loads_reported_ = hub_.counters.certificates_loaded;
  return opened;
}

Result<void> MemberTls::open_side(SideIndex index, const TlsFiles& files, TlsPolicy policy, CertificateUse use) {
  if (!files.enabled()) return {};
  auto context = open_tls(files, policy, hub_.log, hub_.counters);
  if (!context) return fail(context.error());
  (*context)->require_approval([this, index](const std::string& digest) {
    examine();
    return is_approved(index, digest);
  });
  std::string digest = (*context)->digest_in_force();
  sides_[index] = {files, std::move(use), std::move(*context), nullptr, std::move(digest)};
  return {};
}

bool MemberTls::is_approved(SideIndex index, const std::string& digest) const {
  const std::scoped_lock lock(mutex_);
  return sides_[index].approved == digest;
}

void MemberTls::sweep() {
  if (trial_ != nullptr && trial_->has_ended()) {
    const Result<bool> tried = std::exchange(trial_, nullptr)->outcome();
    decide(tried.and_then([this](bool peers_agree) { return check_authorities(peers_agree); }));
  }
  if (refusal_ && reloads_.empty()) examine();
  for (const Side& side : sides_)
    if (side.current != nullptr) side.current->sweep();
  finish_reloads();
  share_with_probes();
}

void MemberTls::reload(Reloaded done) {
  reloads_.push_back(std::move(done));
  // An earlier verdict or a running trial may predate what the operator has just done on another member.
  trial_.reset();
  examined_.clear();
  examine();
  sweep();
}

void MemberTls::examine() {
  if (trial_ != nullptr) return;
  std::string digests;
  for (const Side& side : sides_)
    if (side.current != nullptr) digests += side.current->digest_on_disk();
  if (std::exchange(examined_, digests) != digests) {
    refusal_.reset();
    refusal_logged_ = false;
  } else if (!refusal_ || Hub::now() < retry_at_) {
    return;
  }
  if (const auto read = read_changed_files(); !read || hub_.waiting) return decide(read);
  const Side& connecting = sides_[connecting_side()];
  const std::vector<ProbeTarget> peers = peers_();
  if (connecting.next == nullptr || peers.empty()) return decide(check_authorities(false));
  trial_ = std::make_unique<PeerTrial>(hub_, peers, *connecting.current, *connecting.next);
}

Result<void> MemberTls::read_changed_files() {
  for (Side& side : sides_) {
    side.next.reset();
    if (side.current == nullptr || side.current->digest_on_disk() == side.current->digest_in_force()) continue;
    auto next = side.current->candidate();
    if (!next) return fail(next.error());
    side.next = std::move(*next);
    if (hub_.waiting) continue;  // its current files may be the reason why it waits
    if (const auto fits = check_successor(side.current->native_handle(), side.next->native_handle(), side.use); !fits)
      return fail(fits.error().code, "cannot use the certificate file " + side.files.cert_file + ": " + fits.error().context);
  }
  return {};
}

/// Clients cannot be probed, so an authority may go only after this member has stopped using it, or the other members have.
Result<void> MemberTls::check_authorities(bool peers_agree) const {
  for (const Side& side : sides_) {
    const std::string& ca_file = side.files.trusted_ca_file;
    if (side.next == nullptr || (peers_agree && ca_file == hub_.config.peer_tls.trusted_ca_file)) continue;
    if (drops_own_authority(side.current->native_handle(), side.next->native_handle()))
      return fail(Errc::invalid_argument, "cannot use the CA file " + ca_file +
                                              ": it lacks the authority of the certificate in use; " +
                                              "list both authorities until all certificates are replaced, or restart the member");
  }
  return {};
}

void MemberTls::decide(const Result<void>& verdict) {
  CONCLAVE_ASSERT(trial_ == nullptr);
  for (Side& side : sides_) {
    const std::scoped_lock lock(mutex_);
    if (verdict && side.current != nullptr) side.approved = (side.next != nullptr ? side.next : side.current)->digest_in_force();
    side.next.reset();
  }
  if (verdict) return refusal_.reset();
  const bool has_settled = refusal_.has_value() || !reloads_.empty();
  refusal_ = verdict.error();
  retry_at_ = Hub::now() + (has_settled ? refused_files_retry_interval : files_settle_time);
  if (has_settled && !std::exchange(refusal_logged_, true)) report_failed_reload(verdict.error(), hub_.log, hub_.counters);
}

void MemberTls::finish_reloads() {
  if (reloads_.empty() || trial_ != nullptr) return;
  const Result<bool> outcome = refusal_ ? Result<bool>(fail(*refusal_)) : load_approved_files();
  for (const Reloaded& done : std::exchange(reloads_, {})) done(outcome);
}

/// A sweep may have loaded the files already, so "changed" is measured from the previous reload.
Result<bool> MemberTls::load_approved_files() {
  for (const Side& side : sides_) {
    if (side.current == nullptr) continue;
    if (auto loaded = side.current->reload(); !loaded) return loaded;
  }
  if (std::exchange(loads_reported_, hub_.counters.certificates_loaded) != hub_.counters.certificates_loaded) return true;
  for (const Side& side : sides_)
    if (side.current != nullptr) hub_.log.info("certificates unchanged", {{"file", side.files.cert_file}});
  return false;
}

std::vector<std::string> MemberTls::problems() const {
  std::vector<std::string> found;
  for (const Side& side : sides_) {
    if (side.current == nullptr) continue;
    const char* const remedy = is_from_setup(SSL_CTX_get0_certificate(side.current->native_handle()))
                                   ? "; run `conclavectl setup renew`, and install the bundles"
                                   : "; see docs/operate/tls.md";
    for (const std::string& warning : expiry_warnings(side.current->native_handle())) {
      std::string problem = hub_.config.name + " needs a renewal: " + warning + remedy;
      if (std::ranges::count(found, problem) == 0) found.push_back(std::move(problem));
    }
  }
  for (const auto& client : watched_client_certificates()) {
    if (const auto warning = expiry_warning(client.get()))
      found.push_back("a client of " + hub_.config.name + " needs a renewal: " + *warning + "; give the program " +
                      (is_from_setup(client.get()) ? "its files from `conclavectl setup renew`" : "a new certificate") +
                      ", and restart it if this stays, because only a new connection shows them");
  }
  if (refusal_)
    found.push_back(hub_.config.name + " has refused its changed TLS files, which a restart would read: " + refusal_->context);
  return found;
}

}  // namespace conclave::transport
