#include "database_check.hpp"

#include <string>
#include <vector>

#include "file.hpp"
#include "wt_handle.hpp"

namespace conclave::storage {
namespace {

/// WiredTiger opens a directory only once in a process, so the second connection gets one with links.
Result<void> verify_through_links(const std::filesystem::path& directory, const std::filesystem::path& links,
                                  const std::string& table) {
  if (auto made = empty_directory(links); !made) return made;
  for (const std::string& name : std::vector<std::string>{"WiredTiger", "WiredTiger.turtle", "WiredTiger.wt", table + ".wt"}) {
    const auto file = File::open_expected(directory / name, File::Mode::read);
    if (!file) return fail(file.error());
    file->drop_from_cache();
    std::error_code code;
    std::filesystem::create_symlink("../" + name, links / name, code);
    if (code) return fail(Errc::io_error, "cannot create a link in " + links.string() + ": " + code.message());
  }
  NullLogSink quiet;  // the error says it once
  const auto connection =
      WtConnection::open(links, "readonly=true,config_base=false,use_environment=false,mmap=false,cache_size=8MB", quiet);
  if (!connection) return fail(connection.error());
  auto verified = (*connection)->session().and_then([&](WtSession session) { return session.verify("table:" + table); });
  static_cast<void>((*connection)->close());
  return verified;
}

}  // namespace

Result<bool> check_database(const std::filesystem::path& directory, std::uint64_t generation) {
  const auto root_of_all = [&] { return reread_file(directory / "WiredTiger.turtle"); };
  const auto before = root_of_all();
  if (!before) return fail(before.error());
  const auto links = directory / "scrub";
  const std::string table = "state_" + std::to_string(generation);
  auto verified = verify_through_links(directory, links, table);
  if (!verified) verified = verify_through_links(directory, links, table);  // a rejoin is too costly for a passing error
  std::error_code ignored;
  std::filesystem::remove_all(links, ignored);
  if (verified) return true;
  const auto after = root_of_all();
  if (!after) return fail(after.error());
  if (*after != *before) return false;
  return fail(verified.error());
}

}  // namespace conclave::storage
