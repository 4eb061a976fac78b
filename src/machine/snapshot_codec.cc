#include "machine/snapshot_codec.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "machine/snapshot_trees.h"
#include "machine/state_items.h"
#include "value/answer.h"
#include "value/kind.h"

namespace ram::machine {
namespace {

using Item = StateItem;

// What an item takes beyond its strings, at most.
constexpr size_t kItemHeadBytesMax = 96;
constexpr size_t kPieceHeadBytes = 9;
static_assert(kPieceHeadBytes + kItemHeadBytesMax + kTransactionBytesMax < kFrameBytesMax);
static_assert(kKeyBytesMax + kValueBytesMax < kTransactionBytesMax);
static_assert(kPieceHeadBytes + 2 * kItemHeadBytesMax + 2 * kValueBytesMax < kFrameBytesMax);

// What a reply takes beyond its answers, and an entry beyond its key and its value, about, as
// FrozenState::read() counts.
constexpr uint64_t kReplyBytes = 8;
constexpr uint64_t kEntryBytes = 32;
constexpr size_t kRepliesAtOnce = 16;
// A piece takes no more than so many steps, however little there is in it: there may be many tables
// with a single key, which have eight buckets each, and a step sees four.
constexpr size_t kStepsPerPiece = 4'096;
// What elements count, by the work of the receiver: it also indexes the members of a sorted set.
constexpr size_t kElementsPerStep = 4;
constexpr size_t kStepsPerMember = 4;
// So that pieces come out about as full as they were asked to be.
constexpr size_t kRunsPerPiece = 8;

uint64_t bytes_of(const Machine& machine) {
  uint64_t bytes = machine.tables().bytes() + machine.tables().entries() * kEntryBytes;
  for (const auto& [_, session] : machine.sessions().all()) {
    bytes += session.answer_bytes() + session.replies() * kReplyBytes;
  }
  return bytes;
}

void put_item(Writer& writer, Item item) {
  writer.u8(static_cast<uint8_t>(item));
}

void put_end(Writer& writer, const End& end) {
  writer.i64(static_cast<int64_t>(end.at));
  writer.i64(static_cast<int64_t>(end.wall));
}

void put_entry_head(Writer& writer, uint64_t table, const store::Entry& entry) {
  writer.varint(table);
  writer.bytes(entry.key());
  writer.varint(entry.revision().value);
  writer.u8(entry.type());
}

// An item of its own. The one that stands for all comes first: it wipes the others.
std::string marks_item(const store::ChangeStamps& marks) {
  std::vector<std::pair<size_t, Revision>> there;
  if (marks.all()) there.emplace_back(store::ChangeStamps::kCount, marks.all());
  for (size_t mark = 0; mark < store::ChangeStamps::kCount; ++mark) {
    if (marks.own(mark)) there.emplace_back(mark, marks.own(mark));
  }
  std::string item;
  Writer writer(item);
  put_item(writer, Item::kMarks);
  writer.varint(there.size());
  for (const auto& [mark, revision] : there) {
    writer.varint(mark);
    writer.varint(revision.value);
  }
  return item;
}

}  // namespace

FrozenState::FrozenState(const Machine& machine, std::unique_ptr<store::FrozenView> view,
                         size_t piece_bytes)
    : revision_(machine.revision()),
      applied_(machine.applied()),
      digest_(machine.digest()),
      piece_bytes_(piece_bytes),
      living_(machine.sessions()),
      whole_(bytes_of(machine)),
      view_(std::move(view)) {
  RAM_CHECK(view_->revision() == revision_);
  Writer writer(room_for(kItemHeadBytesMax));
  put_item(writer, Item::kBegin);
  writer.u64(revision_.value);
  writer.u64(applied_.value);
  writer.i64(static_cast<int64_t>(machine.time()));
  writer.u64(digest_);
  writer.varint(machine.tables().count());
  writer.varint(machine.sessions().size());
  writer.varint(machine.tables().entries());
  encode(writer, machine.parameters());
  put_item(writer, Item::kClock);
  writer.i64(static_cast<int64_t>(machine.elapsed()));
  const std::string marks = marks_item(machine.tables().store().marks());
  room_for(marks.size()) += marks;
  if (snapshot_has_last_stamp(machine.level()) && machine.stamps().last != machine.time()) {
    Writer stamp(room_for(kItemHeadBytesMax));
    put_item(stamp, Item::kLastStamp);
    stamp.i64(static_cast<int64_t>(machine.stamps().last));
  }
  for (const auto& [origin, session] : machine.sessions().all()) {
    sessions_.push_back({origin, session.last(), session.floor(), session.oldest()});
  }
}

FrozenState::~FrozenState() = default;

std::string& FrozenState::room_for(size_t bytes) {
  const bool fits = !pieces_.empty() && pieces_.back().size() + bytes <= piece_bytes_;
  if (fits || (!pieces_.empty() && pieces_.back().size() == kPieceHeadBytes)) return pieces_.back();
  std::string& piece = pieces_.emplace_back();
  Writer writer(piece);
  writer.u8(kStateVersion);
  writer.u64(next_number_ + pieces_.size() - 1);
  return piece;
}

uint64_t FrozenState::number_of(const store::Table& table) {
  const auto [known, is_new] = numbers_.try_emplace(&table, numbers_.size());
  if (is_new) {
    Writer writer(room_for(kItemHeadBytesMax + table.name().size()));
    put_item(writer, Item::kTable);
    writer.bytes(table.name());
  }
  return known->second;
}

void FrozenState::write_session(const FrozenSession& session) {
  Writer head(room_for(kItemHeadBytesMax));
  put_item(head, Item::kSession);
  head.u64(session.origin.value);
  head.varint(session.last.value);
  head.varint(session.floor.value);
}

void FrozenState::write_reply(const value::Reply& reply) {
  Writer writer(room_for(kItemHeadBytesMax + reply.encoded_size()));
  put_item(writer, Item::kReply);
  writer.u8(static_cast<uint8_t>(reply.outcome));
  writer.varint(reply.revision.value);
  writer.varint(reply.answers);
  writer.bytes(reply.encoded());
  read_ += kReplyBytes + reply.encoded_size();
}

void FrozenState::write_entry(const store::Table& table, const store::Entry& entry) {
  const uint64_t number = number_of(table);
  if (entry.is_tree()) {
    queue_tree(number, entry);
    return;
  }
  Writer writer(room_for(kItemHeadBytesMax + entry.key().size() + entry.value().size()));
  const std::optional<End> end = entry.end();
  put_item(writer, end ? Item::kEnding : Item::kEntry);
  if (end) put_end(writer, *end);
  put_entry_head(writer, number, entry);
  writer.bytes(entry.value());
  read_ += kEntryBytes + entry.key().size() + entry.value().size();
}

// The view hands out several entries at once, and nothing may come between a tree's items.
void FrozenState::queue_tree(uint64_t table, const store::Entry& entry) {
  FrozenTree tree{.kind = value::kind_of(entry.type()), .version = view_->hold(entry)};
  Writer writer(tree.item);
  const std::optional<End> end = entry.end();
  put_item(writer, Item::kTree);
  writer.flag(end.has_value());
  if (end) put_end(writer, *end);
  put_entry_head(writer, table, entry);
  writer.varint(tree.version.count());
  writer.u64(tree.version.digest());
  trees_.push_back(std::move(tree));
  read_ += kEntryBytes + entry.key().size();
}

// A run of the first tree's elements.
bool FrozenState::read_trees() {
  if (trees_.empty()) return false;
  FrozenTree& tree = trees_.front();
  if (!tree.item.empty()) room_for(tree.item.size()) += tree.item;
  tree.item.clear();

  const auto bytes_in = [](const tree::Element& one) { return one.key.size() + one.value.size(); };
  size_t bytes = 0;
  run_.clear();
  for (tree::Cursor cursor = tree.version.cursor_at(tree.next);
       cursor.valid() && run_.size() < kRunElementsMax; cursor.next()) {
    const tree::Element element = cursor.element();
    if (!run_.empty() && bytes + bytes_in(element) > piece_bytes_ / kRunsPerPiece) break;
    bytes += bytes_in(element);
    run_.push_back(element);
  }
  Writer writer(room_for(kItemHeadBytesMax + run_.size() * kElementHeadBytesMax + bytes));
  put_item(writer, Item::kElements);
  writer.varint(run_.size());
  for (const tree::Element& element : run_) write_element(writer, tree.kind, element);
  read_ += bytes;
  steps_ += tree.kind == Kind::kSortedSet ? run_.size() * kStepsPerMember
                                          : run_.size() / kElementsPerStep;
  tree.next += run_.size();
  if (tree.next == tree.version.count()) {
    view_->release(tree.version);
    trees_.pop_front();
  }
  return true;
}

// Replies of the first session; its floor goes up to what was read.
bool FrozenState::read_sessions() {
  if (sessions_.empty()) return false;
  FrozenSession& session = sessions_.front();
  if (!std::exchange(begun_, true)) write_session(session);
  for (size_t i = 0; i < kRepliesAtOnce && session.floor < session.last; ++i) {
    ++session.floor;
    const ReplyChunk& chunk = *session.chunk;
    if (session.floor - chunk.first == chunk.size) session.chunk = chunk.next;
    write_reply(session.chunk->at(session.floor));
  }
  if (session.floor == session.last) {
    sessions_.pop_front();
    begun_ = false;
  }
  return true;
}

// Few entries at a time: each may be large.
bool FrozenState::read_on() {
  if (view_ == nullptr) return false;
  if (read_sessions() || read_trees()) return true;
  const bool more = view_->next(
      1, [&](const store::Table& table, const store::Entry& entry) { write_entry(table, entry); });
  if (more || !trees_.empty()) return true;
  Writer writer(room_for(1));
  put_item(writer, Item::kEnd);
  view_.reset();
  return false;
}

bool FrozenState::next_piece(std::string& piece) {
  // Until a piece is complete, or took long enough.
  steps_ = 0;
  while (pieces_.size() < 2 && steps_ < kStepsPerPiece && read_on()) ++steps_;
  if (pieces_.empty() && view_ == nullptr) {
    piece.clear();
    return false;
  }
  if (pieces_.empty()) room_for(0);
  piece = std::move(pieces_.front());
  pieces_.pop_front();
  ++next_number_;
  return true;
}

}  // namespace ram::machine
