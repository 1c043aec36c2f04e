#include "control/startup_files.hpp"

#include <fstream>

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

namespace conclave::discovery {

TEST_CASE("a reload notices changed settings and TLS files of its own unit only") {
  const test::ScratchDir scratch;
  const std::filesystem::path& root = scratch.path();
  const auto write = [&root](const std::string& name, const std::string& text) {
    std::filesystem::create_directories((root / name).parent_path());
    std::ofstream(root / name) << text;
  };
  write("default", "AGENT_FLAGS=--ttl 5\nDNS_FLAGS=--ttl 5\n");
  for (const char* const name : {"tls/unit/key.pem", "tls/ca.pem", "unit.service/tls_key.pem", "unit.service/tls_ca.pem"})
    write(name, "first");
  const StartupFiles files("agent", {root / "default", root / "unit.service", root / "tls"});
  write("default", "# new\nAGENT_FLAGS=--ttl 5\nexport DNS_FLAGS=--ttl 9\n");
  write("tls/key.pem", "shared, and hidden by the unit's own");
  write("tls/other/key.pem", "second");
  CHECK(files.check_unchanged());
  const std::string changed = GENERATE(as<std::string>(), "default", "tls/unit/key.pem", "tls/ca.pem");
  write(changed, "AGENT_FLAGS=--ttl 9\n");
  const auto checked = files.check_unchanged();
  REQUIRE_FALSE(checked);
  CHECK_THAT(checked.error().context, Catch::Matchers::StartsWith((root / changed).string() + " has changed"));
}

}  // namespace conclave::discovery
