#include "identity.hpp"

#include <bit>
#include <optional>
#include <random>
#include <system_error>

#include "conclave/base/crc32c.hpp"
#include "conclave/base/hex.hpp"
#include "conclave/base/parse_number.hpp"
#include "conclave/storage/damage.hpp"
#include "conclave/storage/replacement.hpp"
#include "conclave/storage/storage.hpp"

namespace conclave::storage {
namespace {

constexpr std::string_view title = "conclave data directory\n";

void line(std::string& text, std::string_view name, std::string_view value) {
  text.append(name).append(" ").append(value).append("\n");
}

/// Takes lines "name value" off a text, in the order they were written.
class Lines {
 public:
  explicit Lines(ByteView text) : rest_(text) {}
  std::optional<ByteView> value(std::string_view name) {
    const auto end = rest_.find('\n');
    if (end == ByteView::npos) return std::nullopt;
    const ByteView whole = rest_.substr(0, end);
    if (whole.size() <= name.size() || whole.substr(0, name.size()) != name || whole[name.size()] != ' ') return std::nullopt;
    rest_.remove_prefix(end + 1);
    return whole.substr(name.size() + 1);
  }
  std::optional<std::uint64_t> count(std::string_view name) {
    const auto text = value(name);
    return text ? parse_whole_number<std::uint64_t>(*text) : std::nullopt;
  }
  [[nodiscard]] bool empty() const { return rest_.empty(); }

