#include "node/persistence/rescue.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "base/users_table.h"
#include "disk/rescue_reader.h"
#include "machine/snapshot_salvage.h"
#include "machine/state_items.h"
#include "node/persistence/replay.h"
#include "node/persistence/stored_values.h"
#include "node/report/flush_log.h"
#include "node/report/text.h"
#include "value/tables/function_tables.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

constexpr size_t kRescueFreedPerEntry = 4096;
constexpr size_t kSkippedKeysNamedMax = 100;
constexpr size_t kSkippedKeyBytesShown = 200;

// Applies the transactions that follow a loss, as far as their results are certain.
class CautiousReplay {
 public:
  // Until on_gap(), the keys that `machine` has are current. Any other may have been lost.
  explicit CautiousReplay(machine::Machine& machine) : machine_(machine) {
    for (const auto& [origin, session] : machine.sessions().all()) last_[origin] = session.last();
  }

  // Entries are missing, which may have changed any key.
  void on_gap() {
    are_stored_keys_current_ = false;
    std::erase_if(is_current_, [](const auto& key) { return key.second; });
    heard_.clear();
  }

  // Requires: check_record() accepts it.
  void apply(std::string_view bytes) {
    machine::RecordReader record(bytes);
    const machine::RecordHeader header = record.header();
    if (header.kind != machine::RecordKind::kTransactions) {
      machine_.apply_checked(machine_.applied().next(), bytes, nullptr, NodeId(), nullptr);
      return;
    }
    // As the machine does, this ignores repeats, and a record that comes too early.
    Sequence& last = last_[header.origin];
    if (heard_.insert(header.origin).second) last = std::max(last, header.first.previous());
    if (header.first > last.next()) return;
    Sequence sequence = header.first;
    for (std::string_view transaction; record.next(transaction); ++sequence) {
      if (sequence <= last) continue;
      const std::optional<std::string> plain = without_check_of_user(transaction);
      apply_transaction(header, plain ? *plain : transaction);
    }
    last = std::max(last, header.last());
  }

  void report(std::vector<std::string>& problems) const {
    size_t count = 0;
    for (const auto& [name, is_current] : is_current_) {
      const std::string what = is_current ? "" : describe(name);
      if (what.empty() || ++count > kSkippedKeysNamedMax) continue;
      problems.push_back(what + " lacks writes that depend on lost data");
    }
    if (count > kSkippedKeysNamedMax) {
      problems.push_back("so do " + std::to_string(count - kSkippedKeysNamedMax) + " more keys");
    }
  }

 private:
  using Name = std::pair<std::string, std::string>;  // the table and the key

  // Empty: no dump has that key.
  static std::string describe(const Name& name) {
    const auto& [table, key] = name;
    const std::string quoted = "'" + printable(key.substr(0, kSkippedKeyBytesShown)) + "'";
    if (table == kUsersTable) return "the user " + quoted;
    if (table == value::kLibrariesTable) return "the function library " + quoted;
    return is_system_table(table) ? "" : "the key " + quoted + " of table " + printable(table);
  }

  static bool overwrites(value::OperationKind kind) {
    using enum value::OperationKind;
    return kind == kPut || kind == kPutUntil || kind == kErase || !value::names_key(kind);
  }

  bool is_current(std::string_view table, std::string_view key) const {
    const auto noted = is_current_.find(Name(table, key));
    if (noted != is_current_.end()) return noted->second;
    const store::Store& store = machine_.tables().store();
    const store::Table* const stored = are_stored_keys_current_ ? store.find_table(table) : nullptr;
    return stored != nullptr && store.find(*stored, store.key(key)) != nullptr;
  }

  // At a node without a lease, a plain write begins with the condition that its user is unchanged.
  // That fails only for a write in flight during such a change, so it is dropped unless the log
  // shows one. Otherwise a loss would cost every later write of such a node.
  std::optional<std::string> without_check_of_user(std::string_view bytes) const {
    value::TransactionReader transaction(bytes);
    value::Condition condition;
    if (!transaction.next(condition) || condition.table != kUsersTable ||
        is_current_.contains(Name(condition.table, condition.key))) {
      return std::nullopt;
    }
    std::string conditions;
    std::string operations;
    size_t condition_count = 0;
    size_t operation_count = 0;
    for (; transaction.next(condition); ++condition_count) value::encode(conditions, condition);
    for (value::Operation operation; transaction.next(operation); ++operation_count) {
      if (operation.table == kUsersTable) return std::nullopt;
      value::encode(operations, operation);
    }
    return value::encode_transaction(condition_count, conditions, operation_count, operations,
                                     value::level_of(bytes));
  }

