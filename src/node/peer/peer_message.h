// What nodes say to each other: one struct per message, and a closed variant.
//
// To add a message, write its struct with the next kKind, append it to PeerMessage, and describe
// its body with a fields() function in peer_message.cc. A missing step or a reused number does not
// compile.
//
//   frame    := heading kind:u8 body
//   heading  := version:u8 cluster:u64,u64 source:u64 destination:u64 incarnations?
//   incarnations := source:u64 starts destination:u64
//
// source and destination are member ids. If either node has resumed from its disk, the highest bit
// of version is set, and their incarnations follow.
//
// version is kWireVersion, cluster 0,0 while the sender has none, destination 0 where the sender
// does not know who lives at the address. docs/formats/peer.md has the bodies, and worked bytes.
//
// Decoding is total. Values; pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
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
#include "node/report/resource_report.h"
#include "ram/options.h"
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
// (docs/internals/read-leases.md section 3). Times are of the clock of whom they name.
struct LeaderNews {
  Instant sent{};  // its own clock, not later than the message leaves
  Round round;
  LogIndex stable;
  std::optional<lease::Grant> grant;
  LogIndex floor = {};  // snapshots/log_floor.h; none if it is not known
};

// What a member says to its leader with each AppendEntriesResult and Pong.
struct MemberNews {
  lease::MemberNews lease;
  Round round;  // latest received in this term
};

// What a voter says with the result of a real vote: for how long it has answered no leader (R4.3).
struct VoteNews {
  Duration quiet{};
};

// A Raft message, and the lease information that travels with it.
struct RaftMessage {
  static constexpr uint8_t kKind = 1;
  std::variant<std::monostate, LeaderNews, MemberNews, VoteNews> news;
  consensus::Message message;
};

// The leader's news alone; `answer`: please answer, though there may be nothing new.
struct Ping {
  static constexpr uint8_t kKind = 2;
  Term term;
  bool answer = false;
  LeaderNews news;
};

// The answer to a Ping.
struct Pong {
  static constexpr uint8_t kKind = 3;
  Term term;
  MemberNews news;
};

// A record for the leader to submit.
struct RecordForward {
  static constexpr uint8_t kKind = 4;
  SharedBytes record;
};

// Asks the leader for an index that holds all that was acknowledged; `quorum`: whatever its lease,
// after a round.
struct FenceRequest {
  static constexpr uint8_t kKind = 5;
  Nonce nonce;
  bool quorum = false;
};

