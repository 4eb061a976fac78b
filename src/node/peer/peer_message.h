// What nodes say to each other: one struct per message, a closed variant, and their bytes.
//
//   frame    := heading kind:u8 body
//   heading  := version:u8 cluster:u64,u64 source:u64 destination:u64 incarnations?
//   incarnations := source:u64 starts destination:u64
//
// source and destination are member ids. If either node has resumed from its disk, the highest bit
// of version is set, and their incarnations follow.
//
// version is kWireVersion, cluster 0,0 while the sender has none, destination 0 where the sender
// does not know who lives at the address. The bodies are written beside the structs; numbers are
// varints where nothing else is said, `text` is a varint length and bytes. docs/formats/peer.md has
// worked bytes.
//
// Decoding is total. Values; pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/cluster_time.h"
#include "base/ids.h"
#include "base/limits.h"
#include "channels/subscriber_count.h"
#include "consensus/message.h"
#include "lease/follower_lease.h"
#include "lease/leader_lease.h"
#include "node/membership/admin_kind.h"
#include "node/network.h"
#include "node/peer/progress_messages.h"
#include "node/peer/shard_messages.h"
#include "node/peer/status_report.h"
#include "store/key_usage.h"

namespace ram::node {

struct Heading {
  ClusterId cluster;
  NodeId source;
  NodeId destination;
  // None and 0 for a member's first incarnation, which has the member's id.
  NodeId source_incarnation = {};
  uint64_t source_starts = 0;
  NodeId destination_incarnation = {};

