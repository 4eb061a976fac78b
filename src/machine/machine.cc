#include "machine/machine.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/limits.h"
#include "base/random.h"
#include "machine/digest.h"
#include "machine/snapshot_codec.h"
#include "value/operation_table.h"

namespace ram::machine {

Machine::Machine(store::Store& store, const Parameters& parameters)
    : tables_(store), parts_(tables_), portions_(tables_), staging_(tables_) {
  set_parameters(parameters);
}

Machine::~Machine() = default;

bool Machine::apply(LogIndex index, std::string_view record, ReplySink* sink, NodeId mine,
                    ChangeSink* changes) {
  // All of it is looked through first: a record that is bad at its end leaves nothing behind.
  if (!check_record(record).ok()) return false;
  apply_checked(index, record, sink, mine, changes);
  return true;
}

void Machine::apply_checked(LogIndex index, std::string_view record, ReplySink* sink, NodeId mine,
                            ChangeSink* changes) {
  RAM_CHECK(index == applied_.next());
  RecordReader reader(record);
  const RecordHeader& header = reader.header();
  stamps_.add(header.time);
  elapsed_ = std::max(elapsed_, header.elapsed);
  // What stands in the log is understood by all, whether or not a record said so before.
  rise_to(header.level);
  switch (header.kind) {
    case RecordKind::kCloseSession:
      sessions_.close(header.origin);
      publish(index);
      break;
    case RecordKind::kSilence:
      publish(index);
      break;
    case RecordKind::kRaise:
      if (parameters_.order == 0) parameters_.order = header.order;
      if (header.keeps_long_pace) parameters_.keeps_long_pace = true;
      publish(index);
      break;
    case RecordKind::kSetShard:
      apply_set_shard(index, record);
      break;
    case RecordKind::kSetOptions:
      parameters_.take_options_of(decode_set_options(record));
      publish(index);
      break;
    case RecordKind::kTransactions:
      apply_transactions(index, reader, header.origin == mine ? sink : nullptr, changes);
      break;
  }
}

void Machine::set_parameters(const Parameters& parameters) {
  parameters_ = parameters;
  tables_.store().set_level(level());
}

void Machine::rise_to(Level level) {
  if (level <= parameters_.level) return;
  parameters_.level = level;
  tables_.store().set_level(level);
}

void Machine::apply_barrier(LogIndex index) {
  RAM_CHECK(index == applied_.next());
  publish(index);
}

std::vector<Flush> Machine::take_flushes() {
  for (Flush& flush : tables_.flushes()) flush.time = stamps_.last;
  return std::exchange(tables_.flushes(), {});
}

void Machine::found_anew(ClusterId cluster, bool has_every_write) {
  recovering_from_ = parameters_.cluster;
  parameters_.found_anew(cluster);
  if (has_every_write) return;
  staging_.tell_apart(revision_);
  revision_ = revision_ + kRevisionsLostMax;
  publish(applied_);
}

void Machine::end_of_log() {
  tables_.store().logged_users().end(revision_);
  staging_.tell_apart({});
  parameters_.order = tables_.store().hash_seed();
  recovering_from_ = {};
  if (shards_.self) publish_with_slots(applied_);
}

void Machine::take_order() {
  if (parameters_.order != 0) tables_.store().set_hash_seed(parameters_.order);
}

void Machine::publish(LogIndex index) {
  applied_ = index;
  tables_.store().publish(revision_, applied_);
}

void Machine::apply_transactions(LogIndex index, const RecordReader& record, ReplySink* sink,
                                 ChangeSink* changes) {
  const RecordHeader header = record.header();
  const Session* known = sessions_.find(header.origin);
  const Sequence last_before = known == nullptr ? Sequence() : known->last();

  // The numbers of a record have no gaps: its repeats come first, and if its first is beyond a gap,
  // all are.
  if (header.first > last_before.next() || is_stopped()) {
    publish(index);
    if (sink != nullptr) sink->on_gap(header.first, header.last());
    return;
  }
  Session& session = sessions_.open(header.origin);
  session.acknowledge(header.floor);

  staging_.note_deeds(changes != nullptr && changes->hears_deeds());
  staging_.keep_captures(sink != nullptr);
  const Sequence first_new = session.last().next();
  parts_.start(record);
  apply_each(header, session, changes);

  publish(index);
  if (sink != nullptr) {
    if (header.first < first_new) {
      sink->on_repeat(header.first, std::min(header.last(), first_new.previous()));
    }
    send_replies(session, first_new, *sink);
  }
  session.trim();
}

[[gnu::noinline, gnu::flatten]] void Machine::apply_each(const RecordHeader& header,
                                                         Session& session, ChangeSink* changes) {
  const value::Now now{
      .stamp = header.elapsed, .wall = header.time, .elapsed = elapsed_, .level = level()};
  size_t work_left = kRecordWorkBytesMax;
  const Sequence last = header.last();
  for (Sequence sequence = header.first; sequence <= last && revision_ < last_revision_;
       ++sequence) {
    parts_.next_transaction();
    if (session.judge(sequence) == Session::Verdict::kRepeat) continue;
    value::Reply& reply = session.next_reply();
    apply_transaction(now, header.origin, work_left, reply, changes);
    if (staging_.work().has_captures() && reply.answers > 0) keep_with_captures(sequence, reply);
    staging_.finish();
    session.add();
  }
}

[[gnu::noinline]] void Machine::keep_with_captures(Sequence sequence, const value::Reply& reply) {
  value::Reply& own = with_captures_.emplace_back(sequence, reply).second;
  if (own.first_value != nullptr) own.answer_bytes = own.encoded();
  own.first_value.reset();
  own.answer_bytes = staging_.work().with_captures(own.answer_bytes);
}

void Machine::send_replies(const Session& session, Sequence first, ReplySink& sink) {
  auto own = with_captures_.begin();
  const ReplyChunk* chunk = session.chunk_of(first);
  for (Sequence sequence = first; sequence <= session.last(); ++sequence) {
    if (sequence - chunk->first == chunk->size) chunk = chunk->next.get();
    const bool has_captures = own != with_captures_.end() && own->first == sequence;
    sink.on_reply(sequence, has_captures ? own++->second : chunk->at(sequence));
  }
  with_captures_.clear();
}

[[gnu::always_inline]] inline void Machine::take_effect(value::Reply& reply, ChangeSink* changes) {
  if (staging_.changes()) {
    reply.revision = ++revision_;
    staging_.apply(revision_, changes);
  }
  if (changes == nullptr) return;
  for (const value::KeyEffect& deed : staging_.deeds()) {
    value::is_message(deed.operation.kind) ? changes->on_published(deed.operation)
                                           : changes->on_done(deed);
  }
}

[[gnu::always_inline]] inline void Machine::apply_transaction(const value::Now& now, NodeId origin,
                                                              size_t& work_left,
                                                              value::Reply& reply,
                                                              ChangeSink* changes) {
  staging_.run(parts_, now, origin, work_left, reply);
  if (reply.outcome != value::Outcome::kApplied) return;
  if (staging_.has_portions()) return apply_portions(now, origin, reply, changes);
  take_effect(reply, changes);
}

[[gnu::noinline]] void Machine::apply_portions(const value::Now& now, NodeId origin,
                                               value::Reply& reply, ChangeSink* changes) {
  if (!staging_.needs_second_run() && last_revision_ == Revision(UINT64_MAX)) {
    const Revision before = revision_;
    staging_.apply_portions(revision_, changes);
    if (revision_ != before) reply.revision = revision_;
  } else {
    portions_.start_portions(parts_.transaction());
    for (uint32_t number = 0; revision_ < last_revision_ && portions_.next_portion(); ++number) {
      size_t paid_for = kTransactionBytesMax;
      value::Reply answered;
      staging_.run(portions_, now, origin, paid_for, answered);
      if (changes != nullptr) changes->on_portion(number);
      take_effect(reply, changes);
    }
  }
  staging_.finish();  // what a portion captures belongs to no answer of `reply`
  if (changes != nullptr) changes->on_portion(0);
}

value::KeyEvents Machine::key_events() const {
  const store::Store& store = tables_.store();
  const store::Table* const settings = store.find_table(value::kSettingsTable);
  const store::Entry* const wanted =
      settings == nullptr ? nullptr : store.find(*settings, store.key(value::kKeyEventsSetting));
  if (wanted == nullptr) return {};
  return value::KeyEvents::read(wanted->value()).value_or(value::KeyEvents());
}

uint64_t Machine::digest() const {
  const uint64_t counters =
      mix64(mix64(kCountersSeed ^ revision_.value) ^ static_cast<uint64_t>(time()));
  return tables_.digest() + sessions_.digest() + digest_of(parameters_) + counters +
         mix64(kElapsedSeed ^ static_cast<uint64_t>(elapsed_)) + tables_.marks_digest();
}

std::unique_ptr<Machine> Machine::without_data(store::Store& store) const {
  auto kept = std::make_unique<Machine>(store, parameters_);
  kept->revision_ = revision_;
  kept->applied_ = applied_;
  kept->stamps_ = stamps_;
  kept->elapsed_ = elapsed_;
  kept->shards_ = shards_;
  kept->served_ = served_;
  return kept;
}

std::unique_ptr<FrozenState> Machine::freeze(size_t piece_bytes) {
  if (!tables_.store().has_data()) return nullptr;
  std::unique_ptr<store::FrozenView> view = tables_.store().freeze();
  if (view == nullptr) return nullptr;
  return std::make_unique<FrozenState>(*this, std::move(view), piece_bytes);
}

void Machine::check_invariants() const {
  tables_.check_invariants();
  sessions_.check_invariants();
}

}  // namespace ram::machine
