#include "consensus/safeguards.h"

#include <algorithm>
#include <utility>

#include "consensus/configuration_codec.h"
#include "consensus/message_codec.h"

namespace ram::consensus {
namespace {

using State = Engine::State;

// libraft's versions of its messages, and what it says it can do.
constexpr uint8_t kCallVersion = 0;  // AppendEntries, InstallSnapshot, TimeoutNow
constexpr uint8_t kVoteVersion = 2;
constexpr uint8_t kResultVersion = 2;
constexpr uint16_t kFeatures = 1;

constexpr uint64_t kEnd = uint64_t{1} << 63;  // of terms and indexes

// Two histories then share a term about once in a million elections, and terms stay below 2^53,
// which JSON and Prometheus represent exactly, for billions of restarts.
constexpr uint64_t kSkippedTermsEnd = uint64_t{1} << 20;

bool sane(Term term) {
  return term && term.value < kEnd;
}
bool sane(LogIndex index) {
  return index.value < kEnd;
}

// A position in a log: nothing before it, or an entry of `term`, which is not above `limit`.
bool sane(LogIndex index, Term term, Term limit) {
  return sane(index) && static_cast<bool>(index) == static_cast<bool>(term) && term <= limit;
}

bool sane(const LogEntry& entry) {
  switch (entry.kind) {
    case EntryKind::kRecord:
      return true;
    case EntryKind::kBarrier:
      return entry.payload.empty();
    case EntryKind::kChange:
      return decode_configuration(entry.payload.view()).has_value();
  }
  return false;
}

// ---- F15: does it make sense by itself? ----

bool sane(const AppendEntries& m) {
  if (m.version != kCallVersion || !sane(m.term) || !sane(m.commit)) return false;
  if (!sane(m.previous, m.previous_term, m.term)) return false;
  if (!sane(m.previous + m.entries.size())) return false;
  Term before = std::max(m.previous_term, Term(1));
  for (const LogEntry& entry : m.entries) {
    if (entry.term < before || entry.term > m.term || !sane(entry)) return false;
    before = entry.term;
  }
  return true;
}

bool sane(const AppendEntriesResult& m) {
  return m.version == kResultVersion && sane(m.term) && sane(m.rejected) && sane(m.last) &&
         (!m.rejected || m.last < m.rejected);
}

bool sane(const RequestVote& m) {
  return m.version == kVoteVersion && sane(m.term) && sane(m.last, m.last_term, m.term);
}

bool sane(const RequestVoteResult& m) {
  return sane(m.term);
}

bool sane(const InstallSnapshot& m) {
  return m.version == kCallVersion && sane(m.term) && is_valid(m.token) && m.token.term <= m.term;
}

bool sane(const TimeoutNow& m) {
  return m.version == kCallVersion && sane(m.term) && sane(m.last, m.last_term, m.term);
}

// ---- F21: can the sender's log contain what is committed here? ----

bool contradicts(const Situation& here, EntryId shown) {
  const EntryId& last = here.committed;
  if (exclude_each_other(shown, last)) return true;
  if (shown.index >= last.index) return false;
  if (exclude_each_other(shown, {here.base, here.base_term})) return true;
  // Between the base and a committed entry that has not arrived yet, our log may be wrong.
  const bool is_own_committed =
      shown.index <= here.base ||
      (here.log.has(last.index) && here.log.at(last.index).term == last.term);
  return is_own_committed && here.log.has(shown.index) &&
         here.log.at(shown.index).term != shown.term;
}

bool contradicts(const Situation& here, const AppendEntries& m) {
  if (contradicts(here, {m.previous, m.previous_term})) return true;
  LogIndex index = m.previous;
  for (const LogEntry& entry : m.entries) {
    if (++index > here.committed.index) break;
    if (contradicts(here, {index, entry.term})) return true;
  }
  return false;
}

// A snapshot can bring an entry of a term that this node has not entered. The leader of an earlier
// term is then merely deposed.
bool is_deposed(const Situation& here, Term of_leader) {
  return of_leader < here.committed.term;
}

bool differ_in_one_server(const Configuration& a, const Configuration& b) {
  const std::vector<Server>& x = a.servers;
  const std::vector<Server>& y = b.servers;
  const auto [i, j] = std::mismatch(x.begin(), x.end(), y.begin(), y.end());
  if (i == x.end() && j == y.end()) return false;  // in none
  if (x.size() == y.size()) return i->id == j->id && std::equal(i + 1, x.end(), j + 1, y.end());
  if (x.size() + 1 == y.size()) return std::equal(i, x.end(), j + 1, y.end());
  if (x.size() == y.size() + 1) return std::equal(i + 1, x.end(), j, y.end());
  return false;
}

}  // namespace

bool exclude_each_other(EntryId a, EntryId b) {
  return (a.index <= b.index && a.term > b.term) || (a.index >= b.index && a.term < b.term);
}

AppendEntriesResult acknowledgement(Term term, LogIndex last) {
  return {
      .term = term, .rejected = {}, .last = last, .features = kFeatures, .version = kResultVersion};
}

// True if safeguard `number` has to act, which is counted.
bool Safeguards::stands(unsigned number, bool would_act) {
  if (would_act) ++counters_.guarded[number];
  return would_act;
}

Verdict Safeguards::inbound(const Situation& here, NodeId from, Message& message) {
  const bool strange =
      !from || from == here.id || !std::visit([](const auto& m) { return sane(m); }, message);
  if (stands(15, strange)) return drop();
  return std::visit([&](auto& m) { return judge(here, from, m); }, message);
}

std::optional<Verdict> Safeguards::judge_leader(const Situation& here, Term term,
                                                LogIndex previous) {
  // The engine's own answer names an index that nobody has set.
  if (stands(1, term < here.term)) {
    const LogIndex rejected = std::max(previous, LogIndex(1));
    return Verdict{.passage = Verdict::Passage::kAnswer,
                   .answer = {.term = here.term,
                              .rejected = rejected,
                              .last = rejected.previous(),
                              .features = kFeatures,
                              .version = kResultVersion}};
  }
  // The engine would write a follower's state over the leader's.
  if (stands(4, term == here.term && here.state == State::kLeader)) return drop();
  return std::nullopt;
}

Verdict Safeguards::judge(const Situation& here, NodeId, AppendEntries& m) {
  if (std::optional<Verdict> verdict = judge_leader(here, m.term, m.previous)) return *verdict;
  if (stands(21, contradicts(here, m))) {
    return is_deposed(here, m.term) ? drop() : refuse_leader();
  }
  if (m.previous >= here.base) return {};
  // The sender's log may part from ours between the end of this message and the base.
  const bool has_shown_base = m.previous + m.entries.size() >= here.base ||
                              (m.term == here.term && here.verified >= here.base);
  if (stands(22, !has_shown_base)) return {.passage = Verdict::Passage::kBelowBase, .answer = {}};
  // Below the base nothing can differ, and the engine may have forgotten it.
  if (stands(2, true)) skip_committed(here, m);
  return {};
}

void Safeguards::skip_committed(const Situation& here, AppendEntries& m) {
  const uint64_t skipped = std::min<uint64_t>(here.base - m.previous, m.entries.size());
  m.entries.erase(m.entries.begin(), m.entries.begin() + static_cast<std::ptrdiff_t>(skipped));
  m.previous = here.base;
  m.previous_term = here.base_term;
}

Verdict Safeguards::judge(const Situation& here, NodeId from, AppendEntriesResult& m) {
  // The engine passes over it; a result is nobody's but a leader's.
  if (here.state != State::kLeader) return drop();
  const bool impossible =
      here.latest.find(from) == nullptr ||
      (m.term == here.term && (m.last > here.log.last() || m.rejected > here.log.last()));
  if (stands(15, impossible)) return drop();
  // A late one would set the next index below what is matched: no entries any more.
  const bool refuted = m.term == here.term && m.rejected && m.rejected <= here.sender_match;
  if (stands(5, refuted)) return drop();
  // So would a member whose directory was rolled back, and the engine asserts on that.
  if (stands(5, m.term == here.term && m.rejected && m.last < here.sender_match)) {
    m.last = here.sender_match;
  }
  return {};
}

Verdict Safeguards::judge(const Situation& here, NodeId, RequestVote& m) {
  Verdict verdict;
  if (here.state != State::kFollower) return verdict;
  // The engine remembers its leader until its own timer fires, and a standby for ever.
  if (stands(8, here.leader_silent && !m.disrupt_leader)) m.disrupt_leader = true;
  // Our promotion may be in an entry that has not come yet; the candidate does the counting.
  verdict.as_voter = stands(7, !here.votes);
  return verdict;
}

Verdict Safeguards::judge(const Situation& here, NodeId from, RequestVoteResult& m) {
  const Term asked = m.pre_vote ? here.term.next() : here.term;
  const bool late = here.state != State::kCandidate || m.pre_vote != here.pre_voting ||
                    (m.granted && m.term != asked) || m.version != kVoteVersion;
  if (stands(6, late)) return drop();
  if (stands(15, here.latest.find(from) == nullptr)) return drop();
  return {};
}

Verdict Safeguards::judge(const Situation& here, NodeId, InstallSnapshot& m) {
  if (std::optional<Verdict> verdict = judge_leader(here, m.term, LogIndex())) return *verdict;
  if (stands(21, contradicts(here, {m.token.index, m.token.term}))) {
    return is_deposed(here, m.term) ? drop() : refuse_leader();
  }
  // The engine passes over it, but not before it has lost hold of what it brings.
  if (stands(13, here.installing)) return drop();
  return {};
}

Verdict Safeguards::judge(const Situation& here, NodeId from, TimeoutNow& m) {
  if (stands(15, from != here.leader || m.term != here.term)) return drop();
  return {};
}

// ---- F3 ----

Safeguards::Cutter::Cutter(Safeguards& safeguards, AppendEntries& message, LogIndex commit)
    : message_(message) {
  const bool changes = std::any_of(message.entries.begin(), message.entries.end(),
                                   [](const LogEntry& e) { return e.kind == EntryKind::kChange; });
  bare_first_ = safeguards.stands(3, changes) && message.previous > commit;
}

std::optional<AppendPiece> Safeguards::Cutter::next() {
  if (finished_) return std::nullopt;
  std::span<LogEntry> rest = std::span(message_.entries).subspan(done_);
  size_t count = bare_first_ ? 0 : std::min<size_t>(rest.size(), 1);
  while (count > 0 && count < rest.size() && rest[count].kind != EntryKind::kChange) {
    ++count;
  }
  const AppendPiece piece{
      .term = message_.term,
      .previous = message_.previous + done_,
      .previous_term = done_ == 0 ? message_.previous_term : message_.entries[done_ - 1].term,
      .commit = message_.commit,
      .version = message_.version,
      .entries = rest.first(count)};
  finished_ = !bare_first_ && count == rest.size();
  bare_first_ = false;
  done_ += count;
  return piece;
}

bool Safeguards::implies_committed(LogIndex pending, const AppendPiece& piece,
                                   Term own_previous_term) {
  return pending && pending <= piece.previous && !piece.entries.empty() &&
         piece.entries.front().kind == EntryKind::kChange &&
         own_previous_term == piece.previous_term;
}

// ---- decisions ----

void Safeguards::outbound(Message& message, Term own) {
  auto* vote = std::get_if<RequestVoteResult>(&message);
  if (vote == nullptr) return;
  // The engine echoes the candidate's term: one with the longer log and the lower term never
  // learns.
  if (stands(6, vote->pre_vote && !vote->granted && vote->term < own)) vote->term = own;
}

LogIndex Safeguards::commit(LogIndex ours, LogIndex engines, bool installing) {
  const LogIndex kept = installing ? ours : std::max(ours, engines);
  stands(9, kept != engines);
  return kept;
}

bool Safeguards::wants_barrier(bool appended) {
  return stands(10, !appended);
}

bool Safeguards::allows_change(const Configuration& latest, const Configuration& next,
                               NodeId leader, bool barrier_committed) {
  if (stands(10, !barrier_committed)) return false;
  const Server* self = next.find(leader);
  const bool allowed =
      differ_in_one_server(latest, next) && self != nullptr && self->role == Role::kVoter;
  return !stands(11, !allowed);
}

bool Safeguards::wants_kick(LogIndex match, LogIndex index) {
  return stands(12, match && match.next() == index);
}

bool Safeguards::wants_new_term(const Configuration& latest, NodeId self) {
  const Server* server = latest.find(self);
  return stands(16, latest.voters() == 1 && server != nullptr && server->role == Role::kVoter);
}

bool Safeguards::cuts_sync(LogIndex queued, LogIndex kept) {
  return stands(17, queued > kept);
}

LogIndex Safeguards::compactable(LogIndex wanted, LogIndex synced) {
  return stands(18, wanted > synced) ? synced : wanted;
}

uint64_t Safeguards::terms_to_skip(uint64_t random) {
  const uint64_t skipped = random % kSkippedTermsEnd;
  return stands(23, skipped != 0) ? skipped : 0;
}

}  // namespace ram::consensus
