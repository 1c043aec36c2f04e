#include "start_checks.hpp"

#include <absl/strings/str_replace.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <filesystem>

#include "conclave/transport/tls_check.hpp"
#include "settings.hpp"

namespace conclave::app {
namespace {

bool is_same_address(const std::string& one, const std::string& other) {
  const auto numeric = [](const std::string& address) { return absl::StrReplaceAll(address, {{"localhost:", "127.0.0.1:"}}); };
  return numeric(one) == numeric(other);
}

}  // namespace

Result<void> check_peer_tls(const Options& options, bool is_first, LogSink& log) {
  auto checked = transport::check_peer_certificates(lifecycle::inquiry_settings(options));
  if (checked || checked.error().code == Errc::io_error) return checked;
  const bool is_alone = options.initial_cluster.size() == 1 && options.initial_cluster.front().name == options.name;
  if (!is_alone && (is_first || checked.error().code == Errc::unsupported))
    return fail(Errc::invalid_argument, checked.error().context);
  log.warning("configuration", {{"what", checked.error().context}});
  return {};
}

void warn_of_client_tls(const Options& options, LogSink& log) {
  const std::string& path = options.client_tls.cert_file;
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return;
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(path.c_str(), "rb"), BIO_free);
  const std::unique_ptr<X509, decltype(&X509_free)> own(
      file == nullptr ? nullptr : PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr), X509_free);
  if (own == nullptr) return;  // opening the port reports it
  const bool may_serve = (X509_get_extended_key_usage(own.get()) & (XKU_SSL_SERVER | XKU_ANYEKU)) != 0;
  if (may_serve && X509_get_ext_by_NID(own.get(), NID_subject_alt_name, -1) >= 0) return;
  const char* const why = may_serve ? ": it has no subject alternative name" : ": its extended key usage lacks serverAuth";
  log.warning("configuration", {{"what", "clients that verify the server will refuse " + path + why}});
}

bool is_freshly_restored(const raft::Recovered& recovered) {
  const raft::Timeline& timeline = recovered.membership.timeline;
  return timeline.founding && !timeline.recovered && !timeline.restored_from.is_zero() && recovered.entries.empty();
}

Result<void> check_restored_members(const Options& options, const lifecycle::Identity& self, const raft::Membership& restored) {
  if (!options.as_etcd) return {};
  std::string list;
  for (const InitialMember& member : options.initial_cluster)
    list.append(list.empty() ? "" : ",").append(member.name).append("=").append(member.peer_address);
  const auto mismatch = [&](const std::string& what) {
    const bool is_whole = std::ranges::count(options.initial_cluster, self.name, &InitialMember::name) != 0 &&
                          options.initial_cluster.size() >= restored.members.size();
    return fail(Errc::wrong_cluster, options.data_dir + " was restored " + what +
                                         "; empty it, and run conclave-restore again with --members " +
                                         (is_whole ? list : "and the whole list"));
  };
  if (restored.members.size() == 1 && !lifecycle::other_members(self, options.initial_cluster).empty() &&
      !options.force_new_cluster)
    return mismatch(
        "for a cluster of one member, but --initial-cluster lists others (if it is to run alone, take them off that list)");
  std::vector<InitialMember> expected = options.initial_cluster;
  expected.push_back({self.name, options.advertise_peer});
  for (const InitialMember& member : expected) {
    const auto record = std::ranges::find(restored.members, member.name, &raft::Member::name);
    if (record == restored.members.end() || (options.random_peer_port && member.name == self.name)) continue;
    if (!is_same_address(record->peer_address, member.peer_address))
      return mismatch("with the peer address " + record->peer_address + " for " + member.name + ", but the options say " +
                      member.peer_address);
  }
  return {};
}

}  // namespace conclave::app
