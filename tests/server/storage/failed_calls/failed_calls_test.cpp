/// Only what a read has found is damage. After any other failed call a member goes on, or stops with io_error, and its directory is
/// whole. The error `corruption` would make it give up its data.
#include <sys/mman.h>
#include <unistd.h>

#include <cstdio>
#include <functional>
#include <stdexcept>
#include <string>

#include "../directories.hpp"
#include "call_sites.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "scripted_member.hpp"

namespace conclave::storage::test {
namespace {

using Steps = std::function<void(ScriptedMember&)>;

void start_member(ScriptedMember& member) { member.start(); }
void no_steps(ScriptedMember&) {}

struct Story {
  Steps before = start_member;
  Steps failing;
  Steps after_restart = no_steps;
  Outage outage = Outage::one_site;
  bool has_damage = false;    ///< `before` damages files, and `failing` repairs them
  std::size_t sites_min = 0;  ///< far fewer sites than usual mean that calls bypass the test
};

/// Each run begins with a copy of `original`, which has a checkpoint and some entries after it.
class FailedCalls {
 public:
  FailedCalls() {
    ScriptedMember member(original, shared_->acknowledged);
    member.start();
    member.write(8);
    member.checkpoint();
    member.write(2);
  }
  ~FailedCalls() { ::munmap(shared_, sizeof(Shared)); }

  void begin_without_directory() {
    std::filesystem::remove_all(original);
    shared_->acknowledged = 0;
  }

  void copy_original() const {
    std::filesystem::remove_all(directory);
    if (std::filesystem::exists(original)) std::filesystem::copy(original, directory, std::filesystem::copy_options::recursive);
  }

  /// Runs the steps in a process that then ends as if killed. Returns why they did not come to their end, or an empty text.
  std::string run(const Steps& steps, bool has_damage = false) {
    const int status = run_and_die([&]() -> int {
      ScriptedMember member(directory, shared_->acknowledged);
      std::string outcome;
      try {
        steps(member);
      } catch (const Stopped& stopped) {
        outcome = (stopped.why.code == Errc::io_error ? "stopped: " : "") + stopped.why.message();
      } catch (const std::exception& wrong) {
        outcome = wrong.what();
      }
      end_outage();
      if (member.has_found_damage() && !has_damage) outcome = "damage found; " + outcome;
      std::snprintf(shared_->outcome.data(), shared_->outcome.size(), "%s", outcome.c_str());
      ::_exit(0);
    });
    return status == 0 ? shared_->outcome.data() : "crashed with status " + std::to_string(status);
  }

  void fail_each_site(const Story& story) {
    CallSites& sites = shared_->sites;
    const std::uint64_t acknowledged = shared_->acknowledged;
    const Steps with_outage = [&](ScriptedMember& member) {
      story.before(member);
      begin_outage(sites, story.outage);
      story.failing(member);
    };
    const Steps restart = [&](ScriptedMember& member) {
      member.start();
      story.after_restart(member);
      member.write(2);
      member.checkpoint();
      member.read();
    };
    for (std::size_t tried = sites.count; tried == sites.count; ++tried) {
      copy_original();
      shared_->acknowledged = acknowledged;
      const std::string outcome = run(with_outage, story.has_damage);
      INFO("site " << tried << ", " << sites.last_function << ": " << outcome);
      CHECK((outcome.empty() || (sites.count > tried && outcome.starts_with("stopped: "))));
      // A start rightly refuses files whose repair was not finished.
      if (!story.has_damage || outcome.empty()) CHECK(run(restart) == "");
    }
    CHECK(sites.count >= story.sites_min);
  }

  const conclave::test::ScratchDir scratch;
  const std::filesystem::path original = scratch.path() / "original";
  const std::filesystem::path directory = scratch.path() / "data";

 private:
  struct Shared {
    CallSites sites;
    std::uint64_t acknowledged = 0;
    std::array<char, 1024> outcome{};
  };
  Shared* shared_ = new (::mmap(nullptr, sizeof(Shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0)) Shared;
};

/// A scrub that could not check everything does not count, and the next one does.
void scrub_until_sound(ScriptedMember& member) {
  engine::ScrubStatus status = member.scrub();
  end_outage();
  if (status.ended_pass == 0) status = member.scrub();
  if (status.ended_pass == 0 || status.damaged != 0) throw std::runtime_error("not sound: " + status.problem);
}

}  // namespace

TEST_CASE_METHOD(FailedCalls, "a failed call is no damage in a restart, nor in the first start") {
  // Both run from one place, so that the sites that they share fail only once.
  for (bool is_first = false; !is_first; begin_without_directory()) {
    is_first = !std::filesystem::exists(original);
    CAPTURE(is_first);
    fail_each_site({.before = no_steps, .failing = start_member, .sites_min = is_first ? 350U : 180U});
  }
}

TEST_CASE_METHOD(FailedCalls, "a failed call is no damage while a member serves and stops") {
  const Steps serve = [](ScriptedMember& member) {
    member.read();
    member.write(10);
    member.checkpoint();
    member.write(1);
    member.send_snapshot();
    member.write(1);
    member.stop();
  };
  fail_each_site({.failing = serve, .sites_min = 170});
}

TEST_CASE_METHOD(FailedCalls, "a failed call is no damage while a snapshot arrives") {
  std::uint64_t written = 0;
  ScriptedMember leader(scratch.path() / "leader", written);
  leader.start();
  leader.write(20);
  const auto chunks = leader.send_snapshot();
  leader.stop();
  REQUIRE(chunks.size() > 1);
  REQUIRE(chunks.back().done);
  const Steps receive = [&](ScriptedMember& member) {
    member.receive_snapshot({chunks.front()}, engine::LoadKeys::from_stream);  // a transfer that is given up
    member.receive_snapshot(chunks, engine::LoadKeys::after_install);
  };
  fail_each_site({.failing = receive, .after_restart = receive, .sites_min = 180});
}

TEST_CASE_METHOD(FailedCalls, "a failed call is no damage in a scrub") {
  fail_each_site({.failing = scrub_until_sound, .outage = Outage::one_function, .sites_min = 70});
}

TEST_CASE_METHOD(FailedCalls, "a failed call in a repair is no reason to rejoin") {
  const Steps damage = [&](ScriptedMember& member) {
    member.start();
    const auto older = names_in(directory / "db/values");
    member.write(2);
    member.checkpoint();
    for (const std::string& name : names_in(directory / "db/values"))
      if (!older.contains(name)) flip_byte(directory / "db/values" / name, 10);
    for (const std::string& name : names_in(directory / "db/runs")) flip_byte(directory / "db/runs" / name, 10);
    remove_files({directory / "IDENTITY", directory / "MARK"});
  };
  fail_each_site({.before = damage, .failing = scrub_until_sound, .has_damage = true, .sites_min = 110});
}

TEST_CASE_METHOD(FailedCalls, "a sector that can be neither read nor written is damage") {
  const char* const file = GENERATE(as<const char*>(), "/db/values/", "/state_1.wt", "/WiredTiger.wt", "/WiredTiger.turtle");
  CAPTURE(file);
  copy_original();
  const Steps meet_bad_sectors = [&](ScriptedMember& member) {
    member.start();
    make_sectors_bad(file);
    member.scrub();
  };
  CHECK(run(meet_bad_sectors, true).substr(0, 10) == "corruption");
}

}  // namespace conclave::storage::test