  // The incarnations at both ends.
  NodeId sender() const { return source_incarnation ? source_incarnation : source; }
  NodeId addressee() const {
    return destination_incarnation ? destination_incarnation : destination;
  }
};

// What a leader says to a member with each AppendEntries, InstallSnapshot and Ping
// (docs/internals/read-leases.md section 3). Times are i64, of the clock of whom they name.
//    leader-news := sent:i64 round stable granted:u8 (time:i64 length epoch)?
struct LeaderNews {
  Instant sent{};  // its own clock, not later than the message leaves
  Round round;
  LogIndex stable;
  std::optional<lease::Grant> grant;
};

// What a member says to its leader with each AppendEntriesResult and Pong.
//    member-news := echo:i64 round time:i64 verified epoch wants:u8
struct MemberNews {
  lease::MemberNews lease;
  Round round;  // latest received in this term
};

// What a voter says with the result of a real vote: for how long it has answered no leader (R4.3).
//    vote-news := quiet
struct VoteNews {
  Duration quiet{};
};

// 1  What rides on an engine message, and that message.
//    body := 0:u8 | 1:u8 leader-news | 2:u8 member-news | 3:u8 vote-news, then
//            engine-message (consensus/message_codec.h)
struct RaftMessage {
  std::variant<std::monostate, LeaderNews, MemberNews, VoteNews> news;
  consensus::Message message;
};

// 2  The leader's news alone; `answer`: please answer, though there may be nothing new.
//    body := term answer:u8 leader-news
struct Ping {
  Term term;
  bool answer = false;
  LeaderNews news;
};

// 3  The answer. body := term member-news
struct Pong {
  Term term;
  MemberNews news;
};

// 4  A record for the leader to submit. body := the record, to the end
struct RecordForward {
  SharedBytes record;
};

// 5  Asks the leader for an index that holds all that was acknowledged; `quorum`: whatever its
// lease,
//    after a round. body := nonce quorum:u8
struct FenceRequest {
  Nonce nonce;
  bool quorum = false;
};

// 6  body := nonce index
struct FenceAnswer {
  Nonce nonce;
  LogIndex index;
};

// What a node says of itself while clusters are founded and joined.
enum class Phase : uint8_t {
  kFresh = 0,      // has accepted no proposal and has no state
  kAccepted = 1,   // has accepted a proposal, and will start it when all have
  kWithdrawn = 2,  // the same, but will not be the first to start it
  kMember = 3,     // has started or joined `cluster` of the heading
};

// 7  body := question answer phase:u8 description:text count list:text* expect leader:text
struct Standing {
  Nonce question;  // not 0: please answer, naming it
  Nonce answer;    // the question answered; 0: none
  Phase phase = Phase::kFresh;
  std::string description;        // the sender's MemberDescription
  std::vector<std::string> list;  // its join list
  uint64_t expect = 0;            // how many found; 0: those of the list
  std::string leader;             // address of the leader of its cluster, if it knows one
};

// A founding: a cluster's id, its parameters, and its members in order.
struct Proposal {
  ClusterId cluster;
  std::string parameters;  // machine::Parameters, encoded
  consensus::Configuration members;
};

// 8  body := phase:u8 cluster:u64,u64 parameters:text count (id:u64 role:u8 description:text)*
//            count accepted:u64*
struct FoundingNote {
  Phase phase = Phase::kAccepted;  // the sender's
  Proposal proposal;
  std::vector<NodeId> accepted;  // that the sender knows of, itself included
};

// 9  Asks any member to be let in, again and again until it is; index: of the state in hand;
//    fetching: one is on its way here. body := description:text index fetching:u8
struct JoinRequest {
  std::string description;
  LogIndex have;
  bool fetching = false;
};

// 10 body := kind:u8 address:text reason:text at_least
struct JoinAnswer {
  enum class Kind : uint8_t {
    kAsk = 0,      // ask the leader, at `address` (empty: none is known, ask again)
    kFetch = 1,    // fetch the state from the member at `address`
    kWait = 2,     // it is under way
    kRefused = 3,  // for `reason`; ask again later
  };
  Kind kind = Kind::kWait;
  std::string address;
  std::string reason;
  LogIndex at_least;  // kFetch: the state is to be as of this or later; so far back is the log kept
};

// 11 body := transfer from at_least again:u8. Asks for the pieces of a state from number `from` on;
//    all before have arrived. `again`: those sent already may be lost.
struct StateRequest {
  Nonce transfer;
  uint64_t from = 0;
  LogIndex at_least;
  bool again = false;
};

// What a state is the state of: where the engine of who receives it goes on.
struct StateOrigin {
  LogIndex index;
  Term term;
  LogIndex applied;  // of the state itself; at or above index
  LogIndex configuration_index;
  consensus::Configuration configuration;
};

// 12 body := transfer number origin? bytes, to the end; origin only in number 0:
//    index term applied configuration_index count (id:u64 role:u8 description:text)*
struct StatePiece {
  Nonce transfer;
  uint64_t number = 0;
  StateOrigin origin;
  SharedBytes bytes;
};

// 13 Ask someone else, or later; from the receiver: it asks someone else.
//    body := transfer reason:text
struct StateRefusal {
  Nonce transfer;
  std::string reason;
};

// 14 Asks the leader how many members but the sender hold the log up to `index`. body := index
struct CopiesRequest {
  LogIndex index;
};

// 15 body := index count
struct CopiesAnswer {
  LogIndex index;
  uint64_t count = 0;
};

// Whether a member wants to be one no longer.
enum class Leaving : uint8_t {
  kNo = 0,
  kSoon = 1,  // it is to be given nothing to do any more
  kNow = 2,   // it has nothing under way: take it out
};

// 16 From a node that was a member, to whoever may know: is it still one? `known` is the index of
//    its committed configuration. body := known leaving:u8
struct MembershipQuery {
  LogIndex known;
  Leaving leaving = Leaving::kNo;
};

// 17 From a leader that a majority has just confirmed: the receiver is not in the configuration at
//    `index`, which is committed. body := index
struct Removed {
  LogIndex index;
};

// 18 Asks the leader to do what an operator wants with `target`; 0: with whoever suits. Asked again
//    until it is done, which the asker sees for itself. body := nonce kind:u8 target:u64
struct AdminRequest {
  Nonce nonce;
  AdminKind kind = AdminKind::kEvict;
  NodeId target;
};

// 19 It will not be done. body := nonce reason:text
struct AdminRefusal {
  Nonce nonce;
  std::string reason;
};

// 20 A frame of another kind that cannot go the straight way: from its source to a third member, or
//    from there to its destination; of one that is no member and for one, only what peers.cc lets
//    through. body := the frame, to the end
struct Relay {
  Pieces frame;  // decoded: one
};

// 21 From a survivor of a cluster without a majority, to every node that it knows: asks what the
//    receiver has. body := nonce
struct RecoveryQuestion {
  // A bit of the nonce: the sender reads kinds 33 to 35. Versions before 0.3.0 never set it, and
  // echo it like any other bit.
  static constexpr uint64_t kWantsReport = uint64_t{1} << 63;
  Nonce nonce;
};

// 22 `quorum`: a leader is there. `recovered`: this node is of the cluster that goes on from the
//    asker's. `recovering`: this node is about to go on alone. body := nonce quorum:u8 recovered:u8
//    recovering:u8 last_term last
struct RecoveryAnswer {
  Nonce nonce;
  bool quorum = false;
  bool recovered = false;
  bool recovering = false;
  Term last_term;
  LogIndex last;
};

// 23 The heading's cluster goes on from `ancestor`. body := ancestor:u64,u64
struct Refounded {
  ClusterId ancestor;
};

// 24 To the leader, from who gives out a state: the receiver will need the log after `index`.
//    A leader that has forgotten it, or gives the receiver up, answers with a StateRefusal of the
//    transfer.
//    body := transfer receiver:u64 index done room on_way. done and room are parts (headway.h).
struct TransferReport {
  Nonce transfer;
  NodeId receiver;
  LogIndex index;
  uint64_t done = 0;    // what has arrived
  uint64_t room = 0;    // what the sender may still keep of old versions
  uint64_t on_way = 0;  // bytes
};

// 25 From the leader: so many of its own records may a member have on their way; and the log is to
//    be kept from entry `keep` on (0: as ever), by whoever may lead next. Holds for a while.
//    body := term records keep
struct Pace {
  Term term;
  uint64_t records = 0;
  LogIndex keep;
};

// 26 From who gives out a state to who receives it: more of it will come. body := transfer
struct StateComing {
  Nonce transfer;
};

// 27 From the leader, with heartbeats: cluster time, by its count. body := term time:i64
struct ClusterTime {
  Term term;
  ElapsedMs time{};
};

// 28 To the leader, with heartbeats: the sender's keys are not in the cluster's order, as it has
//    not started since there was one. body := term
struct OwnOrder {
  Term term;
};

// 29 From who waits for a state while there is no leader: what one told to be stable, in the
//    sender's term or before. body := term index
struct StableOnceTold {
  Term term;
  LogIndex stable;
};

// 30 How many subscribe to what at the sender, of what changed after `after`; with heartbeats,
// while
//    there are any. (channels/subscriber_count.h)
//    body := after up_to last count (bucket count (kind:u8 name:text subscribers)*)*
struct Subscribers {
  channels::SubscriberCount::News news;
};

// 31 What comes after that? body := after
struct SubscribersQuestion {
  uint64_t after = 0;
};

// 32 Of all whom this survivor asked, the receiver has the most, and more than this: it is for the
//    receiver to go on alone. Only versions before 0.3.0 need it. body := last_term last
struct Deferral {
  Term last_term;
  LogIndex last;
  bool operator==(const Deferral&) const = default;
};

// The most nodes that a recovery takes into account: the members, and as many others.
inline constexpr size_t kSurvivorsMax = 2 * kMembersMax;

// 33 Answers a question that has kWantsReport, in place of kind 22. `delegation`: the nonce of the
//    kind 34 whose result the sender waits for, or 0. `addresses`: the other nodes that it knows.
//    body := body-of-22 name:text leaving:u8 delegation count address:text*
struct SurvivorReport {
  RecoveryAnswer answer;
  std::string name;
  bool leaving = false;
  Nonce delegation;
  std::vector<std::string> addresses;
};

// 34 Passes the operator's request on to the best survivor, which has sent kind 33. Repeated until
//    it is answered. body := nonce others_are_dead:u8
struct RecoveryRequest {
  Nonce nonce;
  bool others_are_dead = false;
};

// 35 The report, or the reason for a refusal. body := nonce ok:u8 text:text
struct RecoveryResult {
  // It may name all members and survivors.
  static constexpr size_t kTextBytesMax = size_t{64} << 10;
  Nonce nonce;
  bool ok = false;
  std::string text;
};

// 36 StatusReport (status_report.h).

// 37 Asks the leader to hold the records of all other nodes for at most `length`. Repeated until it
//    is granted. body := id length
struct ReservationRequest {
  Nonce id;
  Duration length{};
};

// 38 The leader holds them, and has submitted none of them after `index`. body := id index
struct ReservationGrant {
  Nonce id;
  LogIndex index;
};

// 39 Ends the reservation once the log has the sender's writes up to `last`. body := id last
struct ReservationRelease {
  Nonce id;
  Sequence last;
};

// 40 From the holder, each heartbeat: extends its reservation. The leader passes it on to all
//    members, whose writes then do not time out. From level 3 on. body := id
struct ReservationRenewal {
  Nonce id;
};

// 41 Asks the leader to change the sender's description. Repeated until the log has the change.
//    `term` and `last` are the sender's term and last log index. Without a destination it also asks
//    for kind 50. From level 3 on. body := description:text term last
struct DescriptionRequest {
  std::string description;
  Term term = {};
  LogIndex last = {};
};

// 42 Forwards the token of a member that has crashed. From level 3 on. body := token:text
struct CrashNotice {
  std::string token;
};

// 43 From the leader to all members: its round trip to `member` is too long for a lease without
//    gaps. From level 3 on. body := member:u64 microseconds:u32
struct SlowLink {
  NodeId member;
  Duration round_trip{};
};

// 44 to 47: progress_messages.h.

// 48 Keys that were read at the sender, for LRU and LFU. From level 3 on.
//    body := count (id:u32 uses:u8)*
struct KeyTouches {
  std::vector<store::KeyUsage::Touch> touches;
};

// 49 The addressed incarnation may not use its member id. From level 3 on. body := reason:u8
struct IncarnationRefused {
  enum class Reason : uint8_t {
    kSuperseded = 0,   // another one had the same or a later start counter
    kLostEntries = 1,  // another one acknowledged more entries
    kClone = 2,        // another one is running
    kOutdated = 3,     // it does not understand the cluster's level
  };
  Reason reason = Reason::kSuperseded;
};

// 50 Where the sender reaches the members. From level 3 on. body := count address:text*
struct MemberAddresses {
  std::vector<std::string> addresses;
};

// 51 Asks for kind 52 once the receiver has synced this committed entry. From level 3 on.
//    body := index term
struct SyncQuery {
  LogIndex index;
  Term term;
};

// 52 The answer. With `synced` 0, it goes to all members with each heartbeat while the sender's
// disk
//    is full. From level 3 on. body := synced full:u8
struct DiskReport {
  LogIndex synced;
  bool is_full = false;
};

// 53 to 58: shard_messages.h.

// 59 To the leader: clients of the sender wait for entries to become stable (outbox.h).
//    From level 3 on. The body is empty.
struct StableDemand {};

using PeerMessage = std::variant<
    RaftMessage, Ping, Pong, RecordForward, FenceRequest, FenceAnswer, Standing, FoundingNote,
    JoinRequest, JoinAnswer, StateRequest, StatePiece, StateRefusal, CopiesRequest, CopiesAnswer,
    MembershipQuery, Removed, AdminRequest, AdminRefusal, Relay, RecoveryQuestion, RecoveryAnswer,
    Refounded, TransferReport, Pace, StateComing, ClusterTime, OwnOrder, StableOnceTold,
    Subscribers, SubscribersQuestion, Deferral, SurvivorReport, RecoveryRequest, RecoveryResult,
    StatusReport, ReservationRequest, ReservationGrant, ReservationRelease, ReservationRenewal,
    DescriptionRequest, CrashNotice, SlowLink, ProgressQuery, ProgressAnswer, ImpairmentReport,
    RelayLoss, KeyTouches, IncarnationRefused, MemberAddresses, SyncQuery, DiskReport, ShardHint,
    SplitQuestion, SplitAnswer, ShardProbe, ShardProbeAnswer, ShardPublish, StableDemand>;

// What goes on which link: entries and records may be long, states are.
Lane lane_of(const PeerMessage& message);
size_t bytes_of(const Pieces& frame);

// The frame, payloads shared.
Pieces encode_frame(const Heading& heading, const PeerMessage& message);

struct Frame {
  Heading heading;
  PeerMessage message;
};
// Nothing if the bytes are no frame of this wire version. Payloads point into `bytes`.
std::optional<Frame> decode_frame(const SharedBytes& bytes);

}  // namespace ram::node
