// A whole state as bytes, in pieces: from a node that goes on applying, into a new store.
//
// Grammar (base/codec.h has u8, u64, varint, bytes; docs/formats/snapshot.md has worked bytes):
//
//   state   = piece*, numbered 0, 1, 2, ...
//   piece   = version:u8  number:u64  item*             the version is 3
//   items   = begin  clock  marks  [stamp]  (session reply*)*
//             ([table] (entry | ending | tree elements+))*  end,
//             over all pieces in order; each table comes right before its first entry, and has one
//   begin   = 1:u8  revision:u64  applied:u64  time:i64  digest:u64
//             tables:varint  sessions:varint  entries:varint  parameters (parameters.h)
//   table   = 2:u8  name:bytes                        the first has number 0
//   session = 3:u8  origin:u64  last:varint  floor:varint
//   reply   = 4:u8  outcome:u8  revision:varint  answers:varint  answer_bytes:bytes
//                                                     those of floor + 1 to last, in order
//   entry   = 5:u8  table:varint  key:bytes  revision:varint  type:u8  value:bytes
//   end     = 6:u8
//   clock   = 7:u8  elapsed:i64                       cluster time
//   ending  = 8:u8  end:i64  wall:i64  and the rest as entry
//   marks   = 9:u8  count:varint  (mark:varint revision:varint)*
//                                                     those that are not 0, the one of all first
//                                                     (Tables::restore_mark)
//   tree    = 10:u8  has_ttl:u8  [end:i64 wall:i64]  table:varint  key:bytes  revision:varint
//             type:u8  count:varint  digest:u64       its elements follow (snapshot_trees.h)
//   stamp   = 12:u8  last:i64                         the last record's wall time
//
// An item is never split: a piece is as large as it was asked to be, or smaller where there was
// little to read, or holds one larger item. The order of tables, sessions and entries is free.
// Equal states have equal digests, not equal bytes.
//
// A transfer that broke is resumed from StateLoader::next_number().
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "base/limits.h"
#include "machine/machine.h"
#include "ram/status.h"
#include "ram/view.h"
#include "store/frozen_view.h"
#include "tree/draft.h"

namespace ram::machine {

// A state as of the moment of Machine::freeze(). Tables and entries are read as pieces are asked
// for, from a view of the store, and replies from the chunks that the sessions had: this must not
// outlive the machine.
class FrozenState {
 public:
  FrozenState(const Machine& machine, std::unique_ptr<store::FrozenView> view, size_t piece_bytes);
  FrozenState(const FrozenState&) = delete;
  ~FrozenState();

  Revision revision() const { return revision_; }
  LogIndex applied() const { return applied_; }
  uint64_t digest() const { return digest_; }
  // Leaves out the sessions' replies, which may hold deleted values. Requires: no piece was read.
  void omit_replies() {
    for (FrozenSession& session : sessions_) session.floor = session.last;
  }

  // The next piece. False: there is no further one, and `piece` is empty.
  bool next_piece(std::string& piece);
  // Pieces handed out: the number of the next one.
  uint64_t next_number() const { return next_number_; }
  // Of `parts` of the whole, those that have been read: by what they take, so that few large ones
  // count as well. Below `parts` until all was read. Requires: `parts` is at most 2^20.
  uint64_t read(uint64_t parts) const {
    // Cannot wrap: nobody has memory for 2^44 bytes.
    return view_ == nullptr ? parts : read_ * parts / (whole_ + 1);
  }

  // What the store keeps only for this.
  size_t kept_bytes() const { return view_ == nullptr ? 0 : view_->kept_bytes(); }
  // Replies that are kept for this and all other states of the machine.
  size_t kept_reply_bytes() const { return view_ == nullptr ? 0 : living_.kept_bytes(); }

 private:
  struct FrozenSession {
    NodeId origin;
    Sequence last;
    Sequence floor;
    std::shared_ptr<ReplyChunk> chunk;  // that has the reply after the floor, if any has
  };

  // A tree that the view has handed out, and holds until it is written.
  struct FrozenTree {
    std::string item;  // that comes before its elements; empty: it was written
    Kind kind;
    tree::Version version;
    uint64_t next = 0;  // the position to go on from
  };