  // Revisions no longer match those of the cluster, so a comparison with one is never certain.
  void apply_transaction(const machine::RecordHeader& header, std::string_view bytes) {
    value::TransactionReader transaction(bytes);
    bool only_overwrites = transaction.conditions() == 0;
    bool has_current_keys = true;
    for (value::Condition condition; transaction.next(condition);) {
      has_current_keys &= (condition.kind == value::ConditionKind::kAbsent ||
                           condition.kind == value::ConditionKind::kPresent) &&
                          is_current(condition.table, condition.key);
    }
    std::vector<Name> written;
    bool changes_tables = false;
    for (value::Operation operation; transaction.next(operation);) {
      only_overwrites &= overwrites(operation.kind);
      if (!value::names_key(operation.kind)) {
        changes_tables |= value::may_change(operation.kind);
        continue;
      }
      has_current_keys &= transaction.row().operands[1] != value::Operand::kRevision &&
                          is_current(operation.table, operation.key);
      if (value::may_change(operation.kind)) written.emplace_back(operation.table, operation.key);
    }
    const bool is_applied = (only_overwrites || has_current_keys) && run(header, bytes);
    if (!is_applied && changes_tables) on_gap();
    for (Name& name : written) is_current_[std::move(name)] = is_applied;
  }

  // False: it was refused, perhaps because a change of the slots or of import mode is lost.
  bool run(const machine::RecordHeader& header, std::string_view transaction) {
    const machine::Session* session = machine_.sessions().find(header.origin);
    const Sequence last = session == nullptr ? Sequence() : session->last();
    machine::RecordWriter writer(header.origin, last.next(), last, header.level);
    writer.add(std::string(transaction));
    SharedBytes record = writer.finish();
    machine::stamp_record(record, header.time, header.elapsed);
    machine_.apply_checked(machine_.applied().next(), record.view(), nullptr, NodeId(), nullptr);
    session = machine_.sessions().find(header.origin);
    const value::Reply* const reply = session == nullptr ? nullptr : session->reply(last.next());
    return reply != nullptr && reply->outcome != value::Outcome::kReadOnly &&
           reply->outcome != value::Outcome::kNotServed;
  }

  machine::Machine& machine_;
  bool are_stored_keys_current_ = true;
  std::map<Name, bool> is_current_;  // of the keys that were written since the loss
  std::map<NodeId, Sequence> last_;  // in the log; the machine's sessions count otherwise
  std::set<NodeId> heard_;           // the origins with a record since the last gap
};

// Of very many, only the largest are listed.
std::vector<std::string> describe_flushes(std::vector<machine::Flush> flushes) {
  constexpr size_t kListedMax = 100;
  const size_t all = flushes.size();
  std::ranges::stable_sort(flushes, std::greater<>(), &machine::Flush::keys);
  flushes.resize(std::min(all, kListedMax));
  std::ranges::sort(flushes, {}, &machine::Flush::revision);
  std::vector<std::string> lines;
  lines.reserve(flushes.size() + 1);
  for (const machine::Flush& flush : flushes) {
    lines.push_back("a flush " + text_of(flush) + " at " + text_of(flush.time) +
                    "; for the data as it was, add --before " +
                    std::to_string(flush.revision.value));
  }
  if (all > kListedMax) {
    lines.push_back("these are the largest of " + std::to_string(all) + " flushes");
  }
  return lines;
}

class Rescue {
 public:
  Rescue(disk::FileSystem& files, bool has_damaged_files, std::optional<Revision> before)
      : files_(files),
        suffix_(has_damaged_files ? disk::kDamagedSuffix : ""),
        before_(before),
        reader_(files) {}

