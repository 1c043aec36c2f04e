/// A backup directory on a share that is not mounted.
#include "conclave/location/mounts.hpp"

#include <fstream>

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

TEST_CASE("a location below a declared mount point needs that mount") {
  const conclave::test::ScratchDir folder;
  const std::string top = std::filesystem::canonical(folder.path()).string();
  const conclave::location::MountTables tables{top + "/fstab", top + "/mounts"};
  const auto share_of = [&](const std::string& location) { return conclave::location::unmounted_share_of(location, tables); };
  const auto mount = [&](const std::string& point) {
    std::ofstream(tables.mounted) << "proc /proc proc rw 0 0\nnas:/b " << point << " nfs rw 0 0\n";
  };
  std::filesystem::create_directory(top + "/share");
  std::filesystem::create_directory_symlink(top + "/share", top + "/link");
  mount("/elsewhere");
  CHECK(share_of(top + "/share/1").empty());

  std::ofstream(tables.declared) << "# a comment\n/dev/a / ext4 rw 0 1\n/dev/b none swap sw 0 0\n"
                                 << "nas:/b " << top << "/share/ nfs nofail 0 0\nnas:/c " << top << "/a\\040b nfs rw 0 0\n";
  for (const char* below : {"/share", "/share/", "/share/conclave/1", "/link/1"}) CHECK(share_of(top + below) == top + "/share");
  CHECK(share_of(top + "/a b/1") == top + "/a b");
  CHECK(share_of(top + "/share2/1").empty());
  CHECK(share_of("s3://share/1").empty());

  mount(top + "/share");
  CHECK(share_of(top + "/link/1").empty());
  mount(top + "/share/inner");
  CHECK(share_of(top + "/share/inner/1").empty());
  CHECK(share_of(top + "/share/1") == top + "/share");
  std::filesystem::remove(tables.mounted);
  CHECK(share_of(top + "/share/1").empty());
}