 private:
  ByteView rest_;
};

std::string text_of(const Owner& owner) { return "member " + to_string(owner.member) + " (" + owner.name + ")"; }

std::string cluster_of(const Owner& owner) {
  return "cluster " + to_string(owner.cluster) + " (token \"" + owner.cluster_token + "\")";
}

Result<void> check_owner(const std::filesystem::path& root, const Owner& has, const Owner& wants) {
  // The cluster first: member numbers of another cluster mean nothing here.
  if (has.cluster != wants.cluster || has.cluster_token != wants.cluster_token) {
    return fail(Errc::wrong_cluster, "the data directory " + root.string() + " belongs to another cluster: it was created for " +
                                         cluster_of(has) + ", but the options specify " + cluster_of(wants) +
                                         "; check --data-dir and --cluster-token");
  }
  if (has.member != wants.member || has.name != wants.name) {
    return fail(Errc::wrong_member, "the data directory " + root.string() + " belongs to another member: it was created for " +
                                        text_of(has) + ", but the options specify " + text_of(wants) + "; check --data-dir and --name");
  }
  return {};
}

/// Crash argument: IDENTITY appears by an atomic rename and before anything else is written, so a directory has nothing of ours or
/// has an identity that verifies. A crash before the rename leaves a directory that still counts as empty.
Result<Identity> create_identity(const std::filesystem::path& root, const Owner& owner, Incarnation incarnation) {
  const auto empty = counts_as_empty(root);
  if (!empty.has_value()) return fail(empty.error());
  if (!*empty)
    return fail(Errc::corruption, root.string() + " is not a data directory: it is not empty and has no IDENTITY file; "
                                                  "check the path, or use an empty directory");
  const Identity identity{directory_format, owner, incarnation.is_zero() ? draw_incarnation() : incarnation};
  if (auto done = write_file_atomically(root / "IDENTITY", encode(identity)); !done.has_value()) return fail(done.error());
  return identity;
}

Result<void> check_not_of_etcd(const std::filesystem::path& root) {
  std::error_code ignored;
  if (std::filesystem::exists(root / "IDENTITY", ignored) || !std::filesystem::exists(root / "member" / "snap", ignored)) return {};
  return fail(Errc::unsupported, root.string() + " is a data directory of etcd; import it with `conclave-restore --from " + root.string() +
                                     " --data-dir NEW`, and start conclaved with --data-dir NEW");
}

/// `kubeadm upgrade` starts etcd on a member's directory. etcd would ignore our files, and serve an empty store.
Result<void> keep_etcd_out(const std::filesystem::path& root) {
  const auto guard = root / etcd_guard_name;
  std::error_code ignored;
  const auto found = std::filesystem::symlink_status(guard, ignored);
  if (std::filesystem::is_regular_file(found)) return {};
  // etcd has run here before the file existed, and may have acknowledged writes.
  if (std::filesystem::exists(found)) {
    if (auto kept = rename_file(guard, root / "member.of-etcd"); !kept.has_value()) return kept;
  }
  return File::open(guard, File::Mode::write).and_then([&](const File&) { return sync_directory(root); });
}

}  // namespace

Incarnation draw_incarnation() {
  std::random_device device;
  std::uint64_t value = 0;
  while (value == 0) value = (static_cast<std::uint64_t>(device()) << 32) | device();
  return Incarnation(value);
}

bool outlives_data(const std::filesystem::path& name) {
  constexpr const char* self_signed_certificates = "fixtures";
  return name == self_signed_certificates || name == "LOCK" || name == "lost+found" || name == set_aside_name || name.string().starts_with(recoveries_name) ||
         name.stem() == scrub_record_name || name.stem() == peers_note_name;
}

Result<bool> counts_as_empty(const std::filesystem::path& root) {
  std::error_code code;
  for (std::filesystem::directory_iterator it(root, code), end; !code && it != end; it.increment(code)) {
    const auto name = it->path().filename();
    if (!outlives_data(name) && name != "IDENTITY.new" && !name.string().starts_with("INCARNATION")) return false;
  }
  if (code) return fail(Errc::io_error, "cannot list " + root.string() + ": " + code.message());
  return true;
}

std::string encode(const Identity& identity) {
  std::string text(title);
  line(text, "format", std::to_string(identity.format));
  line(text, "cluster", to_string(identity.owner.cluster));
  line(text, "member", to_string(identity.owner.member));
  line(text, "incarnation", to_string(identity.incarnation));
  line(text, "name", to_hex(identity.owner.name));
  line(text, "token", to_hex(identity.owner.cluster_token));
  line(text, "crc32c", std::to_string(crc32c(text)));
  return text;
}

Result<Identity> decode_identity(ByteView text, const std::filesystem::path& path) {
  const auto bad = [&] { return fail(Errc::corruption, path.string() + " is damaged"); };
  if (!text.starts_with(title)) return bad();
  Lines lines(text.substr(title.size()));
  const auto format = lines.count("format");
  if (!format) return bad();
  // The format decides first: what follows may look different in a newer one.
  if (*format < directory_format_oldest || *format > directory_format) {
    // With one flipped bit in the number, the rest still verifies as a known format.
    const std::size_t digit = title.size() + std::string_view("format ").size();
    for (std::uint32_t known = directory_format_oldest; known <= directory_format && *format < 10; ++known) {
      std::string original(text);
      original[digit] = static_cast<char>('0' + known);
      if (std::has_single_bit(known ^ *format) && decode_identity(original, path).has_value()) return bad();
    }
    const std::string age = *format > directory_format ? " was written by a newer version" : " is from before the first release";
    return fail(Errc::version_mismatch, path.string() + age + ": it has format " + std::to_string(*format) +
                                            ", this program reads formats " + std::to_string(directory_format_oldest) + " to " +
                                            std::to_string(directory_format));
  }
  const auto cluster = lines.count("cluster");
  const auto member = lines.count("member");
  const auto incarnation = lines.count("incarnation");
  const auto name = lines.value("name");
  const auto token = lines.value("token");
  const auto sum = lines.count("crc32c");
  if (!cluster || !member || !incarnation || *incarnation == 0 || !name || !token || !sum || !lines.empty()) return bad();
  if (*sum != crc32c(text.substr(0, text.rfind("crc32c ")))) return bad();
  const auto plain_name = from_hex(*name);
  const auto plain_token = from_hex(*token);
  if (!plain_name || !plain_token) return bad();
  return Identity{static_cast<std::uint32_t>(*format), Owner{MemberId(*member), *plain_name, ClusterId(*cluster), *plain_token},
                  Incarnation(*incarnation)};
}

Result<File> lock_directory(const std::filesystem::path& root) {
  if (auto own = check_not_of_etcd(root); !own.has_value()) return fail(own.error());
  if (auto done = make_directory(root); !done.has_value()) return fail(done.error());
  // A power cut must not take the name of a new directory. A parent that is unreadable or read-only cannot be flushed.
  if (!is_there(root / "IDENTITY").value_or(true)) {
    std::error_code ignored;
    for (auto path = std::filesystem::canonical(root, ignored); path.has_relative_path(); path = path.parent_path())
      static_cast<void>(sync_directory(path.parent_path()));
  }
  auto lock = File::open(root / "LOCK", File::Mode::write);
  if (!lock.has_value()) return fail(lock.error());
  const auto locked = lock->try_lock();
  if (!locked.has_value()) return fail(locked.error());
  if (!*locked) return fail(Errc::already_exists, "the data directory " + root.string() + " is in use by another process");
  return lock;
}

Result<DataDirectory> open_directory(const std::filesystem::path& root, const Owner& owner, Incarnation incarnation) {
  auto lock = lock_directory(root);
  if (!lock.has_value()) return fail(lock.error());
  const auto path = root / "IDENTITY";
  const auto there = is_there(path);
  if (!there.has_value()) return fail(there.error());
  auto identity = *there ? read_file(path).and_then([&](const std::string& text) { return decode_identity(text, path); })
                         : create_identity(root, owner, incarnation);
  if (!identity.has_value()) return fail(identity.error());
  if (auto done = check_owner(root, identity->owner, owner); !done.has_value()) return fail(done.error());
  // It must not outlive the data: a directory that has forgotten its votes would get the same incarnation again.
  if (auto done = remove_file(root / "INCARNATION"); !done.has_value()) return fail(done.error());
  if (auto done = keep_etcd_out(root); !done.has_value()) return fail(done.error());
  return DataDirectory{root, std::move(*identity), std::move(*lock)};
}

Result<bool> mend_identity(DataDirectory& directory) {
  const auto has_lock = directory.lock.is_linked();
  if (!has_lock.has_value()) return has_lock;
  if (!*has_lock) {
    auto lock = lock_directory(directory.root);
    if (!lock.has_value()) return fail(lock.error());
    directory.lock = std::move(*lock);
  }
  const auto path = directory.root / "IDENTITY";
  const auto stored = reread_file(path);
  if (!stored.has_value()) return fail(stored.error());
  const std::string text = encode(directory.identity);
  if (*stored == text) return false;
  return write_file_atomically(path, text).transform([] { return true; });
}

Result<void> raise_format(DataDirectory& directory) {
  if (directory.identity.format == directory_format) return {};
  directory.identity.format = directory_format;
  return write_file_atomically(directory.root / "IDENTITY", encode(directory.identity));
}

/// What was made before the log is made again by the next start.
Result<std::optional<Owner>> owner_of(const std::filesystem::path& directory) {
  if (auto own = check_not_of_etcd(directory); !own.has_value()) return fail(own.error());
  const auto path = directory / "IDENTITY";
  for (const auto& needed : {path, directory / "log"}) {
    const auto there = is_there(needed);
    if (!there.has_value()) return fail(there.error());
    if (!*there) return std::optional<Owner>();
  }
  auto identity = read_file(path).and_then([&](const std::string& text) { return decode_identity(text, path); });
  if (!identity.has_value()) return fail(identity.error());
  return std::optional(std::move(identity->owner));
}

}  // namespace conclave::storage
