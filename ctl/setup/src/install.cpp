#include <absl/strings/str_join.h>
#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "addresses.hpp"
#include "archive.hpp"
#include "certificates.hpp"
#include "conclave/base/crc32c.hpp"
#include "conclave/base/text.hpp"
#include "conclave/credentials.hpp"
#include "conclave/program/process.hpp"
#include "conclave/setup/setup.hpp"
#include "settings.hpp"

namespace conclave::setup {
namespace {

constexpr const char* member_file = "etc/conclave/conclaved.toml";
constexpr const char* backup_key_file = "etc/conclave/backup.key";
constexpr const char* password_file = "etc/conclave/tls/conclaved/root.password";
constexpr const char* revocations_file = "etc/conclave/tls/conclaved/crl.pem";

/// Empty for a file outside the units' directories.
std::string unit_of(const std::string& file) {
  return file.starts_with("etc/conclave/tls/") ? Path(file).parent_path().filename().string() : "";
}

bool is_settings_file(const std::string& file) { return file == member_file || file.starts_with("etc/default/"); }

Result<void> systemctl(std::vector<std::string> words) {
  words.insert(words.begin(), "systemctl");
  const auto ran = program::run({.command = words, .output = STDERR_FILENO, .group = program::ProcessGroup::same});
  if (ran && ran->status == 0) return {};
  return fail(Errc::io_error, "the files are installed, but `" + absl::StrJoin(words, " ") + "` failed; " +
                                  (ran ? "see `journalctl -u " + words.back() + "`, and then install again" : ran.error().context));
}

class Installer {
 public:
  explicit Installer(const Arguments& arguments) : arguments_(arguments), root_(is_live() ? "/" : arguments.root) {}

  Result<Report> run() {
    for (const auto step : {&Installer::read_bundle, &Installer::check_machine, &Installer::check_installed,
                            &Installer::install_programs, &Installer::check_programs, &Installer::merge,
                            &Installer::keep_revocations, &Installer::write_files, &Installer::load_files})
      if (const auto done = (this->*step)(); !done) return fail(done.error());
    return report_;
  }

 private:
  [[nodiscard]] bool is_live() const { return arguments_.root.empty(); }
  [[nodiscard]] bool has_member() const { return files_.contains(member_file); }

  Result<void> read_bundle() {
    const Path bundle = arguments_.directory;
    if (!is_present(bundle / manifest_file))
      return invalid(bundle.string() + " is not a bundle; copy the folder machines/NAME of the setup directory");
    auto manifest = read_manifest(bundle / manifest_file);
    if (!manifest) return fail(manifest.error());
    manifest_ = std::move(*manifest);
    // `scp -r` into an existing folder puts the new bundle inside the old one, which would then be installed with success.
    if (is_present(bundle / manifest_.machine / manifest_file))
      return invalid(bundle.string() + " has another bundle inside it; delete the folder, and copy the bundle again");
    for (const auto& [file, checksum] : manifest_.files) {
      if (!(file.starts_with("etc/conclave/") || is_settings_file(file)) || file.find("..") != file.npos)
        return invalid("the bundle lists " + file + ", which is not a file of conclave");
      const auto content = read_file(bundle / file);
      if (!content) return fail(content.error());
      if (crc32c(*content) != checksum)
        return invalid((bundle / file).string() +
                       " was changed or is incomplete; copy the bundle again, and edit settings in /etc");
      files_[file] = *content;
    }
    return {};
  }

  Result<void> check_machine() {
    if (!is_live()) return {};
    if (::geteuid() != 0) return invalid("only root can install a bundle");
    const auto placement = place_on_this_machine(manifest_, has_member() ? value_in(files_.at(member_file), "members") : "");
    if (!placement) return fail(placement.error());
    if (!placement->warning.empty()) report_.push_back(placement->warning);
    for (auto& [file, content] : files_)
      if (is_settings_file(file) && !placement->listen.empty())
        content = with_listen_host(content, manifest_.host, placement->listen);
    return {};
  }

  Result<void> install_programs() {
    if (!runs_from_archive()) return {};
    const auto lines = install_archive(arguments_);
    if (!lines) return fail(lines.error());
    report_.insert(report_.end(), lines->begin(), lines->end());
    return {};
  }

  Result<void> check_programs() {
    if (!is_live()) return {};
    for (const auto& [file, content] : files_)
      if (auto checked = check_archive_unit(unit_of(file)); !checked) return checked;
    // dpkg would stop with a question if it found one of its settings files in place.
    for (const auto& [file, content] : files_)
      if (is_settings_file(file) && !is_present(root_ / file))
        return invalid("/" + file + " is missing; install the archive or the package of " + Path(file).stem().string() + " first");
    if (!has_member()) return {};
    const ::group* const group = ::getgrnam("conclave");
    if (group == nullptr) return invalid("the group conclave is missing; install the archive or the package conclave-server first");
    member_group_ = group->gr_gid;
    return {};
  }

