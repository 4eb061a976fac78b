// The deterministic state machine: the same records, in the same order, make the same state and the
// same replies on every node, whatever the clock, the pointers or the seed of the store's hash.
//
// The state is: the store's tables, the sessions, the revision, the time, the parameters, and the
// index up to which all of it was applied. apply() cannot fail: a record that can be decoded always
// has its replies; one that cannot must stop the process, since going on would diverge.
//
// Readers see a record's effects at once and whole, when it is published; replies are handed out
// afterwards, so that who gets one can read what it says.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/ids.h"
#include "base/limits.h"
#include "machine/change_sink.h"
#include "machine/parameters.h"
#include "machine/read_ahead.h"
#include "machine/record.h"
#include "machine/sessions.h"
#include "machine/shard_table.h"
#include "machine/staging.h"
#include "machine/tables.h"
#include "machine/wall_stamps.h"
#include "store/store.h"
#include "value/answer.h"
#include "value/keys/key_events.h"

namespace ram::machine {

class FrozenState;

// Hears what became of the records of one origin. Must not call the machine's methods, unless
// const.
class ReplySink {
 public:
  virtual ~ReplySink() = default;
  // Transaction `sequence` was applied and is visible. `reply` is valid during the call.
  virtual void on_reply(Sequence sequence, const value::Reply& reply) = 0;
  // These were not applied, since one before them is missing or the shard is stopped; to be sent
  // again.
  virtual void on_gap(Sequence first, Sequence last) = 0;
  // These had been applied before; had no effect.
  virtual void on_repeat(Sequence first, Sequence last) {
    static_cast<void>(first);
    static_cast<void>(last);
  }
};

class Machine {
 public:
  // Begins with an empty state, at index 0. `store` is new; the machine is its only writer, and the
  // first to go, unless it is dismantled.
  Machine(store::Store& store, const Parameters& parameters);
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;
  ~Machine();

  // Applies the record that is committed at `index`, and publishes. Tells `sink`, if there is one,
  // about transactions of `mine`, and `changes`, if somebody listens, of all. False: the record
  // cannot be decoded; nothing was done. Requires: `index` is the one after applied().
  [[nodiscard]] bool apply(LogIndex index, std::string_view record, ReplySink* sink, NodeId mine,
                           ChangeSink* changes = nullptr);
  // The same for one that check_record() has found good.
  void apply_checked(LogIndex index, std::string_view record, ReplySink* sink, NodeId mine,
                     ChangeSink* changes);
  // No write after `last` takes effect, not even within a record or a transaction. This is for
  // reading old data: the sessions are incomplete afterwards.
  void stop_at(Revision last) { last_revision_ = last; }
  // The flushes since the last call, which should follow each record. They are not part of the
  // state.
  std::vector<Flush> take_flushes();
  // The entry at `index` is none of ours (a barrier, a configuration). Requires: as apply().
  void apply_barrier(LogIndex index);

  // The state goes on as that of another cluster, which names this one as its ancestor. A revision
  // names one write for ever, and the dead may have told some that are not known here: so this one
  // counts on from kRevisionsLostMax above. What is still to be applied of the log of the cluster
  // that was comes next, and then end_of_log(): until then conditions mean revisions as they were
  // told, though these writes get others. Whoever joins it gets the order of this store.
  // With `has_every_write`, nobody has seen a revision that this log lacks, so revisions go on
  // without a jump.
  void found_anew(ClusterId cluster, bool has_every_write = false);
  void end_of_log();

  // The state goes on as that of the split's child, which waits for its start. It takes the split
  // id as its cluster id, and has no ancestors. Requires: the last record has stopped the shard.
  void fork();
  const ShardTable& shards() const { return shards_; }
  ServedSlots served() const { return served_; }
  // Records of transactions have no effect now, and must be sent again later.
  bool is_stopped() const { return served_.state == ShardState::kStopped; }

  // The store's keys get the order of the cluster, if it has one. Requires: no table was made yet,
  // and the store has no reader.
  void take_order();