  Result<Rescued> run() {
    if (Status status = reader_.open(suffix_.empty()); !status.ok()) return status;
    store_ = std::make_unique<store::Store>(reader_.manifest().identity.member.value);
    if (reader_.manifest().snapshot != 0) read_snapshot();
    first_ = std::max(last_, LogIndex(1));
    reader_.read_log([this](const disk::Entry& entry, bool follows_damage) {
      if (!is_too_new_ && !has_reached_end()) read_entry(entry, follows_damage);
    });
    if (!machine_) start_from_bootstrap();
    if (is_too_new_) {
      return Status::invalid("the data in " + files_.path() +
                             " was written by a newer version of ram; run that version");
    }
    if (!has_data_) return Status::invalid(why_no_data());
    if (Status status = check_end(); !status.ok()) return status;
    Rescued rescued{.stamps = machine_->stamps(), .cluster_time = machine_->elapsed()};
    rescued.problems = problems();
    if (!before_) {
      rescued.notes = describe_flushes(std::move(flushes_));
    } else if (last_ > std::max(reader_.committed(), first_)) {
      rescued.notes.emplace_back(
          "the files do not say whether the last of these writes were committed; that is certain "
          "if this node has logged the flush. Otherwise use the directory of a node that has");
    }
    machine_.reset();
    rescued.slot = std::make_unique<store::StoreSlot>(std::move(store_));
    return rescued;
  }

 private:
  // After a loss the revisions differ from the cluster's, so the end can no longer be found.
  bool has_reached_end() const {
    return before_ && machine_ && (cautious_ || machine_->revision().next() >= *before_);
  }

  Status check_end() const {
    if (!before_) return {};
    const Revision reached = machine_->revision();
    if (reached.next() == *before_ && !first_gap_) return {};
    const std::string wanted = "the data from before revision " + std::to_string(before_->value);
    const std::string last = std::to_string(reached.value);
    const std::string limit = std::to_string(reached.next().value);
    if (cautious_ && (first_gap_ || reached < *before_)) {
      return Status::invalid(files_.path() + " is damaged, and cannot give " + wanted + ": " +
                             problems().front() + "; try the directory of another node");
    }
    if (reached < *before_) {
      return Status::invalid(
          files_.path() + " ends with revision " + last + ", so it lacks " + wanted +
          "; try the directory of another node of that cluster or shard, or omit --before");
    }
    return Status::invalid(files_.path() + " has the data only from revision " + last +
                           " on, so --before must be " + limit +
                           " or more; a snapshot has replaced " + wanted +
                           ". Try the directory of another node, or a backup");
  }

  void read_snapshot() {
    machine::StateSalvager salvager(*store_);
    reader_.read_snapshot([&](std::string_view piece) {
      has_data_ = true;
      is_too_new_ |= Reader(piece).u8() > machine::kStateVersion;
      if (!is_too_new_) salvager.add(piece);
    });
    machine_ = salvager.finish();
    is_too_new_ |= machine_->level() > kLevelOfThis;
    last_ = std::max(machine_->applied(), reader_.snapshot_head().index);
    term_ = reader_.snapshot_head().term;
    snapshot_losses_ = salvager.losses();
    if (!snapshot_losses_) return;
    cautious_.emplace(*machine_);
    // The snapshot may be ahead of its head, so the next entries may be in it already.
    if (!snapshot_losses_->keys) cautious_->on_gap();
  }

  void start_from_bootstrap() {
    const std::optional<FoundingNote> step = decode_bootstrap_step(reader_.manifest().bootstrap);
    if (step && step->phase == Phase::kMember) {
      machine_ = bootstrap_machine(*store_, *step);
      is_too_new_ |= machine_ == nullptr;
      has_data_ = true;
      last_ = LogIndex(1);
    }
    if (!machine_) machine_ = machine::StateSalvager(*store_).finish();
  }