// The answer to a FenceRequest.
struct FenceAnswer {
  static constexpr uint8_t kKind = 6;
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

// Discovery: the state of the sender, and its join list.
struct Standing {
  static constexpr uint8_t kKind = 7;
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

// A step of the bootstrap: a proposal, and the nodes that have accepted it.
struct FoundingNote {
  static constexpr uint8_t kKind = 8;
  Phase phase = Phase::kAccepted;  // the sender's
  Proposal proposal;
  std::vector<NodeId> accepted;  // that the sender knows of, itself included
};

// Asks any member for admission, and is repeated until that is granted. `have`: the index of the
// sender's snapshot. `fetching`: a snapshot is on its way to the sender.
struct JoinRequest {
  static constexpr uint8_t kKind = 9;
  std::string description;
  LogIndex have;
  bool fetching = false;
};

// The answer to a JoinRequest.
struct JoinAnswer {
  static constexpr uint8_t kKind = 10;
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

// Asks for the pieces of a state from number `from` on; all before have arrived. `again`: those
// sent already may be lost.
struct StateRequest {
  static constexpr uint8_t kKind = 11;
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

// A piece of a snapshot. Only number 0 carries `origin`.
struct StatePiece {
  static constexpr uint8_t kKind = 12;
  Nonce transfer;
  uint64_t number = 0;
  StateOrigin origin;
  SharedBytes bytes;
};

// Ask someone else, or later; from the receiver: it asks someone else.
struct StateRefusal {
  static constexpr uint8_t kKind = 13;
  Nonce transfer;
  std::string reason;
};

// Asks the leader how many members but the sender hold the log up to `index`.
struct CopiesRequest {
  static constexpr uint8_t kKind = 14;
  LogIndex index;
};

// The answer to a CopiesRequest.
struct CopiesAnswer {
  static constexpr uint8_t kKind = 15;
  LogIndex index;
  uint64_t count = 0;
};

// Whether a member wants to be one no longer.
enum class Leaving : uint8_t {
  kNo = 0,
  kSoon = 1,  // it is to be given nothing to do any more
  kNow = 2,   // it has nothing under way: take it out
};

// From a node that was a member, to whoever may know: is it still one? `known` is the index of its
// committed configuration.
struct MembershipQuery {
  static constexpr uint8_t kKind = 16;
  LogIndex known;
  Leaving leaving = Leaving::kNo;
};

// From a leader that a majority has just confirmed: the receiver is not in the configuration at
// `index`, which is committed.
struct Removed {
  static constexpr uint8_t kKind = 17;
  LogIndex index;
};

// Asks the leader to do what an operator wants with `target`; 0: with whoever suits. Asked again
// until it is done, which the asker sees for itself.
struct AdminRequest {
  static constexpr uint8_t kKind = 18;
  Nonce nonce;
  AdminKind kind = AdminKind::kEvict;
  NodeId target;
};

// It will not be done.
struct AdminRefusal {
  static constexpr uint8_t kKind = 19;
  Nonce nonce;
  std::string reason;
};

// A frame of another kind that cannot go the straight way: from its source to a third member, or
// from there to its destination; of one that is no member and for one, only what peers.cc lets
// through.
struct Relay {
  static constexpr uint8_t kKind = 20;
  Pieces frame;  // decoded: one
};

// From a survivor of a cluster without a majority, to every node that it knows: asks what the
// receiver has.
struct RecoveryQuestion {
  static constexpr uint8_t kKind = 21;
  // Set in every nonce. Without it, ram 0.9.0 answers with kind 22.
  static constexpr uint64_t kWantsReport = uint64_t{1} << 63;
  Nonce nonce;
};

// A part of kind 33. `quorum`: a leader is there. `recovered`: this node is of the cluster that
// goes on from the asker's. `recovering`: this node is about to go on alone.
struct RecoveryAnswer {
  Nonce nonce;
  bool quorum = false;
  bool recovered = false;
  bool recovering = false;
  Term last_term;
  LogIndex last;
};

// The heading's cluster goes on from `ancestor`.
struct Refounded {
  static constexpr uint8_t kKind = 23;
  ClusterId ancestor;
};

// To the leader, from who gives out a state: the receiver will need the log after `index`. A leader
// that has forgotten it, or gives the receiver up, answers with a StateRefusal of the transfer.
// done and room are parts (headway.h).
struct TransferReport {
  static constexpr uint8_t kKind = 24;
  Nonce transfer;
  NodeId receiver;
  LogIndex index;
  uint64_t done = 0;    // what has arrived
  uint64_t room = 0;    // what the sender may still keep of old versions
  uint64_t on_way = 0;  // bytes
};

// From the leader: so many of its own records may a member have on their way; and the log is to be
// kept from entry `keep` on (0: as ever), by whoever may lead next. Holds for a while.
struct Pace {
  static constexpr uint8_t kKind = 25;
  Term term;
  uint64_t records = 0;
  LogIndex keep;
};

// From who gives out a state to who receives it: more of it will come.
struct StateComing {
  static constexpr uint8_t kKind = 26;
  Nonce transfer;
};

// From the leader of `term`, with heartbeats, also after it has lost its quorum: its cluster time.
struct ClusterTime {
  static constexpr uint8_t kKind = 27;
  Term term;
  ElapsedMs time{};
};

// From who waits for a state while there is no leader: what one told to be stable, in the sender's
// term or before.
struct StableOnceTold {
  static constexpr uint8_t kKind = 29;
  Term term;
  LogIndex stable;
};

// The most nodes that a recovery takes into account: the members, and as many others.
inline constexpr size_t kSurvivorsMax = 2 * kMembersMax;

// Answers kind 21. `delegation`: the nonce of the
// kind 34 whose result the sender waits for, or 0. `addresses`: the other nodes that it knows.
struct SurvivorReport {
  static constexpr uint8_t kKind = 33;
  RecoveryAnswer answer;
  std::string name;
  bool leaving = false;
  Nonce delegation;
  std::vector<std::string> addresses;
};

// Passes the operator's request on to the best survivor, which has sent kind 33. Repeated until it
// is answered.
struct RecoveryRequest {
  static constexpr uint8_t kKind = 34;
  Nonce nonce;
  bool others_are_dead = false;
};

// The report, or the reason for a refusal.
struct RecoveryResult {
  static constexpr uint8_t kKind = 35;
  // It may name all members and survivors.
  static constexpr size_t kTextBytesMax = size_t{64} << 10;
  Nonce nonce;
  bool ok = false;
  std::string text;
};

// Kind 36: status_report.h.

// Asks the leader to hold the records of all other nodes for at most `length`. Repeated until it is
// granted.
struct ReservationRequest {
  static constexpr uint8_t kKind = 37;
  Nonce id;
  Duration length{};
};

// The leader holds them, and has submitted none of them after `index`.
struct ReservationGrant {
  static constexpr uint8_t kKind = 38;
  Nonce id;
  LogIndex index;
};

// Ends the reservation once the log has the sender's writes up to `last`.
struct ReservationRelease {
  static constexpr uint8_t kKind = 39;
  Nonce id;
  Sequence last;
};

// From the holder, each heartbeat: extends its reservation. The leader passes it on to all members,
// whose writes then do not time out.
struct ReservationRenewal {
  static constexpr uint8_t kKind = 40;
  Nonce id;
};

// Asks the leader to change the sender's description. Repeated until the log has the change. `term`
// and `last` are the sender's term and last log index. Without a destination it also asks for kind
// 50.
struct DescriptionRequest {
  static constexpr uint8_t kKind = 41;
  std::string description;
  Term term = {};
  LogIndex last = {};
};

// Forwards the token of a member that has crashed.
struct CrashNotice {
  static constexpr uint8_t kKind = 42;
  std::string token;
};

// From the leader to all members: its round trip to `member` is too long for a lease without gaps.
struct SlowLink {
  static constexpr uint8_t kKind = 43;
  NodeId member;
  Duration round_trip{};
};

// Kinds 44 to 47: progress_messages.h.

// Keys that were read at the sender, for LRU and LFU.
struct KeyTouches {
  static constexpr uint8_t kKind = 48;
  std::vector<store::KeyUsage::Touch> touches;
};

// The addressed incarnation may not use its member id.
struct IncarnationRefused {
  static constexpr uint8_t kKind = 49;
  enum class Reason : uint8_t {
    kSuperseded = 0,   // another one had the same or a later start counter
    kLostEntries = 1,  // another one acknowledged more entries
    kClone = 2,        // another one is running
    kOutdated = 3,     // it does not understand the cluster's level
  };
  Reason reason = Reason::kSuperseded;
};

// Where the sender reaches the members.
struct MemberAddresses {
  static constexpr uint8_t kKind = 50;
  std::vector<std::string> addresses;
};

// Asks for kind 52 once the receiver has synced this committed entry.
struct SyncQuery {
  static constexpr uint8_t kKind = 51;
  LogIndex index;
  Term term;
};

// The answer. With `synced` 0, it goes to all members with each heartbeat while the sender's disk
// is full, delayed or slow.
struct DiskReport {
  static constexpr uint8_t kKind = 52;
  // The last three: a write has waited for Timeouts::disk_delay or disk_slow; the disk is full,
  // and its log has room only for a few large deletes.
  enum class State : uint8_t { kOk, kFull, kDelayed, kSlow, kNearlyBlocked };
  LogIndex synced;
  State state = State::kOk;
};

// Kinds 53 to 58, and 61: shard_messages.h.

// To the leader: clients of the sender wait for entries to become stable (outbox.h).
struct StableDemand {
  static constexpr uint8_t kKind = 59;
};

// Kind 60: report/resource_report.h.

// Brings the receiver's copy of the sender's subscriber counts forward, and asks for kind 63. A
// repeated question has no update.
struct SubscriberUpdate {
  static constexpr uint8_t kKind = 62;
  Nonce question;
  std::optional<channels::CountUpdate> update;
};

// How much of those counts the sender has now.
struct SubscriberAck {
  static constexpr uint8_t kKind = 63;
  Nonce question;
  channels::CountPosition position;
};

// To the leader, with heartbeats: the sender has dropped its data, and serves nothing until it has
// the snapshot.
struct DataDropped {
  static constexpr uint8_t kKind = 64;
  Term term;
};

// From the leader: the receiver may begin to leave, as it has asked with kind 18. With `as_member`,
// the receiver stops, and no change waits for its vote.
struct MayGo {
  static constexpr uint8_t kKind = 65;
  bool as_member = false;
};

// To the leader: the sender's options that must be the same on all members.
struct OwnOptions {
  static constexpr uint8_t kKind = 66;
  WhenFull when_full = WhenFull::kRefuse;
  bool count_downtime = false;
  uint64_t keep_voters = 3;
  bool operator==(const OwnOptions&) const = default;
};

// From the leader: in which of them the members differ; empty: in none. It also asks for kind 66.
struct OptionsNote {
  static constexpr uint8_t kKind = 67;
  std::string text;
};

// To the leader: the sender has no clients, so its stable index may wait for the next entry or
// heartbeat (outbox.h). Kind 59 revokes that.
struct IdleNote {
  static constexpr uint8_t kKind = 68;
  LogIndex wanted;  // a probe waits for this entry; 0: none does
};

// A kind that no node sends at level 5. It keeps its number, and is dropped like an unknown kind.
template <uint8_t kNumber>
struct Retired {
  static constexpr uint8_t kKind = kNumber;
};

// In the order of their kinds.
using PeerMessage =
    std::variant<RaftMessage, Ping, Pong, RecordForward, FenceRequest, FenceAnswer, Standing,
                 FoundingNote, JoinRequest, JoinAnswer, StateRequest, StatePiece, StateRefusal,
                 CopiesRequest, CopiesAnswer, MembershipQuery, Removed, AdminRequest, AdminRefusal,
                 Relay, RecoveryQuestion, Retired<22>, Refounded, TransferReport, Pace, StateComing,
                 ClusterTime, Retired<28>, StableOnceTold, Retired<30>, Retired<31>, Retired<32>,
                 SurvivorReport, RecoveryRequest, RecoveryResult, StatusReport, ReservationRequest,
                 ReservationGrant, ReservationRelease, ReservationRenewal, DescriptionRequest,
                 CrashNotice, SlowLink, ProgressQuery, ProgressAnswer, ImpairmentReport, RelayLoss,
                 KeyTouches, IncarnationRefused, MemberAddresses, SyncQuery, DiskReport, ShardHint,
                 SplitQuestion, SplitAnswer, ShardProbe, ShardProbeAnswer, ShardPublish,
                 StableDemand, ResourceReport, ShardCallMessage, SubscriberUpdate, SubscriberAck,
                 DataDropped, MayGo, OwnOptions, OptionsNote, IdleNote>;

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

// The body alone, as a data directory stores it.
std::string encode_founding_note(const FoundingNote& note);
std::optional<FoundingNote> decode_founding_note(std::string_view bytes);

}  // namespace ram::node
