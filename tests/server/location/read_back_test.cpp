#include "uploader/read_back.hpp"

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

namespace conclave::uploader {

TEST_CASE("a snapshot is read again from its start only if a part changes while it is read") {
  const test::ScratchDir place;
  const Target target{location::in_directory(place.path().string()), nullptr};
  const HistoryId self{ClusterId(7), TimelineId(11)};
  const backup::SnapshotPartName last{Index(2), 1, backup::SnapshotPartName::End{Revision(1), 1000}};
  const std::string first = text_of(part_of(last, 0));
  std::string head;
  backup::ChecksummedWriter().begin(backup::labels_of(self), head);
  REQUIRE(target.store->put(first, head));
  REQUIRE(target.store->put(text_of(last), "damaged"));

  Inventory inventory;
  ReadBack read_back(self, false, target, inventory);
  auto files = target.store->list_files().value();
  const auto list_and_read_part = [&] {
    inventory.update(files, "", "");
    inventory.index();
    read_back.plan(inventory.chain(last.index));
    return read_back.step().value();
  };
  REQUIRE_FALSE(list_and_read_part());
  REQUIRE(target.store->put(first, std::string(head.size(), 'x')));
  const bool is_listed_as_changed = GENERATE(true, false);
  if (is_listed_as_changed) files.front().version = "another";
  REQUIRE(list_and_read_part());
  CHECK(inventory.chain(last.index).fault.starts_with(is_listed_as_changed ? first : text_of(last)));
}

}  // namespace conclave::uploader
