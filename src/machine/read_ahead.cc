#include "machine/read_ahead.h"

#include <algorithm>
#include <bit>
#include <new>

#include "base/check.h"
#include "value/collections/collection_prefetch.h"
#include "value/collections/views.h"
#include "value/keys/generic.h"
#include "value/kind.h"
#include "value/operation_table.h"
#include "value/tables/ordered_tables.h"

namespace ram::machine {
namespace {

constexpr size_t kRecordBytesAhead = 1024;

View view_of(const store::Entry* entry) {
  if (entry == nullptr) return {};
  const Kind kind = value::kind_of(entry->type());
  return entry->is_tree() ? value::Views::of(kind, entry->tree())
                          : value::Views::of(kind, entry->value());
}

// Lower families use a value as a whole, and higher ones are for tables, strings and new keys.
bool may_use_elements(value::OperationKind kind) {
  return kind > value::kPlace && kind < value::kCreateOrdered;
}

}  // namespace

void ReadAhead::start(const RecordReader& record) {
  record_ = record;
  undecoded_ = taken_ = prefetched_ = decoded_ = collections_prefetched_ = 0;
  conditions_left_ = operations_left_ = overflowing_ = 0;
  stops_at_portions_ = false;
  fill();
}

[[gnu::noinline]] void ReadAhead::skip_parts() {
  for (uint32_t left = conditions_left_ + operations_left_; left > 0; --left) take();
}

void ReadAhead::start_portions(std::string_view transaction) {
  record_.reset();
  taken_ = prefetched_ = decoded_ = collections_prefetched_ = 0;
  value::TransactionReader& reader = reader_.emplace(transaction);
  reader.skip_conditions();
  head_ = {.bytes = transaction, .operations = reader.operations()};
  undecoded_ = operations_left_ = reader.operations();
  conditions_left_ = overflowing_ = 0;
  stops_at_portions_ = true;
  portion_at_.reset();
  fill();
}

bool ReadAhead::next_portion() {
  if (portion_at_) {
    for (value::Operation skipped; next(skipped);) {
    }
  }
  portion_at_ = taken_;
  return operations_left_ > 0;
}

[[gnu::noinline, gnu::flatten]] void ReadAhead::fill() {
  for (; decoded_ - taken_ < kParts - 1; ++decoded_) {
    Part& part = at(decoded_);
    part.table = nullptr;
    part.is_of_family = false;
    if (undecoded_ == 0) {
      std::string_view bytes;
      if (!record_ || !record_->next(bytes)) break;
      part.head.bytes = bytes;
      // The record has left the cache since it entered the log.
      __builtin_prefetch(bytes.data() + kRecordBytesAhead);
      __builtin_prefetch(bytes.data() + kRecordBytesAhead + store::Blocks::kLineBytes);
      const value::TransactionReader& reader = reader_.emplace(bytes);
      part.head.conditions = reader.conditions();
      part.head.operations = reader.operations();
      undecoded_ = reader.conditions() + reader.operations();
    }
    if (undecoded_ > 0) decode(part);
  }
  prefetch_entries(std::min(decoded_, taken_ + kEntriesAhead));
  if (operations_left_ >= kDecodedAtOnce && collections_prefetched_ < taken_ + kDecodedAtOnce &&
      (at(taken_).is_of_family || at(taken_ + 1).is_of_family)) {
    prefetch_collections();  // for the rest of a long transaction
  }
}

// A table that was dropped meanwhile is not freed before the store publishes.
void ReadAhead::prefetch_entries(size_t end) {
  for (; overflowing_ != 0; overflowing_ &= overflowing_ - 1) {
    const Part& part = at(static_cast<size_t>(std::countr_zero(overflowing_)));
    if (part.table != nullptr) tables_.store().prefetch_entry(*part.table, part.key_hash, 2);
  }
  for (; prefetched_ < end; ++prefetched_) {
    const Part& part = at(prefetched_);
    if (part.table != nullptr && !tables_.store().prefetch_entry(*part.table, part.key_hash, 1)) {
      overflowing_ |= 1U << (prefetched_ % kParts);
    }
  }
}

void ReadAhead::decode(Part& part) {
  --undecoded_;
  if (reader_->next(part.condition)) {
    if (value::row_of(part.condition.kind).operands[0] != value::Operand::kKey) return;
    return prefetch_bucket(part, part.condition.table, part.condition.key);
  }
  RAM_CHECK(reader_->next(part.operation));
  if (!value::names_key(part.operation.kind)) return;
  part.is_of_family = may_use_elements(part.operation.kind);
  prefetch_bucket(part, part.operation.table, part.operation.key);
}

void ReadAhead::prefetch_bucket(Part& part, std::string_view table, std::string_view key) {
  const store::Key hashed = tables_.key(key);
  part.key_hash = hashed.hash;
  const Tables::Table* const found = tables_.find(table);
  if (found == nullptr) return;
  part.table = found->stored;
  tables_.store().prefetch(*part.table, hashed);
}

[[gnu::noinline]] void ReadAhead::prefetch_collections() {
  const size_t first = std::max(taken_, std::exchange(collections_prefetched_, decoded_));
  if (decoded_ - taken_ == 1) return;  // it has no others to wait for memory with
  prefetch_entries(decoded_);
  value::CollectionPrefetch prefetch;
  const Part* last = nullptr;
  View view;
  for (size_t number = first; number < decoded_; ++number) {
    const Part& part = at(number);
    if (!part.is_of_family || part.table == nullptr) continue;
    if (last == nullptr || last->table != part.table || last->key_hash != part.key_hash) {
      // In place: to copy a view that was just written would wait for the cache.
      new (&view)
          View(view_of(tables_.store().find(*part.table, {part.operation.key, part.key_hash})));
    } else if (view.kind() == Kind::kList || view.kind() == Kind::kStream) {
      continue;  // only their ends are prefetched
    }
    last = &part;
    prefetch.add_write(view, part.operation);
  }
  prefetch.run();
}

}  // namespace ram::machine
