#include "sim/describe_frame.h"

#include <sstream>
#include <variant>

#include "machine/record.h"
#include "node/peer/peer_message.h"
#include "value/operation.h"

namespace ram::sim {

namespace {

using namespace ram::consensus;  // tidy: using: the messages, all of them
using namespace ram::node;       // tidy: using: the messages, all of them

class Describe {
 public:
  explicit Describe(std::ostream& out) : out_(out) {}

  void operator()(const RaftMessage& m) {
    std::visit(*this, m.message);
    std::visit(*this, m.news);
  }
  void operator()(const Ping& m) {
    out_ << "ping term " << m.term.value << (m.answer ? " please answer" : "");
    (*this)(m.news);
  }
  void operator()(const Pong& m) {
    out_ << "pong term " << m.term.value;
    (*this)(m.news);
  }
  void operator()(std::monostate) {}
  void operator()(const LeaderNews& m) {
    out_ << " (sent " << time(m.sent) << " round " << m.round.value << " stable " << m.stable.value;
    if (m.floor) out_ << " floor " << m.floor.value;
    if (m.grant) {
      out_ << " grant from " << time(m.grant->member_time) << " for " << m.grant->length.count()
           << " epoch " << m.grant->epoch.value;
    }
    out_ << ")";
  }
  void operator()(const MemberNews& m) {
    out_ << " (echo " << time(m.lease.echo) << " round " << m.round.value << " time "
         << time(m.lease.time) << " verified " << m.lease.verified.value << " epoch "
         << m.lease.epoch.value << (m.lease.wants_lease ? " wants a lease" : "") << ")";
  }
  void operator()(const VoteNews& m) { out_ << " (quiet " << m.quiet.count() << ")"; }
  void operator()(const DataDropped& m) { out_ << "data dropped, term " << m.term.value; }
  void operator()(const RecordForward& m) {
    out_ << "record ";
    record(m.record.view());
  }
  void operator()(const FenceRequest& m) {
    out_ << "fence? " << m.nonce.value << (m.quorum ? " quorum" : "");
  }
  void operator()(const FenceAnswer& m) {
    out_ << "fence! " << m.nonce.value << " index " << m.index.value;
  }
  void operator()(const Standing& m) {
    out_ << "standing phase " << static_cast<int>(m.phase) << " question " << m.question.value
         << " answer " << m.answer.value << " expect " << m.expect << " leader " << m.leader;
  }
  void operator()(const FoundingNote& m) {
    out_ << "founding phase " << static_cast<int>(m.phase) << " of " << m.proposal.cluster.low
         << ", accepted by";
    for (NodeId id : m.accepted) out_ << " " << id.value;
  }
  void operator()(const JoinRequest& m) {
    out_ << "join? have " << m.have.value << (m.fetching ? " fetching" : "");
  }
  void operator()(const JoinAnswer& m) {
    out_ << "join! " << static_cast<int>(m.kind) << " " << m.address << " " << m.reason;
  }
  void operator()(const StateRequest& m) {
    out_ << "state? " << m.transfer.value << " from " << m.from << " at least " << m.at_least.value
         << (m.again ? " again" : "");
  }
  void operator()(const StatePiece& m) {
    out_ << "state! " << m.transfer.value << " piece " << m.number;
  }
  void operator()(const StateRefusal& m) {
    out_ << "state refused " << m.transfer.value << " " << m.reason;
  }
  void operator()(const TransferReport& m) {
    out_ << "transfer to " << m.receiver.value << " of " << m.index.value << " done " << m.done
         << " room " << m.room << " on its way " << m.on_way;
  }
  void operator()(const Pace& m) {
    out_ << "pace " << m.records << " keep " << m.keep.value << " term " << m.term.value;
  }
  void operator()(const ClusterTime& m) {
    out_ << "cluster time " << static_cast<int64_t>(m.time) << ", term " << m.term.value;
  }
  void operator()(const StableOnceTold& m) {
    out_ << "stable, once told " << m.stable.value << ", term " << m.term.value;
  }
  void operator()(const StateComing& m) { out_ << "state coming " << m.transfer.value; }

  void operator()(const AppendEntries& m) {
    out_ << "append term " << m.term.value << " after " << m.previous.value << "^"
         << m.previous_term.value << " commit " << m.commit.value << " entries "
         << m.entries.size();
    for (const LogEntry& entry : m.entries) {
      out_ << " ";
      if (entry.kind == EntryKind::kRecord) {
        record(entry.payload.view());
      } else {
        out_ << (entry.kind == EntryKind::kBarrier ? "barrier" : "change");
      }
    }
  }
  void operator()(const AppendEntriesResult& m) {
    out_ << "appended term " << m.term.value << " last " << m.last.value;
    if (m.rejected) out_ << " rejected " << m.rejected.value;
  }
  void operator()(const RequestVote& m) {
    out_ << (m.pre_vote ? "pre-vote? term " : "vote? term ") << m.term.value << " last "
         << m.last.value << "^" << m.last_term.value << (m.disrupt_leader ? " disrupt" : "");
  }
  void operator()(const RequestVoteResult& m) {
    out_ << (m.pre_vote ? "pre-vote! term " : "vote! term ") << m.term.value
         << (m.granted ? " granted" : " refused");
  }
  void operator()(const InstallSnapshot& m) {
    out_ << "install term " << m.term.value << " token " << m.token.index.value << "^"
         << m.token.term.value;
  }
  void operator()(const TimeoutNow& m) { out_ << "timeout-now term " << m.term.value; }