  [[nodiscard]] std::string own_setting(const std::string& name) const {
    return value_in(decode_text(read_file(root_ / member_file).value_or(""), member_file).value_or(""), name);
  }
  [[nodiscard]] Path data_directory() const {
    const std::string named = own_setting("data-dir");
    return root_ / (Path("/var/lib/conclave") / (named.empty() ? "data" : named)).relative_path();
  }
  /// Whether the machine has a member with data that no bundle of this directory has set up.
  [[nodiscard]] bool has_foreign_member() const {
    return has_member() && has_entries(data_directory()) &&
           (installed_.cluster != manifest_.cluster || !installed_.files.contains(member_file));
  }

  /// What --replace would break, with the step that helps instead; empty: nothing.
  [[nodiscard]] std::string obstacle() const {
    if (!has_member() || !has_entries(data_directory())) return {};
    const std::string name = own_setting("name");
    if (name != manifest_.machine && (!name.empty() || has_foreign_member()))
      return data_directory().string() + " has the data of a member that was set up in another way, and is not named " +
             manifest_.machine +
             "; if you do not need it, run `systemctl stop conclaved`, move that directory away, and install again";
    const auto differs = [&](const char* own, const char* file) {
      const Path path = root_ / Path(own).relative_path();
      return is_present(path) && read_password(path).value_or(read_file(path).value_or("")) !=
                                     read_password(Path(arguments_.directory) / file).value_or(files_.at(file));
    };
    const auto remedy = [](const std::string& file) {
      return "; copy " + file + " into the setup directory, run `setup renew`, and install the new bundle";
    };
    const std::string key = own_setting("backup-key-file");
    if (is_same_location(own_setting("backup-to"), value_in(files_.at(member_file), "backup-to"))) {
      if (key.empty())
        return "the backup at this location is not encrypted; run `setup renew` with an empty location as --backup-to";
      if (differs(key.c_str(), backup_key_file)) return "the bundle's backup.key could not read this member's backup" + remedy(key);
    }
    if (has_foreign_member() && differs(password_file, password_file))
      return "the bundle's root.password is not this cluster's" + remedy(root_ / password_file);
    return {};
  }

  /// Why the bundle must not simply take the place of what the machine has; empty if it may.
  [[nodiscard]] std::string conflict() const {
    if (!installed_.cluster.empty()) {
      if (installed_.cluster != manifest_.cluster) return "this machine has a bundle from another setup directory";
      if (installed_.machine != manifest_.machine) return "this machine is " + installed_.machine + ", not " + manifest_.machine;
      if (installed_.generation > manifest_.generation)
        return "this machine has a newer bundle; `setup renew` makes a current one when it reaches the cluster";
    }
    if (has_foreign_member()) return "this member was set up in another way; see \"Adopt a cluster\" in docs/operate/setup.md";
    for (const auto& [file, content] : files_) {
      const bool is_protected =
          file == backup_key_file || file == password_file || (!installed_.files.contains(file) && !is_settings_file(file));
      if (is_protected && is_present(root_ / file) && read_file(root_ / file).value_or("") != content)
        return (root_ / file).string() + " differs from the bundle's";
    }
    return {};
  }

  Result<void> check_installed() {
    if (is_present(root_ / manifest_file)) {
      const auto installed = read_manifest(root_ / manifest_file);
      if (!installed && !arguments_.replace) return fail(installed.error());
      if (installed) installed_ = *installed;
    }
    if (const std::string why = obstacle(); !why.empty()) return invalid(why);
    adopts_ = has_foreign_member();
    if (arguments_.replace && has_member() && installed_.cluster != manifest_.cluster && !adopts_)
      report_.push_back("Warning: " + data_directory().string() +
                        " has no data, so this member starts empty. To adopt one that has its data elsewhere, stop conclaved, and "
                        "set data-dir in /" +
                        member_file + ".");
    const std::string why = arguments_.replace ? "" : conflict();
    return why.empty() ? Result<void>() : invalid(why + "; if the bundle is right, pass --replace");
  }

