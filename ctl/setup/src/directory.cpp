#include "directory.hpp"

#include <sys/file.h>

#include <algorithm>
#include <cstdio>
#include <ctime>

#include "conclave/base/crc32c.hpp"
#include "conclave/credentials.hpp"
#include "conclave/posix/read_file.hpp"
#include "migration.hpp"
#include "settings.hpp"

namespace conclave::setup {
namespace {

constexpr const char* inventory_file = "cluster.json";
constexpr std::int64_t day_seconds = 86400;

bool has_only_secrets(const Path& path) {
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(path, ignored))
    if (entry.path().filename() != "root.password" && entry.path().filename() != "backup.key") return false;
  return true;
}

Result<void> create_once(const Path& path, const std::string& secret) {
  return is_present(path) ? Result<void>() : write_file(path, secret);
}

Unexpected with_remedy(const Error& error, const std::string& remedy) {
  return fail(error.code, error.context + "; if it is lost, " + remedy);
}

}  // namespace

Result<Directory> Directory::open(const Path& path) {
  if (!is_present(path / inventory_file))
    return invalid(path.string() + " has no " + inventory_file + "; name the directory that `conclavectl setup create` has made");
  return open_or_create(path, {});
}

Result<Directory> Directory::open_or_create(const Path& path, const Inventory& initial) {
  if (const auto made = make_directories(path, 0700); !made) return fail(made.error());
  ::DIR* const handle = ::opendir(path.c_str());
  if (handle == nullptr) return posix::file_error("open", path);
  Directory directory(path);
  directory.lock_.reset(handle, [](::DIR* opened) { ::closedir(opened); });
  // Waits for other commands, which Ansible runs in parallel. An error means that the file system has no locks.
  static_cast<void>(::flock(::dirfd(handle), LOCK_EX));
  const Path file = path / inventory_file;
  if (!is_present(file)) {
    if (!has_only_secrets(path))
      return invalid(path.string() + " is not empty, and has no " + inventory_file + "; name a new directory");
    if (const auto written = write_file(file, to_text(initial)); !written) return fail(written.error());
  }
  auto inventory = read_inventory(file);
  if (!inventory) return fail(inventory.error());
  if (const auto valid = validate(*inventory); !valid) return invalid(file.string() + ": " + valid.error().context);
  directory.inventory_ = std::move(*inventory);
  // Later a missing secret is an error, because a new one would not be the cluster's.
  if (directory.inventory_.generation == 0)
    if (const auto made = directory.create_secrets(); !made) return fail(made.error());
  directory.base_ = read_file(path / base_file).value_or(to_text(directory.inventory_));
  migrate(directory.inventory_, path);
  directory.unchanged_ = to_text(directory.inventory_);
  auto base = parse_inventory(directory.base_, (path / base_file).string());
  if (!base) return with_remedy(base.error(), "delete it");
  directory.stored_ = std::move(*base);
  return directory;
}

Result<void> Directory::take_over(const std::string& stored, const std::set<std::string>& revoked) {
  if (!stored.empty()) {
    auto theirs = parse_inventory(stored, "the cluster's inventory");
    if (!theirs) return fail(theirs.error());
    migrate(*theirs);
    inventory_ = with_offline_changes(*theirs, inventory_, stored_);
    stored_ = std::move(*theirs);
    unchanged_ = to_text(stored_);
  }
  revoked_ = revoked;
  spread_revocations(inventory_, revoked);
  if (is_present(ca_file(inventory_.newest_ca(), ".pem"))) return {};
  return invalid("this copy of the directory lacks the cluster's newest CA; use the copy in which you ran `setup new-ca`");
}

Result<void> Directory::note_stored() const { return write_file(path_ / base_file, to_text(inventory_)); }

Result<void> Directory::create_secrets() const {
  if (auto made = create_once(path_ / "root.password", random_hex(16) + "\n"); !made) return made;
  if (auto made = create_backup_key(); !made) return made;
  return create_newest_ca();
}

Result<void> Directory::create_backup_key() const { return create_once(path_ / "backup.key", random_hex(32) + "\n"); }

Result<void> Directory::create_newest_ca() const {
  const int number = inventory_.newest_ca();
  if (auto made = create_once(ca_file(number, ".key"), new_key()); !made) return made;
  const auto key = read_file(ca_file(number, ".key"));
  const auto certificate = key ? self_sign(*key, "CA " + std::to_string(number) + " of " + inventory_.id) : key;
  return certificate ? create_once(ca_file(number, ".pem"), *certificate) : fail(certificate.error());
}

// It is needed only when something must be signed, so that a CA whose key is lost can still be replaced.
Result<Authority> Directory::signing_authority() const {
  const auto key = read_file(ca_file(inventory_.signing_ca(), ".key"));
  if (!key) return with_remedy(key.error(), "replace the CA with `conclavectl setup new-ca`");
  const auto certificate = read_file(ca_file(inventory_.signing_ca(), ".pem"));
  if (!certificate) return fail(certificate.error());
  return Authority{*key, *certificate};
}

