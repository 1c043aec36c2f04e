#pragma once

#include <chrono>

#include "conclave/client.hpp"
#include "conclave/setup/setup.hpp"
#include "roles.hpp"

namespace conclave::setup {

/// The running cluster, with its rules of access and its copy of the inventory as they were at open().
class Cluster {
 public:
  /// An inventory counts only if one of the CAs in `login` has signed it, because users with wide roles can write its keys.
  [[nodiscard]] static Result<Cluster> open(ClientOptions login);

  [[nodiscard]] const AccessList& rules() const { return rules_; }
  /// Empty if there is none that counts.
  [[nodiscard]] const std::string& inventory_text() const { return inventory_; }
  /// Whether it has an inventory that does not count.
  [[nodiscard]] bool has_foreign_inventory() const { return inventory_.empty() && !head_.is_zero(); }
  [[nodiscard]] std::set<std::string> revoked() const;
  struct Revocations {
    std::set<std::string> ids;
    std::vector<std::string> unread{};                      ///< members that do not respond, or cannot read their list
    std::map<std::string, std::set<std::string>> listed{};  ///< by member
  };
  /// Also those in the revocation files of the members, which may be all that is left of a revocation by version 0.4.
  [[nodiscard]] Revocations revoked_anywhere();
  [[nodiscard]] AccessChanges missing_revocations(const Inventory& inventory) const;

  [[nodiscard]] Result<MemberList> members();
  /// Where the leader keeps the backup; empty: nowhere, or it could not be asked.
  [[nodiscard]] std::string backup_location();

  /// Also reads the rules again.
  [[nodiscard]] Result<void> apply(const AccessChanges& changes);
  /// Fails if another copy of the directory has stored an inventory since open().
  [[nodiscard]] Result<void> store(const Inventory& inventory, const std::string& ca_key);

  /// Fails if this member votes, and too few of the others respond for a quorum.
  [[nodiscard]] Result<void> check_can_spare(const std::string& name);
  /// The members, other than `except`, that do not confirm that they refuse all of revoked(). Each with its reason.
  [[nodiscard]] Result<Report> unconfirmed_members(const std::string& except);

 private:
  Cluster(ClientOptions login, Client client) : login_(std::move(login)), client_(std::move(client)) {}
  [[nodiscard]] Result<void> read_inventory();
  /// The response of one member to a query of setup_records.
  [[nodiscard]] Result<std::string> ask(const std::string& endpoint, const char* query) const;

  ClientOptions login_;
  Client client_;
  AccessList rules_;
  std::string inventory_;
  Revision head_;  ///< of the key that names the inventory's parts
  std::string parts_;
};

/// Why an endpoint's certificate is refused, if no other endpoint's is accepted; else empty.
[[nodiscard]] std::string tls_refusal(const ClientOptions& login);
/// Succeeds if every member responds over a connection with these files.
[[nodiscard]] Result<void> try_members(const Inventory& inventory, const TlsOptions& tls, std::chrono::milliseconds timeout);

}  // namespace conclave::setup