  /// A renewal must not undo what an operator has set on the machine, such as a new `backup-to` after a restore.
  Result<void> merge() {
    for (auto& [file, content] : files_) {
      if (!is_settings_file(file)) continue;
      const auto bytes = read_if_present(root_ / file);
      const auto existing = bytes ? decode_text(*bytes, (root_ / file).string()) : bytes;
      if (!existing) return fail(existing.error());
      // The package's conclaved.toml is that of a member on its own. A checksum of zero marks an unfinished first installation.
      if (file == member_file && !adopts_ && installed_.files[file] == 0 &&
          !existing->starts_with(content.substr(0, content.find('.')))) {
        if (!existing->empty()) report_.push_back("The previous conclaved.toml is kept in " + replaced().string() + ".");
        if (const std::string own = own_setting("data-dir"); !own.empty()) content = with_setting(content, "data-dir", own);
        continue;
      }
      const bool replaces = arguments_.replace && file == member_file;
      Merged merged = merge_settings(*existing, content, replaces);
      for (const std::string& name : merged.differing)
        report_.push_back((root_ / file).string() + (replaces ? " gets the bundle's " : " keeps its own ") + name + ".");
      content = std::move(merged.text);
    }
    return {};
  }

  /// A member reads all lists in the file. Those of another directory's CA revoke nothing that it would still trust.
  Result<void> keep_revocations() {
    if (!has_member() || installed_.cluster != manifest_.cluster) return {};
    const auto old = read_if_present(root_ / revocations_file);
    if (!old) return fail(old.error());
    std::string& lists = files_.at(revocations_file);
    if (std::ranges::includes(serials_in(lists), serials_in(*old))) return {};
    lists = old->starts_with(lists) ? *old : lists + *old;
    report_.emplace_back(
        "Warning: the bundle lacks revocations that this machine has, so it is from an outdated directory. They stay in force.");
    return {};
  }

  [[nodiscard]] Path replaced() const { return root_ / "etc/conclave/replaced"; }

  [[nodiscard]] Permissions permissions_of(const std::string& file) const {
    if (file == backup_key_file) return {0640, member_group_};
    if (!unit_of(file).empty()) return {};
    struct ::stat old{};
    return ::stat((root_ / file).c_str(), &old) == 0 ? Permissions{old.st_mode & 0777U, old.st_gid} : Permissions{0644};
  }

  /// Crash argument: the machine's manifest first gets a checksum of zero for each file that changes, and the real one only when
  /// the units have loaded the files. So a repetition knows the files as its own, and loads them.
  Result<void> write_files() {
    for (const char* directory : {"etc/conclave", "etc/default"})
      if (auto made = make_directories(root_ / directory, 0755); !made) return made;
    Manifest pending = manifest_;
    for (auto& [file, checksum] : pending.files) {
      if (installed_.files[file] == checksum && read_file(root_ / file).value_or("") == files_.at(file)) continue;
      checksum = 0;
      outdated_units_.insert(unit_of(file));
    }
    if (auto written = write_file(root_ / manifest_file, to_text(pending)); !written) return written;
    for (const auto& [file, content] : files_) {
      const auto old = read_if_present(root_ / file);
      if (!old) return fail(old.error());
      const bool is_precious = arguments_.replace || file.ends_with(".key") || file == member_file;
      if (is_precious && !old->empty() && *old != content)
        if (auto kept = write_file(numbered(replaced() / Path(file).filename()), *old); !kept) return kept;
      if (auto written = write_file(root_ / file, content, permissions_of(file)); !written) return written;
    }
    report_.push_back(outdated_units_.empty() ? "The bundle of " + manifest_.machine + " was already installed."
                                              : "Installed the bundle of " + manifest_.machine + ".");
    if (arguments_.replace && has_member())
      report_.push_back("Replaced files are in " + replaced().string() +
                        ". New settings or a new backup key need a restart of conclaved.");
    return {};
  }

  /// The member is never restarted, because only the operator knows whether the cluster can spare it.
  Result<void> load_files() {
    for (const std::string& unit : outdated_units_) {
      if (!is_live() || unit.empty() || (adopts_ && unit == "conclaved") || !systemctl({"is-active", "--quiet", unit})) continue;
      if (auto done = systemctl({unit == "conclaved" ? "reload" : "restart", unit}); !done) return done;
      report_.push_back((unit == "conclaved" ? "Reloaded " : "Restarted ") + unit + ".");
    }
    if (is_live() && has_member()) {
      if (auto started = systemctl({"enable", "--now", "conclaved"}); !started) return started;
      report_.push_back(std::string("Next: when all members have their bundles, ") +
                        (adopts_ ? "restart conclaved on all of them, and " : "") + "run `conclavectl doctor`.");
    }
    return write_file(root_ / manifest_file, to_text(manifest_));
  }

  const Arguments& arguments_;
  Path root_;
  Manifest manifest_, installed_;
  Files files_;
  unsigned member_group_ = Permissions().group;
  std::set<std::string> outdated_units_;
  bool adopts_ = false;  ///< no reload can take a member to another CA
  Report report_;
};

}  // namespace

Result<Report> install(const Arguments& arguments) {
  return arguments.directory.empty() ? install_archive(arguments) : Installer(arguments).run();
}

}  // namespace conclave::setup
