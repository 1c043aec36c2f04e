#pragma once

#include <dirent.h>

#include <memory>
#include <string>

#include "contents.hpp"

namespace conclave::setup {

/// Whose folders a command writes, beside those whose contents it has changed.
struct Scope {
  std::set<std::string> named{};
  bool is_everybody = false;
  bool renews = false;  ///< also certificates that are current
};

struct Saved {
  std::set<std::string> folders;    ///< of machines and users, that have changed
  std::set<std::string> elsewhere;  ///< users whose folders are outdated now, and are not in this copy
};

/// The setup directory, locked against other commands. A verb changes the inventory, and save() makes the files follow.
class Directory {
 public:
  [[nodiscard]] static Result<Directory> open(const Path& path);
  /// Opens the directory, and gives it the inventory `initial` if it is missing, empty, or has only the two secrets.
  [[nodiscard]] static Result<Directory> open_or_create(const Path& path, const Inventory& initial);

  /// Goes on from the cluster's inventory, if `stored` is not empty, and adds its revocations. Writes nothing.
  [[nodiscard]] Result<void> take_over(const std::string& stored, const std::set<std::string>& revoked);
  /// The cluster now has the inventory as it was saved.
  [[nodiscard]] Result<void> note_stored() const;

  /// Creates the key and the certificate of the newest CA, unless they exist.
  [[nodiscard]] Result<void> create_newest_ca() const;
  /// Does nothing if the key exists.
  [[nodiscard]] Result<void> create_backup_key() const;
  /// Computes the files, and then writes those that differ. Keys are kept, and so are current certificates.
  [[nodiscard]] Result<Saved> save(const Scope& scope);

  [[nodiscard]] Inventory& inventory() { return inventory_; }
  [[nodiscard]] const Inventory& inventory() const { return inventory_; }
  /// As the cluster has it, or else as the cluster last had it from this copy.
  [[nodiscard]] const Inventory& stored() const { return stored_; }
  [[nodiscard]] const Path& path() const { return path_; }
  [[nodiscard]] Path ca_file(int number, const char* extension) const {
    return path_ / "ca" / (std::to_string(number) + extension);
  }

 private:
  explicit Directory(Path path) : path_(std::move(path)) {}
  [[nodiscard]] Result<void> create_secrets() const;
  [[nodiscard]] Result<Authority> signing_authority() const;
  [[nodiscard]] Result<void> plan_shared();
  [[nodiscard]] Result<void> plan_certificate(const std::string& stem, const Login& login);
  [[nodiscard]] bool has_valid_key(const std::string& stem) const;
  [[nodiscard]] Result<void> plan_member(const std::string& name);
  [[nodiscard]] Result<void> plan_folder(const std::string& holder, const Logins& logins);
  void plan_manifest(const std::string& name);
  [[nodiscard]] Result<void> set_aside_revoked() const;

  Path path_;
  std::shared_ptr<::DIR> lock_;
  Inventory inventory_;
  Inventory stored_;
  std::string unchanged_;                      ///< the inventory's text if a command changes nothing
  Files planned_;                              ///< what save() is about to write
  std::map<std::string, std::string> newest_;  ///< Inventory::current_serials() when save() began
  std::map<std::string, int> epochs_;
  std::set<std::string> revoked_;  ///< the ids that the cluster or the inventory has revoked
  std::string base_;               ///< the text of the inventory as the cluster last had it from this copy
  bool renews_ = false;
};

}  // namespace conclave::setup