  void read_entry(const disk::Entry& stored, bool follows_damage) {
    if (!machine_) start_from_bootstrap();
    // An earlier term is that of entries which a peer's snapshot has replaced.
    if (stored.index <= last_ || stored.term < term_) return;
    const consensus::LogEntry entry{stored.term, static_cast<consensus::EntryKind>(stored.kind),
                                    stored.payload};
    const bool is_record = entry.kind == consensus::EntryKind::kRecord;
    if (is_record && is_of_later_version(entry.payload.view(), kLevelOfThis)) {
      is_too_new_ = true;
      return;
    }
    const bool is_start_unknown = !last_ && snapshot_losses_;
    const uint64_t missing = is_start_unknown ? 0 : stored.index - last_ - 1;
    if (missing > 0 || (follows_damage && term_ && stored.term != term_) ||
        (!cautious_ && machine_->applied() != last_)) {
      if (!first_gap_) first_gap_ = machine_->stamps().last;
      missing_entries_ += missing;
      (cautious_ ? *cautious_ : cautious_.emplace(*machine_)).on_gap();
    }
    has_data_ = true;
    last_ = stored.index;
    term_ = stored.term;
    if (cautious_ && is_record) {
      cautious_->apply(entry.payload.view());
    } else {
      if (before_) machine_->stop_at(before_->previous());
      replay_entry(*machine_, entry);
    }
    for (machine::Flush& flush : machine_->take_flushes()) {
      if (!cautious_) flushes_.push_back(std::move(flush));
    }
    machine_->give_back(kRescueFreedPerEntry);
    store_->tick(kRescueFreedPerEntry, store::Seals::kNothing);
  }

  std::string path_of(const std::string& file) const {
    return files_.path() + "/" + printable(file) + suffix_;
  }
  std::string text_of_damage(const disk::Damage& damage) const {
    return path_of(damage.file) + " is damaged at offset " + std::to_string(damage.offset) + ": " +
           damage.cause;
  }

  std::string why_no_data() const {
    if (!reader_.manifest().file_names().empty() && !reader_.damage().empty()) {
      return "no data is readable; " + text_of_damage(reader_.damage().back());
    }
    if (!suffix_.empty()) return files_.path() + " has no data in files named *.damaged";
    return files_.path() +
           " has no data; name the --data-dir of a node, or add --damaged if it has files named "
           "*.damaged";
  }

  std::vector<std::string> problems() const {
    std::vector<std::string> lines;
    bool is_log_damaged = false;
    for (const disk::Damage& damage : reader_.damage()) {
      const bool is_in_log = damage.file.starts_with(disk::kSegmentPrefix);
      // The copy of a running node's log may be torn at its end, long after the wanted revision.
      if (is_in_log && before_ && !cautious_ && last_ <= reader_.committed()) continue;
      lines.push_back(text_of_damage(damage));
      is_log_damaged |= !damage.file.starts_with(disk::kSnapshotPrefix);
    }
    for (const std::string& file : reader_.unused_files()) {
      lines.push_back(path_of(file) +
                      " was not read, because it does not belong with the other files; to read "
                      "it, copy it and those of its age to a directory of their own");
    }
    if (snapshot_losses_) {
      const std::optional<uint64_t>& keys = snapshot_losses_->keys;
      lines.push_back((keys ? "up to " + std::to_string(*keys) : "an unknown number of") +
                      " keys of the snapshot are missing");
      for (const std::string& table : snapshot_losses_->renamed_tables) {
        lines.push_back("the name of a table is lost; its keys are saved in the table " + table);
      }
    }
    const auto after = [](WallMs time) {
      return time == WallMs(0) ? std::string("at its start") : "after " + text_of(time);
    };
    if (first_gap_) {
      lines.push_back("the log lacks " +
                      (missing_entries_ > 0 ? std::to_string(missing_entries_) : "some") +
                      " of its entries, the first " + after(*first_gap_) +
                      "; the keys that they changed or deleted may have older values");
    }
    if (is_log_damaged)
      lines.push_back("the log may lack its writes " + after(machine_->stamps().last));
    if (cautious_) cautious_->report(lines);
    return lines;
  }

  disk::FileSystem& files_;
  const std::string suffix_;
  const std::optional<Revision> before_;
  disk::RescueReader reader_;
  std::unique_ptr<store::Store> store_;
  std::unique_ptr<machine::Machine> machine_;
  std::optional<CautiousReplay> cautious_;  // from the first loss on
  LogIndex first_;                          // of the snapshot, or of the bootstrap
  LogIndex last_;
  Term term_;
  bool has_data_ = false;
  bool is_too_new_ = false;
  std::optional<machine::StateSalvager::Losses> snapshot_losses_;
  std::optional<WallMs> first_gap_;  // the time of the write before it
  uint64_t missing_entries_ = 0;
  std::vector<machine::Flush> flushes_;
};

}  // namespace

Result<Rescued> rescue(disk::FileSystem& files, bool has_damaged_files,
                       std::optional<Revision> before) {
  return Rescue(files, has_damaged_files, before).run();
}

}  // namespace ram::node