  void operator()(const MembershipQuery& m) {
    out_ << "member? known " << m.known.value << (m.leaving == Leaving::kNo ? "" : ", to leave");
  }
  void operator()(const Removed& m) { out_ << "removed! index " << m.index.value; }
  void operator()(const MayGo& m) { out_ << (m.as_member ? "may stop" : "may leave"); }
  void operator()(const AdminRequest& m) {
    constexpr const char* kKinds[] = {"evict? ", "transfer? ", "raise? ", "leave? "};
    out_ << kKinds[static_cast<size_t>(m.kind)] << m.target.value;
  }
  void operator()(const AdminRefusal& m) { out_ << "operation refused " << m.reason; }
  void operator()(const Relay& m) {
    out_ << "relay of ";
    if (const auto frame = decode_frame(m.frame.front())) {
      out_ << frame->heading.source.value % 10'000 << " to "
           << frame->heading.destination.value % 10'000 << ": ";
      std::visit(*this, frame->message);
    }
  }

  void operator()(const ReservationRequest& m) { out_ << "reservation request " << m.id.value; }
  void operator()(const ReservationGrant& m) {
    out_ << "reservation grant " << m.id.value << " index " << m.index.value;
  }
  void operator()(const ProgressQuery&) { out_ << "progress?"; }
  void operator()(const ProgressAnswer& m) { out_ << "progress! bytes " << m.bytes; }
  void operator()(const ReservationRenewal& m) { out_ << "reservation renewal " << m.id.value; }
  void operator()(const SlowLink& m) { out_ << "slow link to " << m.member.value; }
  void operator()(const ReservationRelease& m) {
    out_ << "reservation release " << m.id.value << " last " << m.last.value;
  }
  void operator()(const node::DescriptionRequest&) { out_ << "description request"; }
  void operator()(const node::IdleNote& m) { out_ << "idle, wants " << m.wanted.value; }
  void operator()(const node::CrashNotice&) { out_ << "crash notice"; }
  void operator()(const node::IncarnationRefused& m) {
    out_ << "incarnation refused " << static_cast<int>(m.reason);
  }

  // Of a kind that came later.
  void operator()(const ShardHint& m) { out_ << "hint of " << m.sender.name; }
  void operator()(const SplitQuestion& m) { out_ << (m.is_ready ? "child ready" : "child waits"); }
  void operator()(const SplitAnswer& m) { out_ << (m.is_granted ? "granted" : "cancelled"); }
  template <class Other>
  void operator()(const Other&) {
    out_ << "message";
  }

 private:
  static int64_t time(Instant instant) { return instant.time_since_epoch().count(); }
  void record(std::string_view bytes) {
    const machine::RecordReader reader(bytes);
    const machine::RecordHeader& header = reader.header();
    if (header.kind == machine::RecordKind::kCloseSession) {
      out_ << "[close " << header.origin.value << "]";
    } else if (header.kind == machine::RecordKind::kSilence) {
      out_ << "[silent " << header.origin.value << "]";
    } else {
      out_ << "[" << header.origin.value % 10'000 << ":" << header.first.value << "+"
           << header.count << "]";
    }
  }

  std::ostream& out_;
};

}  // namespace

std::string describe_frame(const SharedBytes& bytes) {
  const auto frame = decode_frame(bytes);
  if (!frame) return "no frame";
  std::ostringstream text;
  std::visit(Describe(text), frame->message);
  text << ", " << bytes.size() << " bytes";
  return text.str();
}

size_t frame_kind(const SharedBytes& bytes) {
  // Later kinds count as records, so that kept seeds replay the same frames.
  constexpr size_t kPeerKinds = 36;
  static_assert(kPeerKinds + std::variant_size_v<consensus::Message> <= kFrameKinds);
  const auto frame = decode_frame(bytes);
  if (!frame) return 0;
  if (const auto* raft = std::get_if<RaftMessage>(&frame->message)) {
    return kPeerKinds + raft->message.index();
  }
  const size_t kind = std::visit([](const auto& message) { return message.kKind; }, frame->message);
  return (kind <= kPeerKinds ? kind : RecordForward::kKind) - 1;
}

}  // namespace ram::sim
