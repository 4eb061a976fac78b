// The conditions and operations (the *parts*) of a record, each decoded and hashed once, some time
// before it is applied.
//
// A lookup waits for memory up to three times: for the bucket, for its overflow line, and for the
// entry. Parts are decoded in groups, and all of a group take each step together. A prefetch that
// misses the TLB stalls the processor, and only prefetches that follow each other closely share
// that wait. The rest of each entry is prefetched a few parts before its turn, which overlaps with
// other work. By then the entry may be freed, so it is not read.
//
//   parts.start(record);
//   parts.next_transaction();   // for each transaction of the record
//   while (const Condition* condition = parts.next_condition()) ...
//   for (Operation operation; parts.next(operation);) ...
//
// The input has passed check_record(), and outlives its use here. Loop thread only.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/check.h"
#include "machine/record.h"
#include "machine/tables.h"
#include "value/operation.h"
#include "value/transaction_codec.h"

namespace ram::machine {

class ReadAhead {
 public:
  // The next kReach parts are always decoded, and the last kReach that were taken stay valid.
  static constexpr size_t kReach = 4;

  explicit ReadAhead(Tables& tables) : tables_(tables) {}

  // The store must not publish until the last part of `record` has been taken.
  void start(const RecordReader& record);
  // Skips the rest of the current transaction. Requires: the record has another one.
  void next_transaction() {
    if (conditions_left_ + operations_left_ > 0) skip_parts();
    RAM_CHECK(taken_ < decoded_);
    head_ = at(taken_).head;
    conditions_left_ = head_.conditions;
    operations_left_ = head_.operations;
    if (conditions_left_ + operations_left_ == 0) take();
  }

  // Reads the operations of one transaction, a portion at a time.
  void start_portions(std::string_view transaction);
  // Skips the rest of the current portion. Returns false if there is no next portion.
  bool next_portion();

  // The bytes of the current transaction.
  std::string_view transaction() const { return head_.bytes; }
  uint32_t operations() const { return head_.operations; }
  uint32_t operations_left() const { return operations_left_; }

  // Returns null if no condition is left. The result is valid until the next part is taken.
  const value::Condition* next_condition() {
    if (conditions_left_ == 0) return nullptr;
    --conditions_left_;
    return &take().condition;
  }
  // Returns false if the transaction or portion has no more operations. Requires: no condition is
  // left.
  bool next(value::Operation& operation) {
    if (operations_left_ == 0) return false;
    if (stops_at_portions_ && taken_ != portion_at_ &&
        at(taken_).operation.step == value::Step::kPortion) {
      return false;
    }
    --operations_left_;
    operation = take().operation;
    return true;
  }
  // The last operation of the transaction, if it is the only one left; otherwise null. It is not
  // taken yet. Requires: no condition is left.
  const value::Operation* only_operation() const {
    return operations_left_ == 1 ? &parts_[taken_ % kParts].operation : nullptr;
  }
  // Requires: that part is an operation, and `ahead` is below kReach.
  const value::Operation& peek(size_t ahead) const {
    return parts_[(taken_ + ahead) % kParts].operation;
  }
  // Takes the next operation without a copy.
  value::Operation& take_operation() {
    --operations_left_;
    return take().operation;
  }
  // Returns the operation that was taken last.
  const value::Operation& last_operation() const { return parts_[(taken_ - 1) % kParts].operation; }
  // The number of operations of the next transaction. 0: there is none, it has conditions, or it
  // begins with a key of another hash. Requires: all parts of the current transaction were taken.
  uint32_t next_operations_on(uint64_t hash) const {
    const Part& next = parts_[taken_ % kParts];
    const bool is_it = next.key_hash == hash && taken_ < decoded_ && next.head.conditions == 0;
    return is_it ? next.head.operations : 0;
  }
  // Null unless that number is 1.
  const value::Operation* next_single_on(uint64_t hash) const {
    return next_operations_on(hash) == 1 ? &peek(0) : nullptr;
  }
  // The store's hash of the key of the part that was taken last. Requires: it names one key.
  uint64_t key_hash() const { return parts_[(taken_ - 1) % kParts].key_hash; }

 private:
  static constexpr size_t kParts = 32;

  struct Head {
    std::string_view bytes;
    uint32_t conditions = 0;
    uint32_t operations = 0;
  };
  // A condition or an operation. A transaction without any takes one of these, too.
  struct Part {
    value::Operation operation;
    uint64_t key_hash = 0;
    Head head;  // if it is the first of its transaction
    value::Condition condition;
  };

  Part& at(size_t number) { return parts_[number % kParts]; }
  Part& take() {
    Part& part = at(taken_++);
    if (decoded_ - taken_ == kReach) fill();
    prefetch_next_entry();
    return part;
  }
  void prefetch_next_entry() {
    if (prefetched_ >= probed_) return;
    if (const store::Entry* const entry = probes_[prefetched_++].entry)
      store::Entry::prefetch(entry);
  }
  void skip_parts();
  void fill();
  void decode_rest(size_t end);
  // `previous`: null, or the part before, if it is an operation of this group that names one key.
  void decode_operation(value::TransactionReader& reader, Part& part, const Part* previous);
  void add_probe(const Part& part, std::string_view table, const value::Operation* on_elements);
  void prefetch_collections();

  Tables& tables_;
  std::optional<RecordReader> record_;
  std::optional<value::TransactionReader> reader_;  // of the transaction that is being decoded
  size_t undecoded_ = 0;                            // parts of that

  // Counts of parts. The ring has those from taken_ - kReach up to decoded_.
  size_t taken_ = 0;
  size_t decoded_ = 0;

  // The keys of the group that is being decoded.
  size_t probed_ = 0;
  std::array<store::HashIndex::Probe, kParts> probes_{};
  std::array<const value::Operation*, kParts> on_elements_{};  // null: it uses none
  bool any_on_elements_ = false;
  uint32_t prefetched_ = 0;  // their whole entries

  Head head_;
  uint32_t conditions_left_ = 0;
  uint32_t operations_left_ = 0;
  bool stops_at_portions_ = false;
  std::optional<size_t> portion_at_;  // the number of the current portion's first part

  std::array<Part, kParts> parts_;
};

}  // namespace ram::machine