Result<void> Directory::plan_shared() {
  planned_["connection.toml"] = connection_settings(inventory_, "root");
  for (int number = inventory_.oldest_ca(); number <= inventory_.newest_ca(); ++number) {
    const auto certificate = read_file(ca_file(number, ".pem"));
    if (!certificate) return fail(certificate.error());
    planned_["ca.pem"] += *certificate;
  }
  const std::map<std::string, std::int64_t> revoked = revoked_serials(inventory_);
  const std::set<std::string> listed = serials_in(inventory_.revocation_list);
  const bool needs_list =
      renews_ || inventory_.revocation_list.empty() || std::ranges::any_of(inventory_.certificates, [&](const auto& entry) {
        return entry.second.revoked_at != 0 && !listed.contains(entry.first);
      });
  const auto is_same = [](const std::string& serial, const auto& entry) { return serial == entry.first; };
  const auto authority = signing_authority();
  // A list of version 0.4 lacks the keys, which must not stop the replacement of a CA whose own key is lost.
  if (!needs_list && (!authority || std::ranges::equal(listed, revoked, is_same))) return {};
  const auto list = authority ? revocation_list(*authority, revoked) : fail(authority.error());
  if (!list) return fail(list.error());
  inventory_.revocation_list = *list;
  return {};
}

/// A renewal keeps the key. So only one file changes, and no reader can see a certificate beside the wrong key.
/// New contents give a new certificate too, which lasts as long as the newest that any copy has made.
Result<void> Directory::plan_certificate(const std::string& stem, const Login& login) {
  const Subject& subject = login.subject;
  auto key = read_if_present(path_ / (stem + ".key"));
  auto certificate = key ? read_if_present(path_ / (stem + ".pem")) : key;
  if (!certificate) return fail(certificate.error());
  const std::string serial = serial_of(*certificate, *key);
  const Issued old = inventory_.certificates.contains(serial) ? inventory_.certificates.at(serial) : Issued();
  const std::string key_id = old.key.empty() ? facts_of(self_sign(*key, "key").value_or("")).key : old.key;
  // Under another name the key would keep the rights of its old certificate.
  const bool needs_key = key->empty() || old.revoked_at != 0 || revoked_.contains(key_id) ||
                         (old.authority != 0 && old.common_name != subject.common_name);
  if (needs_key) key = new_key();
  const Issued newest = newest_.contains(stem) ? inventory_.certificates.at(newest_.at(stem)) : Issued();
  const std::int64_t now = std::time(nullptr), lifetime = inventory_.days * day_seconds;
  const bool is_due = renews_ || needs_key || old.authority != inventory_.signing_ca() || old.holder != subject.holder ||
                      old.host != subject.host || is_near_end(inventory_, newest);
  const bool is_current = old.contents == login.contents && newest.contents == login.contents && !is_near_end(inventory_, old);
  if (is_due || (!is_current && signing_authority())) {
    const auto authority = signing_authority();
    certificate =
        authority ? issue(*authority, *key, subject, is_due ? now + lifetime : newest.expires_at) : fail(authority.error());
    if (!certificate)
      return fail(certificate.error().code, "cannot issue " + (path_ / stem).string() + ".pem: " + certificate.error().context);
    const CertificateFacts facts = facts_of(*certificate);
    inventory_.certificates[facts.serial] = {subject.holder,
                                             subject.common_name,
                                             subject.host,
                                             inventory_.signing_ca(),
                                             0,
                                             facts.key,
                                             stem,
                                             facts.expires_at,
                                             std::max(facts.valid_from, newest.order + 1),
                                             epochs_[subject.holder],
                                             login.contents};
  }
  planned_[stem + ".key"] = *key;
  planned_[stem + ".pem"] = *certificate;
  return {};
}

bool Directory::has_valid_key(const std::string& stem) const {
  const auto found = inventory_.certificates.find(facts_of(read_file(path_ / (stem + ".pem")).value_or("")).serial);
  return found != inventory_.certificates.end() && found->second.revoked_at == 0;
}

Result<void> Directory::plan_member(const std::string& name) {
  const std::string etc = "machines/" + name + "/etc/conclave/";
  const auto password = read_password(path_ / "root.password");
  if (!password) return with_remedy(password.error(), "copy it from /etc/conclave/tls/conclaved on a member");
  const auto backup_key = read_file(path_ / "backup.key");
  if (!backup_key)
    return with_remedy(backup_key.error(), "copy it from /etc/conclave on a member. A new key needs a new --backup-to");
  if (backup_key->empty()) return invalid((path_ / "backup.key").string() + " is empty");
  planned_[etc + "conclaved.toml"] = member_settings(inventory_, name);
  planned_[etc + "connection.toml"] = connection_settings(inventory_, "root", "tls/conclaved/");
  planned_[etc + "backup.key"] = *backup_key;
  planned_[etc + "tls/conclaved/root.password"] = *password + "\n";
  planned_[etc + "tls/conclaved/ca.pem"] = planned_.at("ca.pem");
  planned_[etc + "tls/conclaved/crl.pem"] = inventory_.revocation_list;
  return {};
}

