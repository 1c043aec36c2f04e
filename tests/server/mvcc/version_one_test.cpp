#include "build.hpp"
#include "conclave/test/catch.hpp"

/// What members of commit a13455f compute while machine version 1 is in force, as they computed it: they compare their state hashes
/// with ours, and the texts of refusals are part of them.
using namespace conclave;
using namespace conclave::mvcc;
using namespace conclave::mvcc::test;

namespace {

MachineConfig small_limits() {
  MachineConfig config;
  config.limits.keys_changed_max = 4;
  config.limits.keys_scanned_max = 6;
  config.limits.lease_keys_max = 2;
  config.limits.response_bytes_max = 2'000;
  config.limits.renew_ids_max = 3;
  config.limits.leases_max = 3;
  return config;
}

/// Asks in one session, so that every outcome is remembered, and notes how each was refused.
class Talk {
 public:
  explicit Talk(MachineConfig config = {}) : world(std::move(config)), session(world.open(7, milliseconds(60'000))) {}

  void say(CommandBody body, std::vector<Guard> guards = {}) {
    Command command{{}, guards, std::move(body)};
    command.envelope.session = session;
    command.envelope.sequence = RequestSeq(++sequence_);
    command.envelope.first_outstanding = RequestSeq(1);
    const Response response = world.run(command);
    if (response.refused()) texts.push_back(context_of(response));
  }

  World world;
  LeaseId session;
  std::vector<std::string> texts;

 private:
  std::uint64_t sequence_ = 0;
};

PutOp keeping_value(ByteView key) {
  PutOp op = put_of(key, "");
  op.ignore_value = true;
  return op;
}

void ask_for_what_is_not_allowed(Talk& talk) {
  const std::string long_key(32'769, 'k');
  const std::string long_value(1'536 * 1'024 + 1, 'v');
  const std::string long_owner(257, 'o');
  const std::string long_note(1'025, 'n');
  Keep& keep = talk.world.keep();
  talk.say(put("", "1"));
  talk.say(put(long_key, "1"));
  talk.say(put("a", long_value));
  PutOp sequence = put_of(ByteView(long_key).substr(9), "1");
  sequence.sequence = true;
  talk.say(Op{sequence});
  talk.say(erase(prefix(long_key)));
  talk.say(erase(span_of(long_key, "b")));
  talk.say(erase(span_of("a", long_key)));
  PutOp value = keeping_value("a");
  value.value = "1";
  talk.say(Op{value});
  PutOp lease = put_of("a", "1", LeaseId(1));
  lease.ignore_lease = true;
  talk.say(Op{lease});
  talk.say(keep.txn({}, std::vector<Op>(128, get("a"))));
  talk.say(keep.txn(std::vector<Compare>(129, missing("a")), {}));
  Op deep = keep.txn({}, {get("a")});
  for (int i = 0; i < 4; ++i) deep = keep.txn({}, {deep});
  talk.say(deep);
  RangeOp old = range_of(one("a"));
  old.at = Revision(3);
  talk.say(keep.txn({}, {Op{old}}));
  talk.say(put("a", "1"), std::vector<Guard>(17));
  talk.say(LeaseGrant{{}, milliseconds(1'999), {}, {}});
  talk.say(LeaseGrant{{}, milliseconds(5'000), long_owner, {}});
  talk.say(LeaseGrant{{}, milliseconds(5'000), {}, long_note});
}

void ask_for_what_is_not_there(Talk& talk) {
  Keep& keep = talk.world.keep();
  talk.say(Op{keeping_value(ByteView("\x01\"\\\xff k", 6))});
  talk.say(put("a", "1", LeaseId(4711)));
  talk.say(keep.txn({}, {put("a", "1"), put("a", "2")}));
  talk.say(LeaseRevoke{LeaseId(4711)});
  talk.say(LeaseGrant{talk.session, milliseconds(5'000), {}, {}});
  talk.say(SessionClose{LeaseId(4711)});
  talk.say(Compact{Revision(4711)});
  talk.say(put("b", "1"), {{{}, "a", Revision(1)}});
  talk.say(put("a", "1"));
  talk.say(put("b", "1"), {{{}, "a", Revision(7)}});
  talk.say(put("b", "1"), {{talk.session, "a", Revision(1)}});
  const LeaseId short_lived = talk.world.grant(milliseconds(2'000), LeaseId(99));
  talk.say(put("c", "1", short_lived));
  talk.world.advance(milliseconds(2'000));
  talk.say(put("b", "1"), {{short_lived, "c", Revision(2)}});
  talk.say(SetMachineVersion{MachineVersion(0)});
}

void ask_for_too_much(Talk& talk) {
  Keep& keep = talk.world.keep();
  for (const char* key : {"a", "b", "c", "d", "e"}) talk.say(put(key, std::string_view(key)));
  talk.say(erase(all()));
  talk.say(keep.txn({}, {range(all()), range(all())}));
  const LeaseId lease = talk.world.grant(milliseconds(5'000), LeaseId(9));
  talk.say(put("a", "1", lease));
  talk.say(put("b", "1", lease));
  talk.say(put("c", "1", lease));
  const std::string value(900, 'v');
  talk.say(put("f", value));
  talk.say(put("g", value));
  talk.say(keep.txn({}, {get("f"), get("f"), get("f")}));
  const std::vector<LeaseId> ids(4, lease);
  talk.say(LeaseRenew{ids});
  talk.world.grant();
  talk.say(LeaseGrant{{}, milliseconds(5'000), {}, {}});
}

/// What is remembered of requests that were carried out.
void ask_for_what_is_given(Talk& talk) {
  Keep& keep = talk.world.keep();
  PutOp sequence = put_of("q/", "1");
  sequence.sequence = sequence.want_previous = true;
  talk.say(Op{sequence});
  talk.say(keep.txn({exists("x")}, {}, {put("x", "1"), range(all()), erase(prefix("q/"), true), keep.txn({}, {get("x")})}));
  talk.say(put("large", std::string_view("v", 1)));
  const std::string value(2'000, 'v');
  talk.say(put("large", value));
  talk.say(keep.txn({}, {get("large")}));
  talk.say(keep.txn({exists("none")}, {}, std::vector<Op>(100, get("x"))));
  talk.say(LeaseGrant{LeaseId(5), milliseconds(5'000), "owner", "note"});
  const std::vector<LeaseId> ids{LeaseId(5), LeaseId(6)};
  talk.say(LeaseRenew{ids});
  talk.say(put("y", "1", LeaseId(5)));
  talk.say(LeaseRevoke{LeaseId(5)});
  talk.say(SessionOpen{8, milliseconds(5'000), {}, {}});
  talk.say(Compact{Revision(3)});
}

}  // namespace

TEST_CASE("version 1: the texts and the state hash after requests that are not allowed") {
  Talk talk;
  ask_for_what_is_not_allowed(talk);
  CHECK(talk.texts ==
        std::vector<std::string>{
            "an empty key; a key has 1 to 32768 bytes", "a key of 32769 bytes; the limit is 32768",
            "a value of 1572865 bytes; the limit is 1572864", "a key with its sequence number of 32784 bytes; the limit is 32768",
            "a prefix of 32769 bytes; the limit is 32768", "the begin of a range of 32769 bytes; the limit is 32768",
            "the end of a range of 32769 bytes; the limit is 32768", "a value beside ignore_value", "a lease beside ignore_lease",
            "more operations than the limit of 128", "129 compares; the limit is 128",
            "transactions nested deeper than the limit of 4", "a range at revision 3 in a request that goes through the log",
            "17 guards; the limit is 16", "a TTL of 1999 ms; allowed are 2000 to 86400000 ms",
            "an owner name of 257 bytes; the limit is 256", "a note of 1025 bytes; the limit is 1024"});
  CHECK(talk.world.machine().state_hash() == 0xebedf1654ac6b09e);
}

TEST_CASE("version 1: the texts and the state hash after requests for what is not there") {
  Talk talk;
  ask_for_what_is_not_there(talk);
  CHECK(talk.texts == std::vector<std::string>{
                          "the key \"\\x01\\x22\\x5c\\xff k\" does not exist", "lease 4711 is dead or was never granted",
                          "the key \"a\" is changed twice", "lease 4711 is dead or was never granted", "lease 65536 exists",
                          "session 4711 is dead or was never opened", "revision 4711; the newest is 0",
                          "the key \"a\" does not exist", "the key \"a\" was created at revision 1, not at 7",
                          "the key \"a\" hangs on lease 0, not on 65536", "lease 99 is dead", "machine version 0; in force is 1"});
  CHECK(talk.world.machine().state_hash() == 0xbcd6233ebbb98d16);
}

TEST_CASE("version 1: the texts and the state hash after requests beyond a limit") {
  Talk talk(small_limits());
  ask_for_too_much(talk);
  CHECK(talk.texts == std::vector<std::string>{"more keys to change than the limit of 4",
                                               "more keys to look at than the limit of 6", "lease 9 has 2 keys; the limit is 2",
                                               "an answer of more bytes than the limit of 2000",
                                               "4 leases to renew; the limit is 3", "there are 3 leases; the limit is 3"});
  CHECK(talk.world.machine().state_hash() == 0x25508770f7d252b0);
}

TEST_CASE("version 1: the state hash after requests that were carried out") {
  Talk talk;
  ask_for_what_is_given(talk);
  CHECK(talk.texts.empty());
  CHECK(talk.world.machine().state_hash() == 0x08cc7b6af02cba1d);
}
