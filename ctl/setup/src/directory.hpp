#pragma once

#include <dirent.h>

#include <memory>
#include <string>

#include "certificates.hpp"
#include "inventory.hpp"

namespace conclave::setup {

/// The setup directory, locked against other commands. A verb changes the inventory, and save() makes the files follow.
class Directory {
 public:
  [[nodiscard]] static Result<Directory> open(const Path& path);
  /// Opens the directory, and gives it the inventory `initial` if it is missing, empty, or has only the two secrets.
  [[nodiscard]] static Result<Directory> open_or_create(const Path& path, const Inventory& initial);

  /// Adds the cluster's inventory, if `stored` is not empty, and its revocations. Writes nothing.
  [[nodiscard]] Result<void> take_over(const std::string& stored, const std::set<std::string>& revoked);
  /// The cluster now has the inventory as it was saved.
  [[nodiscard]] Result<void> note_stored() const;

  /// Creates the key and the certificate of the newest CA, unless they exist.
  [[nodiscard]] Result<void> create_newest_ca() const;
  /// Does nothing if the key exists.
  [[nodiscard]] Result<void> create_backup_key() const;
  /// Computes all files, and then writes those that differ. Keys are kept, and so are valid certificates unless `renew` is set.
  /// Returns the folders of machines and users that have changed.
  [[nodiscard]] Result<std::set<std::string>> save(bool renew = false);

  [[nodiscard]] Inventory& inventory() { return inventory_; }
  [[nodiscard]] const Inventory& inventory() const { return inventory_; }
  [[nodiscard]] const Path& path() const { return path_; }
  [[nodiscard]] Path ca_file(int number, const char* extension) const {
    return path_ / "ca" / (std::to_string(number) + extension);
  }

 private:
  explicit Directory(Path path) : path_(std::move(path)) {}
  void complete_records();
  [[nodiscard]] Result<void> create_secrets() const;
  [[nodiscard]] Result<Authority> signing_authority() const;
  [[nodiscard]] Result<void> plan_shared();
  [[nodiscard]] Result<void> plan_certificate(const std::string& stem, const Subject& subject,
                                              const std::vector<std::string>& beside);
  [[nodiscard]] Result<void> plan_login(const std::string& folder, const Subject& subject, const std::string& prefix);
  [[nodiscard]] Result<void> plan_member(const std::string& name);
  [[nodiscard]] Result<void> plan_machine(const std::string& name);
  void plan_manifest(const std::string& name);
  [[nodiscard]] Result<void> set_aside_revoked() const;

  Path path_;
  std::shared_ptr<::DIR> lock_;
  Inventory inventory_;
  Files planned_;                               ///< what save() is about to write
  std::map<std::string, std::string> current_;  ///< Inventory::current_serials() when save() began
  std::map<std::string, int> epochs_;
  std::set<std::string> revoked_;  ///< the ids that the cluster or the inventory has revoked
  std::string base_;               ///< the inventory as the cluster last had it from this copy
  bool renews_ = false;
};

}  // namespace conclave::setup
