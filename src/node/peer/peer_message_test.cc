#include "node/peer/peer_message.h"

#include <gtest/gtest.h>

#include <set>

#include "base/crash_notice.h"
#include "base/random.h"
#include "consensus/install_notice.h"
#include "consensus/sync_queue.h"
#include "node/peer/member_description.h"

namespace ram::node {
namespace {
namespace peer_message_test {

using namespace std::chrono_literals;

constexpr Instant at(Duration time) {
  return Instant(time);
}
constexpr Heading kHeading{{0x0102030405060708, 0x1112131415161718}, NodeId(1), NodeId(2)};

SharedBytes flat(const Pieces& pieces) {
  std::string bytes;
  for (const SharedBytes& piece : pieces) bytes += piece.view();
  return SharedBytes(std::move(bytes));
}

std::string hex(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) {
    char two[3];
    std::snprintf(two, sizeof two, "%02x", static_cast<unsigned>(static_cast<unsigned char>(c)));
    text += two;
  }
  return text;
}

consensus::Configuration configuration() {
  consensus::Configuration members;
  members.servers.push_back(
      {NodeId(1), encode_description({"a", "h:1", "h:2", "0.1.0"}), consensus::Role::kVoter});
  members.servers.push_back(
      {NodeId(2), encode_description({"b", "h:3", "", "0.1.0"}), consensus::Role::kStandby});
  return members;
}

// One of each kind, no field zero.
std::vector<PeerMessage> all_kinds() {
  const ShardRow shard{"b",
                       8192,
                       {1, 2},
                       {1, 2},
                       {Revision(3), LogIndex(4)},
                       NodeId(5),
                       {{NodeId(5), 1, "a:1", "b:2"}},
                       16384,
                       6};
  consensus::AppendEntries append;
  append.term = Term(3);
  append.previous = LogIndex(4);
  append.previous_term = Term(2);
  append.commit = LogIndex(4);
  append.version = 1;
  append.entries.push_back(
      {Term(3), consensus::EntryKind::kRecord, SharedBytes(std::string("payload"))});
  Standing standing{Nonce(8),
                    Nonce(9),
                    Phase::kAccepted,
                    encode_description({"a", "h:1", "", "1"}),
                    {"h:1", "h:3"},
                    3,
                    "h:3"};
  FoundingNote note{Phase::kWithdrawn, {{1, 2}, "parameters", configuration()}, {NodeId(2)}};
  StatePiece first{Nonce(5),
                   0,
                   {LogIndex(9), Term(2), LogIndex(10), LogIndex(1), configuration()},
                   SharedBytes(std::string("state"))};
  StatePiece second{Nonce(5), 1, {}, SharedBytes(std::string("more"))};
  const LeaderNews leader_news{at(1s), Round(1), LogIndex(2),
                               lease::Grant{at(2s), 250ms, lease::Epoch(3)}};
  const MemberNews member_news{{at(1s), at(2s), LogIndex(3), lease::Epoch(4), true}, Round(5)};
  const consensus::AppendEntriesResult result{
      .term = Term(3), .rejected = {}, .last = LogIndex(5), .version = 2};
  const consensus::RequestVoteResult vote{.term = Term(3), .granted = true, .version = 2};
  return {RaftMessage{{}, append},
          RaftMessage{leader_news, append},
          RaftMessage{member_news, result},
          RaftMessage{VoteNews{600ms}, vote},
          Ping{Term(3), true, leader_news},
          Ping{Term(3), false, {at(1s), Round(300), LogIndex(70'000), {}}},
          Pong{Term(3), member_news},
          RecordForward{SharedBytes(std::string("record"))},
          FenceRequest{Nonce(11), true},
          FenceAnswer{Nonce(11), LogIndex(12)},
          standing,
          note,
          JoinRequest{encode_description({"a", "h:1", "", "1"}), LogIndex(6), true},
          JoinAnswer{JoinAnswer::Kind::kRefused, "h:1", "why", LogIndex(4)},
          StateRequest{Nonce(5), 3, LogIndex(9), true},
          first,
          second,
          StateRefusal{Nonce(5), "busy"},
          CopiesRequest{LogIndex(4)},
          CopiesAnswer{LogIndex(4), 2},
          MembershipQuery{LogIndex(7), Leaving::kNow},
          Removed{LogIndex(8)},
          AdminRequest{Nonce(5), AdminKind::kTransfer, NodeId(9)},
          AdminRefusal{Nonce(5), "why"},
          Relay{{SharedBytes(std::string("frame"))}},
          RecoveryQuestion{Nonce(5)},
          Refounded{ClusterId{5, 6}},
          TransferReport{Nonce(5), NodeId(3), LogIndex(9), 512, 1'024, 70},
          Pace{Term(3), 40, LogIndex(7)},
          StateComing{Nonce(5)},
          ClusterTime{Term(3), ElapsedMs(70'000)},
          StableOnceTold{Term(3), LogIndex(9)},
          SurvivorReport{
              {Nonce(RecoveryQuestion::kWantsReport | 5), false, false, true, Term(3), LogIndex(9)},
              "n1",
              true,
              Nonce(6),
              {"a:1", "b:2"}},
          RecoveryRequest{Nonce(6), true},
          RecoveryResult{Nonce(6), true, "recovered"},
          StatusReport{StatusReport::Kind::kProbe,
                       Term(3),
                       {{NodeId(1), MemberState::kSilent, 2, 3, NoLease::kLags, 4, true,
                         ServerStatus{"h:80", 5, 6}},
                        {.id = NodeId(2)}}},
          ReservationRequest{Nonce(7), 250ms},
          ReservationGrant{Nonce(7), LogIndex(9)},
          ReservationRelease{Nonce(7), Sequence(300)},
          ReservationRenewal{Nonce(7)},
          DescriptionRequest{encode_description({"a", "h:1", "", "1"}), Term(3), LogIndex(9)},
          CrashNotice{"token"},
          SlowLink{NodeId(3), std::chrono::milliseconds(120)},
          ProgressQuery{Term(3), Instant(Duration(9))},
          ProgressAnswer{Term(3), Instant(Duration(9)), ProgressAnswer::Counts::kLog, 300, true},
          ImpairmentReport{
              Term(3), {{Impairment::Kind::kSlow, NodeId(2), "n1"}}, {{"n1", 250ms, Duration(5)}}},
          RelayLoss{NodeId(2)},
          KeyTouches{{{0x01020304, 5}, {6, 255}}},
          IncarnationRefused{IncarnationRefused::Reason::kClone},
          MemberAddresses{{"a:1", "b:2"}},
          SyncQuery{LogIndex(9), Term(3)},
          DiskReport{LogIndex(9), DiskReport::State::kFull},
          ShardHint{{1, 2}, true, shard, {shard}},
          SplitQuestion{{1, 2}, "a", shard, Revision(300), true},
          SplitAnswer{{1, 2}, Revision(300), true},
          ShardProbe{"b"},
          ShardProbeAnswer{"b", true},
          ShardPublish{{1, 2}, 9, "c", "hi"},
          StableDemand{},
          ResourceReport{{{NodeId(2), 300, 4, 5, 6}}},
          ShardCallMessage{{{1, 2}, shard, ShardState::kDoubt, "a"},
                           7,
                           Term(300),
                           Health::kDegraded,
                           "x",
                           {{"n", "c", "h", "v", MemberState::kSilent, true}}},
          SubscriberUpdate{Nonce(5), std::nullopt},
          SubscriberUpdate{Nonce(5),
                           channels::CountUpdate{.from = {3},
                                                 .to = {300, {{ChannelKind::kSharded, "b"}}},
                                                 .begins_transfer = true,
                                                 .counts = {{{ChannelKind::kPlain, "a"}, 2},
                                                            {{ChannelKind::kPattern, "n*"}, 0}}}},
          SubscriberAck{Nonce(5), {300, {{ChannelKind::kSharded, "b"}}}},
          DataDropped{Term(3)},
          MayGo{true},
          OwnOptions{WhenFull::kAllKeysLru, true, 5},
          OptionsNote{"hi"},
          IdleNote{LogIndex(300)}};
}

TEST(PeerMessage, TheFloorOfLevelFiveFollowsItsFlag) {
  const Ping ping{
      Term(3), false, {Instant(Duration(1)), Round(2), LogIndex(4), std::nullopt, LogIndex(300)}};
  const SharedBytes bytes = flat(encode_frame(kHeading, ping));
  EXPECT_TRUE(hex(bytes.view())
                  .ends_with("020300"            // kind, term, answer
                             "0100000000000000"  // sent
                             "0204"              // round, stable
                             "02ac02"));         // parts, floor
  const std::optional<Frame> frame = decode_frame(bytes);
  ASSERT_TRUE(frame);
  EXPECT_EQ(std::get<Ping>(frame->message).news.floor, LogIndex(300));
  EXPECT_FALSE(std::get<Ping>(frame->message).news.grant);
}

TEST(PeerMessage, ReadsBackWhatItWrote) {
  for (const PeerMessage& message : all_kinds()) {
    const SharedBytes bytes = flat(encode_frame(kHeading, message));
    const std::optional<Frame> frame = decode_frame(bytes);
    ASSERT_TRUE(frame) << "kind " << message.index() + 1;
    EXPECT_EQ(frame->heading.cluster, kHeading.cluster);
    EXPECT_EQ(frame->heading.source, kHeading.source);
    EXPECT_EQ(frame->heading.destination, kHeading.destination);
    EXPECT_EQ(frame->message.index(), message.index());
    EXPECT_EQ(flat(encode_frame(frame->heading, frame->message)).view(), bytes.view());
  }
}

// The bytes of wire version 3, as they were first shipped: other versions must not change them.
TEST(PeerMessage, GoldenBytes) {
  const Ping ping{Term(3),
                  true,
                  {Instant(Duration(0x0102030405060708)), Round(300), LogIndex(70'000),
                   lease::Grant{Instant(Duration(9)), 250ms, lease::Epoch(4)}}};
  EXPECT_EQ(hex(flat(encode_frame(kHeading, ping)).view()),
            "03"  // wire version
            "0807060504030201"
            "1817161514131211"  // cluster
            "0100000000000000"
            "0200000000000000"  // source, destination
            "02"                // kind: ping
            "03"
            "01"  // term, answer
            "0807060504030201"
            "ac02"
            "f0a204"  // sent, round, stable
            "01"
            "0900000000000000"
            "80e59a77"
            "04");  // granted: time, length, epoch
  const Pong pong{
      Term(3),
      {{Instant::min(), Instant(Duration(9)), LogIndex(5), lease::Epoch(4), true}, Round(300)}};
  EXPECT_EQ(hex(flat(encode_frame({}, pong)).view()),
            "03"
            "0000000000000000"
            "0000000000000000"
            "0000000000000000"
            "0000000000000000"
            "03"
            "03"                // term
            "0000000000000080"  // echo: none
            "ac02"
            "0900000000000000"
            "05"
            "04"
            "01");  // round, time, verified, epoch, wants a lease
  EXPECT_EQ(hex(flat(encode_frame({}, FenceAnswer{Nonce(11), LogIndex(12)})).view()),
            "03"
            "0000000000000000"
            "0000000000000000"
            "0000000000000000"
            "0000000000000000"
            "06"
            "0b"
            "0c");
}

constexpr std::array<char, 5> kRetiredKinds = {22, 28, 30, 31, 32};

// The kind and body of each message of all_kinds(). ReadsBackWhatItWrote decodes the same bytes.
TEST(PeerMessage, GoldenBytesOfEveryKind) {
  std::vector<std::string> written;
  std::set<size_t> kinds;
  for (const PeerMessage& message : all_kinds()) {
    written.push_back(hex(flat(encode_frame({}, message)).view().substr(33)));
    kinds.insert(message.index());
  }
  const std::string append = "01 01 01 03 04 02 04 01 03 01 07 7061796c6f6164";
  const std::string leader_news = "00ca9a3b00000000 01 02 01 0094357700000000 80e59a77 03";
  const std::string member_news = "00ca9a3b00000000 05 0094357700000000 03 04 01";
  const std::string members = std::string("02") +
                              "0100000000000000 01 0f611f683a311f683a321f302e312e30" +
                              "0200000000000000 00 0c621f683a331f1f302e312e30";
  const std::string id = "0100000000000000 0200000000000000";
  const std::string row = "0162 0020" + id + id + "0300000000000000 0400000000000000" +
                          "0500000000000000 01 0500000000000000 01 03613a31 03623a32" +
                          "0040 0600000000000000";
  std::vector<std::string> golden = {
      "01 00" + append,
      "01 01" + leader_news + append,
      "01 02" + member_news + "01 02 02 03 00 05 00 00",
      "01 03 808c8d9e02 01 04 02 03 01 00 00 00",
      "02 03 01" + leader_news,
      "02 03 00 00ca9a3b00000000 ac02 f0a204 00",
      "03 03" + member_news,
      "04 7265636f7264",
      "05 0b 01",
      "06 0b 0c",
      "07 08 09 01 08611f683a311f1f31 02 03683a31 03683a33 03 03683a33",
      "08 02" + id + "0a706172616d6574657273" + members + "01 0200000000000000",
      "09 08611f683a311f1f31 06 01",
      "0a 03 03683a31 03776879 04",
      "0b 05 03 09 01",
      "0c 05 00 09 02 0a 01" + members + "7374617465",
      "0c 05 01 6d6f7265",
      "0d 05 0462757379",
      "0e 04",
      "0f 04 02",
      "10 07 02",
      "11 08",
      "12 05 01 0900000000000000",
      "13 05 03776879",
      "14 6672616d65",
      "15 05",
      "17 0500000000000000 0600000000000000",
      "18 05 0300000000000000 09 8004 8008 46",
      "19 03 28 07",
      "1a 05",
      "1b 03 7011010000000000",
      "1d 03 09",
      "21 85808080808080808001 00 00 01 03 09 026e31 01 06 02 03613a31 03623a32",
      "22 06 01",
      "23 06 01 097265636f7665726564",
      std::string("24 01 03 02") + "0100000000000000 01 02 03 0c 04 01 01 04683a3830 05 06" +
          "0200000000000000 00 00 00 00 00 00 00",
      "25 07 80e59a77",
      "26 07 09",
      "27 07 ac02",
      "28 07",
      "29 08 611f683a311f1f31 03 09",
      "2a 05 746f6b656e",
      "2b 0300000000000000 c0d40100",
      "2c 03 0900000000000000",
      "2d 03 0900000000000000 01 ac02 01",
      "2e 03 01 01 0200000000000000 026e31 01 026e31 80e59a77 05",
      "2f 0200000000000000",
      "30 02 04030201 05 06000000 ff",
      "31 02",
      "32 02 03613a31 03623a32",
      "33 09 03",
      "34 09 01",
      "35" + id + "01" + row + "01" + row,
      "36" + id + "0161" + row + "ac02 01",
      "37" + id + "ac02 01",
      "38 0162",
      "39 0162 01",
      "3a" + id + "09 0163 026869",
      "3b",
      "3c 01 0200000000000000 ac02 04 05 06",
      "3d" + id + row + "05 0161 01 0700000000000000 ac02 01 0178 01 016e 0163 0168 0176 01 01",
      "3e 05 00",
      "3e 05 01 03 00 ac02 01 02 0162 01 02 00 0161 02 01 026e2a 00",
      "3f 05 ac02 01 02 0162",
      "40 03",
      "41 01",
      "42 03 01 05",
      "43 026869",
      "44 ac02"};
  for (std::string& bytes : golden) std::erase(bytes, ' ');
  EXPECT_EQ(written, golden);
  EXPECT_EQ(kinds.size() + kRetiredKinds.size(), std::variant_size_v<PeerMessage>)
      << "each kind needs golden bytes";
}

TEST(PeerMessage, ARetiredKindIsDroppedLikeAnUnknownOne) {
  const auto decodes = [](char kind, std::string_view body) {
    const SharedBytes heading = flat(encode_frame(kHeading, StableDemand{}));
    std::string bytes(heading.view());
    bytes.back() = kind;
    return decode_frame(SharedBytes(bytes + std::string(body))).has_value();
  };
  ASSERT_TRUE(decodes(DataDropped::kKind, "\x03"));
  for (const char kind : kRetiredKinds) {
    EXPECT_FALSE(decodes(kind, "")) << int{kind};
    EXPECT_FALSE(decodes(kind, "\x03")) << int{kind};  // the body that 0.9.0 sends with kind 28
  }
}

template <class... Enumerators>
bool count_from_zero(Enumerators... enumerators) {
  int next = 0;
  return ((static_cast<int>(enumerators) == next++) && ...);
}

TEST(PeerMessage, AnUnappliedLimitIsPartOfTheVersionForOlderNodes) {
  MemberDescription member{.name = "n",
                           .address = "a",
                           .client = "",
                           .version = "0.6.0",
                           .level = kLevelFive,
                           .memory_bytes_max = 64,
                           .disk = true,
                           .unapplied_limit = 16};
  EXPECT_TRUE(encode_description(member).ends_with("0.6.0+own.16+disk+level.5.memory.64"));
  EXPECT_EQ(decode_description(encode_description(member)), member);
  member.is_limit_new = true;
  EXPECT_TRUE(encode_description(member).ends_with("0.6.0+new.16+disk+level.5.memory.64"));
  EXPECT_EQ(decode_description(encode_description(member)), member);
  member.unapplied_limit = member.memory_bytes_max = SIZE_MAX / 2;
  EXPECT_TRUE(decode_description(encode_description(member))) << "the version is too long";
}

TEST(PeerMessage, GoldenNumbersOfLevelThree) {
  using Counts = ProgressAnswer::Counts;
  using Impaired = Impairment::Kind;
  using Reason = IncarnationRefused::Reason;
  EXPECT_TRUE(count_from_zero(Counts::kNothing, Counts::kLog, Counts::kSnapshot, Counts::kPadding));
  EXPECT_TRUE(count_from_zero(Impaired::kStalled, Impaired::kSlow, Impaired::kNoLease,
                              Impaired::kStarved, Impaired::kBackpressure, Impaired::kOutpaced,
                              Impaired::kWritesWait));
  EXPECT_TRUE(count_from_zero(Reason::kSuperseded, Reason::kLostEntries, Reason::kClone,
                              Reason::kOutdated));
  const SharedBytes padding =
      flat(encode_frame({}, ProgressAnswer{{}, {}, Counts::kPadding, 2, true}));
  EXPECT_EQ(hex(padding.view().substr(33)), "2d0000000000000000000302010000");
  EXPECT_TRUE(decode_frame(padding));
  EXPECT_EQ(consensus::kFeatureSyncing, 0x8000);
  EXPECT_EQ(consensus::kFeatureInstalled, 0x4000);
  EXPECT_EQ(store::KeyUsage::id_of("a", 0x7'811c'9dc5), 0xe40c'292cU);
  EXPECT_EQ(store::KeyUsage::kQueuedMax, 12'000U);
  EXPECT_EQ(hex(kCrashNoticePrefix), "52414d4e00000000");
  EXPECT_EQ(kCrashTokenBytes, 32U);
}

TEST(PeerMessage, GoldenNumbersOfLevelFour) {
  using Disk = DiskReport::State;
  EXPECT_TRUE(
      count_from_zero(Disk::kOk, Disk::kFull, Disk::kDelayed, Disk::kSlow, Disk::kNearlyBlocked));
  EXPECT_TRUE(count_from_zero(Health::kOk, Health::kDegraded, Health::kDown));
  EXPECT_TRUE(count_from_zero(MemberState::kUp, MemberState::kSilent, MemberState::kCatchingUp,
                              MemberState::kLeaving));
  EXPECT_TRUE(count_from_zero(ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded));
  const SharedBytes slow = flat(encode_frame({}, DiskReport{LogIndex(), Disk::kSlow}));
  EXPECT_EQ(hex(slow.view().substr(33)), "340003");
  EXPECT_TRUE(decode_frame(slow));
  const SharedBytes last = flat(encode_frame({}, DiskReport{LogIndex(), Disk::kNearlyBlocked}));
  EXPECT_EQ(hex(last.view().substr(33)), "340004");
  EXPECT_TRUE(decode_frame(last));
}

TEST(PeerMessage, GoldenNumbersOfLevelFive) {
  EXPECT_TRUE(count_from_zero(AdminKind::kEvict, AdminKind::kTransfer, AdminKind::kRaise,
                              AdminKind::kLeave));
  EXPECT_TRUE(count_from_zero(WhenFull::kRefuse, WhenFull::kExpireFirst, WhenFull::kEvictOldest,
                              WhenFull::kAllKeysLru, WhenFull::kAllKeysLfu, WhenFull::kVolatileLru,
                              WhenFull::kVolatileLfu));
  const SharedBytes leave = flat(encode_frame({}, AdminRequest{Nonce(5), AdminKind::kLeave, {}}));
  EXPECT_EQ(hex(leave.view().substr(33)), "1205030000000000000000");
  EXPECT_TRUE(decode_frame(leave));
  const SharedBytes last = flat(encode_frame({}, OwnOptions{WhenFull::kVolatileLfu, false, 3}));
  EXPECT_EQ(hex(last.view().substr(33)), "42060003");
  EXPECT_TRUE(decode_frame(last));
}

TEST(PeerMessage, TheHeadingOfAResumedNodeNamesIncarnations) {
  const Heading heading{{}, NodeId(1), NodeId(2), NodeId(7), 300, NodeId()};
  const SharedBytes bytes = flat(encode_frame(heading, CopiesRequest{LogIndex(9)}));
  EXPECT_EQ(hex(bytes.view()),
            "83"
            "00000000000000000000000000000000"
            "01000000000000000200000000000000"
            "0700000000000000ac020000000000000000"
            "0e09");
  const Heading decoded = decode_frame(bytes).value_or(Frame()).heading;
  EXPECT_EQ(decoded.sender(), NodeId(7));
  EXPECT_EQ(decoded.source_starts, 300U);
  EXPECT_EQ(decoded.addressee(), NodeId(2));
  const Heading uncounted{{}, NodeId(1), NodeId(2), NodeId(7), 0, NodeId()};
  EXPECT_FALSE(decode_frame(flat(encode_frame(uncounted, CopiesRequest{}))));
}

TEST(PeerMessage, EveryPrefixAndEveryOtherVersionIsRefused) {
  for (const PeerMessage& message : all_kinds()) {
    const SharedBytes bytes = flat(encode_frame(kHeading, message));
    // Kinds that end in free bytes may lose some of them and still be frames.
    const bool open_ended = std::holds_alternative<RecordForward>(message) ||
                            std::holds_alternative<StatePiece>(message) ||
                            std::holds_alternative<Relay>(message);
    for (size_t size = 0; size < bytes.size(); ++size) {
      const bool decoded = decode_frame(bytes.part(0, size)).has_value();
      EXPECT_TRUE(!decoded || open_ended) << "kind " << message.index() + 1 << " size " << size;
    }
    std::string other(bytes.view());
    other[0] = 1;
    EXPECT_FALSE(decode_frame(SharedBytes(other)));
  }
}

TEST(PeerMessage, IsTotalOnMutatedFrames) {
  Random random(7);
  const std::vector<PeerMessage> kinds = all_kinds();
  for (int round = 0; round < 50'000; ++round) {
    std::string bytes(flat(encode_frame(kHeading, kinds[random.below(kinds.size())])).view());
    for (uint64_t i = random.between(1, 4); i > 0; --i) {
      bytes[random.below(bytes.size())] = static_cast<char>(random.next());
    }
    if (const auto frame = decode_frame(SharedBytes(bytes))) {
      (void)encode_frame(frame->heading, frame->message);
    }
  }
}

TEST(MemberDescription, RefusesWhatIsNoDescription) {
  const MemberDescription good{"a", "h:1", "", "1"};
  EXPECT_EQ(decode_description(encode_description(good)), good);
  for (const std::string bad : {"", "a",
                                "a\x1f"
                                "b\x1f"
                                "c",
                                "\x1fh:1\x1f\x1f"
                                "1",
                                "a\x1f\x1f\x1f"
                                "1",
                                "a\x1fh:1\x1f\x1f"
                                "1\x1f",
                                "a\nb\x1fh:1\x1f\x1f"
                                "1"}) {
    EXPECT_FALSE(decode_description(bad)) << bad;
  }
}

TEST(MemberDescription, NamesADiskAndAResumedIncarnation) {
  MemberDescription described{"a", "h:1", "", "v", kLevelThree};
  described.disk = described.non_voting = true;
  consensus::Server server{NodeId(5), encode_description(described), consensus::Role::kStandby};
  EXPECT_EQ(server.description, "a\x1fh:1\x1f\x1fv+disk+non-voting+level.3");
  EXPECT_EQ(incarnation_of(server), NodeId(5));
  described.incarnation = NodeId(0xab);
  described.starts = 2;
  EXPECT_EQ(encode_description(described),
            server.description + '\x1e' + "00000000000000ab0000000000000002");
  server.description = encode_description(described);
  EXPECT_EQ(decode_description(server.description), described);
  EXPECT_EQ(incarnation_of(server), NodeId(0xab));
  EXPECT_EQ(starts_of(server), 2U);
  for (const char last : {'0', 'x'}) {
    server.description.back() = last;
    EXPECT_FALSE(decode_description(server.description));
  }
}

TEST(MemberDescription, GoldenBytesWithEveryField) {
  const std::string hash(64, 'f');
  const MemberDescription described{.name = "a",
                                    .address = "h:1",
                                    .client = "h:2",
                                    .version = "v",
                                    .level = kLevelThree,
                                    .memory_bytes_max = 5,
                                    .non_voting = true,
                                    .token_hash = hash,
                                    .incarnation = NodeId(0xab),
                                    .starts = 2,
                                    .disk_pending = true,
                                    .shard = "b",
                                    .is_copy = true};
  const std::string golden = "a\x1fh:1\x1fh:2\x1fv+pending+non-voting+level.3.memory.5\x1f" + hash +
                             '\x1d' + "b+copy" + '\x1e' + "00000000000000ab0000000000000002";
  EXPECT_EQ(encode_description(described), golden);
  EXPECT_EQ(decode_description(golden), described);
}

TEST(MemberDescription, ALevelStandsBehindTheVersion) {
  MemberDescription described{"a", "h:1", "", "0.2.0", Level{1}};
  EXPECT_EQ(encode_description(described),
            "a\x1fh:1\x1f\x1f"
            "0.2.0+level.1");
  EXPECT_EQ(decode_description(encode_description(described)), described);
  described.level = kLevelZero;
  described.holds = true;
  EXPECT_EQ(encode_description(described),
            "a\x1fh:1\x1f\x1f"
            "0.2.0+hold.0");
  EXPECT_EQ(decode_description(encode_description(described)), described);
  described.memory_bytes_max = 4'294'967'296;
  EXPECT_EQ(encode_description(described),
            "a\x1fh:1\x1f\x1f"
            "0.2.0+hold.0.memory.4294967296");
  EXPECT_EQ(decode_description(encode_description(described)), described);
}

TEST(MemberDescription, ANonVotingNodeSaysSoBeforeItsLevel) {
  const MemberDescription described{"a", "h:1", "", "0.3.0", kLevelTwo, false, 5, true};
  const std::string bytes = encode_description(described);
  EXPECT_EQ(bytes,
            "a\x1fh:1\x1f\x1f"
            "0.3.0+non-voting+level.2.memory.5");
  EXPECT_EQ(decode_description(bytes), described);
  EXPECT_FALSE(may_vote(bytes));
}

// Earlier releases reject more than 64 bytes, and take their suffixes from the end.
TEST(MemberDescription, TheOptionsOfADistantNodeComeFirstAndFitTheLongestText) {
  MemberDescription far{"n", "a:1", "", "0.7.0", kLevelFive, false, size_t{1} << 40U};
  far.disk_pending = far.no_read_lease = far.avoid_leading = true;
  far.unapplied_limit = size_t{1} << 30U;
  const std::string bytes = encode_description(far);
  EXPECT_EQ(bytes.substr(bytes.rfind('\x1f') + 1),
            "0.7.0+r+a+own.1073741824+pending+level.5.memory.1099511627776");
  EXPECT_EQ(decode_description(bytes), far);
  far.memory_bytes_max = SIZE_MAX - 1;
  far.unapplied_limit = 0;
  for (const bool no_read_lease : {false, true}) {
    far.no_read_lease = no_read_lease;
    far.avoid_leading = !no_read_lease;
    EXPECT_EQ(decode_description(encode_description(far)), far);
    EXPECT_EQ(takes_no_lease(encode_description(far)), no_read_lease);
    EXPECT_EQ(avoids_leading(encode_description(far)), !no_read_lease);
  }
  far.non_voting = true;
  EXPECT_EQ(encode_description(far).find("+r"), std::string::npos);
}

TEST(MemberDescription, TheTokenHashIsAFifthField) {
  MemberDescription described{"a", "h:1", "", "0.4.0", kLevelThree};
  const std::string without = encode_description(described);
  described.token_hash = std::string(64, 'f');
  const std::string bytes = encode_description(described);
  EXPECT_EQ(bytes, without + '\x1f' + described.token_hash);
  EXPECT_EQ(decode_description(bytes), described);
  EXPECT_FALSE(decode_description(bytes + 'f'));
  EXPECT_FALSE(decode_description(bytes + '\x1f'));
}

TEST(MemberDescription, TheMemoryLimitIsFoundWithoutDecoding) {
  MemberDescription member{"a.memory.1", "b.memory.2:7000", "c.memory.3:6379", "0.8.0", kLevelFive};
  EXPECT_EQ(memory_limit_in(encode_description(member)), 0U);
  member.memory_bytes_max = 4096;
  EXPECT_EQ(memory_limit_in(encode_description(member)), 4096U);
  member.unapplied_limit = 512;
  member.token_hash = std::string(64, '7');
  member.incarnation = NodeId(5);
  member.starts = 2;
  EXPECT_EQ(memory_limit_in(encode_description(member)), 4096U);
  EXPECT_EQ(memory_limit_in(""), 0U);
}

TEST(MemberDescription, NamesAShardAndACopy) {
  MemberDescription described{"a", "h:1", "", "0.4.0", kLevelThree};
  const std::string prefix = encode_description(described) + '\x1d';
  described.shard = "b";
  EXPECT_EQ(encode_description(described), prefix + "b");
  EXPECT_TRUE(may_vote(prefix + "b"));
  described.is_copy = true;
  EXPECT_EQ(encode_description(described), prefix + "b+copy");
  EXPECT_FALSE(may_vote(prefix + "b+copy"));
  described.incarnation = NodeId(7);
  described.starts = 2;
  EXPECT_EQ(decode_description(encode_description(described)), described);
  for (const char* const bad : {"", "+copy", "B"}) EXPECT_FALSE(decode_description(prefix + bad));
}

TEST(MemberDescription, WhatIsNoLevelIsText) {
  for (const std::string version : {"0.1.0", "1+level.", "1+level.256", "1+level.-1", "1+level.1x",
                                    "1.memory.5", "1+level.1.memory.x"}) {
    const auto described = decode_description("a\x1fh:1\x1f\x1f" + version);
    ASSERT_TRUE(described);
    EXPECT_EQ(described->version, version);
    EXPECT_EQ(described->level, kLevelZero);
  }
}

TEST(PeerMessage, WhatMayBeLongKeepsOffTheLaneOfHeartbeats) {
  RaftMessage heartbeat{.message = consensus::AppendEntries{}};
  RaftMessage entries = heartbeat;
  std::get<consensus::AppendEntries>(entries.message).entries.emplace_back();
  EXPECT_EQ(lane_of(heartbeat), Lane::kControl);
  EXPECT_EQ(lane_of(RaftMessage{.message = consensus::AppendEntriesResult{}}), Lane::kControl);
  EXPECT_EQ(lane_of(Ping{}), Lane::kControl);
  EXPECT_EQ(lane_of(entries), Lane::kLog);
  EXPECT_EQ(lane_of(RecordForward{}), Lane::kLog);
  EXPECT_EQ(lane_of(StatePiece{}), Lane::kBulk);
  EXPECT_EQ(lane_of(Relay{{SharedBytes(std::string(100, 'x'))}}), Lane::kControl);
  EXPECT_EQ(lane_of(Relay{{SharedBytes(std::string(100'000, 'x'))}}), Lane::kLog);
}

}  // namespace peer_message_test
}  // namespace
}  // namespace ram::node