  Revision revision() const { return revision_; }
  LogIndex applied() const { return applied_; }
  // Highest time that a leader stamped.
  WallMs time() const { return stamps_.highest; }
  // The last stamp is not in the digest, nor in every snapshot (snapshot_has_last_stamp).
  const WallStamps& stamps() const { return stamps_; }
  // Cluster time: the highest that a leader stamped.
  ElapsedMs elapsed() const { return elapsed_; }
  Level level() const { return parameters_.level; }
  // Keys and hash fields that were removed here because they were due. Not part of the state.
  uint64_t expired_keys() const { return staging_.expired(); }
  uint64_t expired_fields() const { return staging_.expired_fields(); }
  uint64_t field_ttls_set() const { return staging_.work().field_ttls_set; }
  const Parameters& parameters() const { return parameters_; }
  const Sessions& sessions() const { return sessions_; }
  const Tables& tables() const { return tables_; }
  // That the cluster wants told.
  value::KeyEvents key_events() const;
  // Equal states have equal digests. Cost: grows with the number of sessions.
  uint64_t digest() const;

  // The whole state as of now, to be written piece by piece while this goes on; pieces are of about
  // `piece_bytes`. Null: the store has no room for another view, or no data. Must be destroyed
  // before this.
  std::unique_ptr<FrozenState> freeze(size_t piece_bytes = kStatePieceBytes);
  // A machine on the new `store` with this one's parameters, revision, times and shard table, but
  // no keys or sessions. Nothing may be applied to it.
  std::unique_ptr<Machine> without_data(store::Store& store) const;

  // Frees so many chunks of replies that nobody needs. True: there are more.
  bool give_back(size_t chunks) { return sessions_.give_back(chunks); }
  // Frees what this has beside the store, so many blocks at a time; true: more to do. Does not
  // touch the store, which may be gone. Afterwards only this and the destructor are to be called.
  bool dismantle(size_t& budget) {
    return sessions_.dismantle(budget) || tables_.dismantle(budget);
  }

  // Cost: grows with the number of tables and sessions.
  void check_invariants() const;

 private:
  friend class StateLoader;
  friend class StateSalvager;

  void set_parameters(const Parameters& parameters);
  void rise_to(Level level);
  void apply_transactions(LogIndex index, const RecordReader& record, ReplySink* sink,
                          ChangeSink* changes);
  void apply_each(const RecordHeader& header, Session& session, ChangeSink* changes);
  void keep_with_captures(Sequence sequence, const value::Reply& reply);
  // These apply the current transaction of parts_.
  void apply_transaction(const value::Now& now, NodeId origin, size_t& work_left,
                         value::Reply& reply, ChangeSink* changes);
  void apply_portions(const value::Now& now, NodeId origin, value::Reply& reply,
                      ChangeSink* changes);
  // Of what staging_ has worked out.
  void take_effect(value::Reply& reply, ChangeSink* changes);
  // Those of `session` from `first` on.
  void send_replies(const Session& session, Sequence first, ReplySink& sink);
  void publish(LogIndex index);

  // In shard_table.cc.
  void apply_set_shard(LogIndex index, std::string_view record);
  void write_shard_table(const SetShard& change);
  // False: a row is malformed.
  bool load_shard_table();
  ServedSlots slots_to_serve() const;
  void publish_with_slots(LogIndex index);

  Tables tables_;
  ReadAhead parts_;     // of the record at hand
  ReadAhead portions_;  // of the transaction at hand, if it has portions
  Staging staging_;
  Parameters parameters_;
  Sessions sessions_;
  Revision revision_;
  Revision last_revision_{UINT64_MAX};
  LogIndex applied_;
  WallStamps stamps_;
  ElapsedMs elapsed_{0};
  // For the sink, in the place of the session's replies: those of the record at hand that have
  // captured trees, with references to them. They are not part of the state.
  std::vector<std::pair<Sequence, value::Reply>> with_captures_;
  ShardTable shards_;  // as in the store
  ServedSlots served_;
  ClusterId recovering_from_;  // between found_anew() and end_of_log()
};

}  // namespace ram::machine