Result<void> Directory::plan_folder(const std::string& holder, const Logins& logins) {
  for (const auto& [stem, login] : logins) {
    if (auto done = plan_certificate(stem, login); !done) return done;
    if (login.subject.common_name == member_common_name) continue;
    const Path folder = Path(stem).parent_path();
    planned_[folder / "ca.pem"] = planned_.at("ca.pem");
    planned_[folder / "connection.toml"] = connection_settings(inventory_, login.subject.common_name, login.prefix);
  }
  if (!inventory_.machines.contains(holder)) return {};
  const Machine& machine = inventory_.machines.at(holder);
  for (const std::string& each : machine.programs) {
    const Program* const program = find_program(each);
    if (program == nullptr) continue;
    std::string& settings = planned_["machines/" + holder + "/etc/default/" + program->settings_file];
    settings = merge_settings(settings, program_settings(*program, machine), false).text;
  }
  return machine.is_member() ? plan_member(holder) : Result<void>();
}

void Directory::plan_manifest(const std::string& name) {
  const std::string bundle = "machines/" + name + "/";
  Manifest manifest{
      inventory_.id, inventory_.generation, name, inventory_.machines.at(name).host, {}, inventory_.machines.at(name).aliases};
  for (auto file = planned_.lower_bound(bundle); file != planned_.end() && file->first.starts_with(bundle); ++file)
    manifest.files[file->first.substr(bundle.size())] = crc32c(file->second);
  // A bundle that a change does not concern stays as it is.
  const auto old = read_manifest(path_ / bundle / manifest_file);
  if (!old || old->files != manifest.files) planned_[bundle + manifest_file] = to_text(manifest);
}

Result<void> Directory::set_aside_revoked() const {
  for (const auto& [serial, issued] : inventory_.certificates) {
    if (issued.revoked_at == 0 || inventory_.machines.contains(issued.holder) || inventory_.users.contains(issued.holder)) continue;
    for (const Path& folder : {path_ / "machines" / issued.holder, path_ / "users" / issued.holder}) {
      if (!is_present(folder)) continue;
      if (auto made = make_directories(path_ / "revoked", 0700); !made) return made;
      if (std::rename(folder.c_str(), numbered(path_ / "revoked" / issued.holder).c_str()) != 0)
        return posix::file_error("move", folder);
    }
  }
  return {};
}

/// Crash argument: the inventory is written first, so every certificate on disk is recorded and can be revoked. The cluster gets it
/// last, so the next save() still sees the change and writes what is missing. Until then install() refuses a bundle that does not
/// match its manifest.
Result<Saved> Directory::save(const Scope& scope) {
  renews_ = scope.renews;
  planned_.clear();
  newest_ = inventory_.current_serials();
  epochs_ = inventory_.valid_epochs();
  // The inventory must not grow with every renewal for good. The current certificate keeps the key on record.
  std::erase_if(inventory_.certificates, [&, long_ago = std::time(nullptr) - 30 * day_seconds](const auto& entry) {
    const auto current = newest_.find(entry.second.file);
    return entry.second.expires_at < long_ago && current != newest_.end() && current->second != entry.first &&
           inventory_.certificates.at(current->second).key == entry.second.key;
  });
  for (const auto& [id, holder] : revoked_ids(inventory_)) revoked_.insert(id);
  if (const auto valid = validate(inventory_); !valid) return fail(valid.error());
  if (const auto done = plan_shared(); !done) return fail(done.error());
  Saved saved;
  std::vector<std::string> machines;
  std::map<std::string, Logins> before = logins_of(stored_);
  for (const auto& [holder, logins] : logins_of(inventory_)) {
    const bool is_asked_for = scope.is_everybody || scope.named.contains(holder);
    if (!is_asked_for && before[holder] == logins) continue;
    // A key that nobody has asked for would only lie around. A machine needs one, or the change could not reach it.
    if (!is_asked_for && inventory_.users.contains(holder) && !has_valid_key(logins.begin()->first)) {
      saved.elsewhere.insert(holder);
      continue;
    }
    if (const auto done = plan_folder(holder, logins); !done) return fail(done.error());
    if (inventory_.machines.contains(holder)) machines.push_back(holder);
  }
  if (to_text(inventory_) != unchanged_) ++inventory_.generation;
  for (const std::string& name : machines) plan_manifest(name);

  if (const auto written = write_file(path_ / inventory_file, to_text(inventory_)); !written) return fail(written.error());
  if (const auto written = create_once(path_ / base_file, base_); !written) return fail(written.error());
  for (const auto& [file, content] : planned_) {
    if (read_file(path_ / file).value_or("") == content) continue;
    if (const auto written = write_file(path_ / file, content); !written) return fail(written.error());
    if (const std::size_t slash = file.find('/'); slash != file.npos)
      saved.folders.insert(file.substr(0, file.find('/', slash + 1)));
  }
  if (const auto moved = set_aside_revoked(); !moved) return fail(moved.error());
  return saved;
}

}  // namespace conclave::setup
