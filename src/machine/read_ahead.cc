#include "machine/read_ahead.h"

#include "base/check.h"
#include "base/prefetch.h"
#include "store/same_bytes.h"
#include "value/collections/collection_prefetch.h"
#include "value/collections/views.h"
#include "value/keys/generic.h"
#include "value/kind.h"
#include "value/operation_table.h"
#include "value/tables/ordered_tables.h"

namespace ram::machine {
namespace {

// Lower families use a value as a whole, and higher ones are for tables, strings and new keys.
bool may_use_elements(value::OperationKind kind) {
  return kind > value::kPlace && kind < value::kCreateOrdered;
}

}  // namespace

void ReadAhead::start(const RecordReader& record) {
  record_ = record;
  undecoded_ = taken_ = decoded_ = 0;
  conditions_left_ = operations_left_ = 0;
  stops_at_portions_ = false;
  fill();
  for (size_t i = 0; i < kReach; ++i) prefetch_next_entry();
}

[[gnu::noinline]] void ReadAhead::skip_parts() {
  for (uint32_t left = conditions_left_ + operations_left_; left > 0; --left) take();
}

void ReadAhead::start_portions(std::string_view transaction) {
  record_.reset();
  taken_ = decoded_ = 0;
  value::TransactionReader& reader = reader_.emplace(transaction);
  reader.skip_conditions();
  head_ = {.bytes = transaction, .operations = reader.operations()};
  undecoded_ = operations_left_ = reader.operations();
  conditions_left_ = 0;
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
  const size_t end = taken_ + kParts - kReach;
  probed_ = prefetched_ = 0;
  any_on_elements_ = false;
  if (undecoded_ > 0) decode_rest(end);
  for (std::string_view bytes; decoded_ < end && record_ && record_->next(bytes);) {
    // The record has left the cache since it entered the log.
    __builtin_prefetch(bytes.data() + kRecordBytesAhead);
    __builtin_prefetch(bytes.data() + kRecordBytesAhead + store::Blocks::kLineBytes);
    Part& part = at(decoded_);
    value::TransactionReader reader(bytes);
    part.head = {bytes, reader.conditions(), reader.operations()};
    if (reader.conditions() == 0 && reader.operations() <= 1) [[likely]] {
      if (reader.operations() == 1) decode_operation(reader, part, nullptr);
      ++decoded_;
    } else {
      undecoded_ = reader.conditions() + reader.operations();
      reader_.emplace(bytes);
      decode_rest(end);
    }
  }
  if (probed_ < 2) {  // a single key has no cache misses to overlap with
    probed_ = 0;
    return;
  }
  store::HashIndex::prefetch_newest({probes_.data(), probed_});
  if (any_on_elements_) prefetch_collections();
}

[[gnu::noinline, gnu::flatten]] void ReadAhead::decode_rest(size_t end) {
  const Part* previous = nullptr;
  for (; undecoded_ > 0 && decoded_ < end; --undecoded_) {
    Part& part = at(decoded_++);
    if (!reader_->next(part.condition)) {
      decode_operation(*reader_, part, previous);
      previous = reader_->row().names == value::Names::kOneKey ? &part : nullptr;
    } else if (value::row_of(part.condition.kind).operands[0] == value::Operand::kKey) {
      part.key_hash = tables_.key(part.condition.key).hash;
      add_probe(part, part.condition.table, nullptr);
    }
  }
}

void ReadAhead::decode_operation(value::TransactionReader& reader, Part& part,
                                 const Part* previous) {
  const value::Operation& operation = part.operation;
  RAM_CHECK(reader.next(part.operation));
  if (reader.row().names != value::Names::kOneKey) return;
  const value::Operation* const on_elements =
      may_use_elements(operation.kind) ? &operation : nullptr;
  if (previous == nullptr || !store::same_bytes(operation.key, previous->operation.key)) {
    part.key_hash = tables_.key(operation.key).hash;
    return add_probe(part, operation.table, on_elements);
  }
  // A guard and its edit share one hash, and one probe unless the edit has elements to prefetch.
  part.key_hash = previous->key_hash;
  if (on_elements != nullptr || !store::same_bytes(operation.table, previous->operation.table)) {
    add_probe(part, operation.table, on_elements);
  }
}

void ReadAhead::add_probe(const Part& part, std::string_view table,
                          const value::Operation* on_elements) {
  const Tables::Table* const found = tables_.find(table);
  if (found == nullptr) return;
  any_on_elements_ |= on_elements != nullptr;
  on_elements_[probed_] = on_elements;
  tables_.store().start_probe(*found->stored, part.key_hash, probes_[probed_++]);
}

[[gnu::noinline]] void ReadAhead::prefetch_collections() {
  value::CollectionPrefetch prefetch;
  const store::Entry* done = nullptr;
  for (size_t i = 0; i < probed_; ++i) {
    const store::Entry* const entry = probes_[i].entry;
    if (on_elements_[i] == nullptr || entry == nullptr || entry == done) continue;
    if (!entry->is_tree()) {
      if (entry->is_collection()) prefetch_for_read(entry->value());
      continue;
    }
    const Kind kind = value::kind_of(entry->type());
    if (kind == Kind::kList || kind == Kind::kStream) done = entry;  // only its ends are prefetched
    prefetch.add_write(value::Views::of(kind, entry->tree()), *on_elements_[i]);
  }
  prefetch.run();
}

}  // namespace ram::machine