  // Where an item of at most `bytes` is to be appended.
  std::string& room_for(size_t bytes);
  // Of a table in the state; names it there first.
  uint64_t number_of(const store::Table& table);
  void write_session(const FrozenSession& session);
  void write_reply(const value::Reply& reply);
  void write_entry(const store::Table& table, const store::Entry& entry);
  void queue_tree(uint64_t table, const store::Entry& entry);
  // Reads a few items; false: that was the end.
  bool read_on();
  bool read_sessions();
  bool read_trees();

  const Revision revision_;
  const LogIndex applied_;
  const uint64_t digest_;
  const size_t piece_bytes_;
  const Sessions& living_;
  // What all replies and entries take, and those that were read.
  const uint64_t whole_;
  uint64_t read_ = 0;
  std::unordered_map<const store::Table*, uint64_t> numbers_;
  std::deque<FrozenSession> sessions_;       // that were not read to their ends,
  bool begun_ = false;                       // and whether the first of them was begun
  std::unique_ptr<store::FrozenView> view_;  // null: it was read to its end
  std::deque<std::string> pieces_;           // complete, but for the last
  uint64_t next_number_ = 0;
  std::deque<FrozenTree> trees_;
  std::vector<tree::Element> run_;  // of the item at hand
  size_t steps_ = 0;                // of the piece at hand
};

// Puts a state together in a new store. What the pieces say is not trusted.
class StateLoader {
 public:
  // `store` is new, and no reader's until the state is complete. It outlives this, unless take()
  // or give_up() was called.
  explicit StateLoader(store::Store& store);
  StateLoader(const StateLoader&) = delete;
  ~StateLoader();

  // The piece that is wanted next.
  uint64_t next_number() const { return next_number_; }

  // Takes a piece; one that was taken before is passed over. kInvalid, saying why: it is not the
  // one wanted (others may follow), or the state is bad, for good: begin again with another store.
  Status add(std::string_view piece);

  // add() has failed because the snapshot is of a level below kLevelStoredMin.
  bool is_too_old() const { return is_too_old_; }
  // All is here, its digest is right, and the store is published.
  bool complete() const { return stage_ == Stage::kComplete; }
  // Of what is here so far.
  uint64_t digest() const { return machine_->digest(); }
  // The machine that goes on from there. Requires: complete(), once.
  std::unique_ptr<Machine> take();
  // What there is so far, to be dismantled; null: it was taken. Nothing can be added afterwards.
  std::unique_ptr<Machine> give_up();

 private:
  friend class StateSalvager;

  enum class Stage { kBegin, kItems, kComplete, kBad };

  // What entries and trees begin with.
  struct EntryHead {
    Tables::Table* table;
    std::string_view key;
    Revision revision;
    uint8_t type;
  };
  // The tree whose elements come.
  struct OpenTree {
    Tables::Table* table;
    std::string key;
    Revision revision;
    uint8_t type;
    std::optional<End> end;
    uint64_t count;
    uint64_t digest;
    tree::Draft* draft;
  };

  // Sets is_too_old(), and returns the reason.
  const char* refuse_as_too_old();
  // Each reads one item; null, or what is wrong with it.
  const char* read_item(Reader& reader);
  const char* read_begin(Reader& reader);
  const char* read_table(Reader& reader);
  const char* read_session(Reader& reader);
  const char* read_reply(Reader& reader);
  const char* read_clock(Reader& reader);
  const char* read_ending(Reader& reader);
  const char* read_marks(Reader& reader);
  const char* read_entry(Reader& reader, const std::optional<End>& end);
  const char* read_entry_head(Reader& reader, EntryHead& head);
  const char* read_tree(Reader& reader);
  const char* read_elements(Reader& reader);
  const char* read_end();

  Stage stage_ = Stage::kBegin;
  bool is_too_old_ = false;
  uint64_t next_number_ = 0;
  std::unique_ptr<Machine> machine_;
  // As announced.
  Revision revision_;
  LogIndex applied_;
  uint64_t digest_ = 0;
  uint64_t tables_ = 0;
  uint64_t sessions_ = 0;
  uint64_t entries_ = 0;
  // The session whose replies come; null: none yet.
  Session* session_ = nullptr;
  Sequence session_last_;
  tree::Drafts drafts_;
  std::optional<OpenTree> tree_;
  std::vector<tree::Element> run_;
};

}  // namespace ram::machine
