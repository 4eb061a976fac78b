#include "node/writes/work_estimate.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "node/memory/growth.h"
#include "tree/draft.h"
#include "value/arguments.h"
#include "value/collections/field_ttl.h"
#include "value/collections/hash.h"
#include "value/collections/list.h"
#include "value/collections/set.h"
#include "value/collections/sorted_set.h"
#include "value/collections/views.h"
#include "value/keys/generic.h"
#include "value/kind.h"
#include "value/streams/stream.h"
#include "value/streams/stream_view.h"
#include "value/strings/bit_operations.h"
#include "value/strings/hyperloglog.h"
#include "value/strings/paged_string.h"
#include "value/strings/patch.h"
#include "value/strings/value_condition.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {
namespace work_estimate {

using ram::Kind;
using value::OperationKind;

// ---- the work of one ... ----

constexpr uint64_t kLookup = 600;
constexpr uint64_t kBasicOperation = 2'000;
constexpr uint64_t kFamilyOperation = 4'000;
constexpr uint64_t kStreamOperation = 16'000;
constexpr uint64_t kPart = 1'200;      // as kTransactionParts counts them
constexpr uint64_t kStoredByte = 2;    // it is copied and hashed
constexpr uint64_t kAnsweredByte = 2;  // it is copied to the session, and to the caller
// Beyond this size, each copy of an answer also faults in fresh pages, which no instruction count
// shows.
constexpr uint64_t kLongAnswerBytes = uint64_t{2} << 20;
constexpr uint64_t kFaultedByte = 8;
constexpr uint64_t kVisitedElement = 128;
constexpr uint64_t kSearchedElement = 192;  // and perhaps removed
constexpr uint64_t kErasedMember = 2'400;
constexpr uint64_t kExpiredField = 4'800;
constexpr uint64_t kListCut = 24'000;  // a leaf is hashed again
constexpr uint64_t kPendingEntry = 10'000;
constexpr uint64_t kExaminedEntry = 6'000;
constexpr uint64_t kDenseRegisters = 32'000;
constexpr uint64_t kSparseRegisters = 160'000;
constexpr uint64_t kByteOfRuns = 20;
constexpr uint64_t kClearedTable = 16'000;

// Up to here, the size of a value makes no difference.
constexpr uint64_t kShortBytes = 1'024;

constexpr bool is_on_stream(OperationKind kind) {
  return kind >= value::kStreamAdd && kind < OperationKind{160};
}

uint64_t at_most(int64_t wanted, uint64_t most) {
  return std::min(static_cast<uint64_t>(wanted), most);
}

uint64_t answer_work(uint64_t bytes) {
  return bytes * (kAnsweredByte + (bytes > kLongAnswerBytes ? kFaultedByte : 0));
}

// The work of an operation as far as its own bytes show it.
uint64_t fixed_work(const value::Operation& operation) {
  const uint64_t bytes = (operation.key.size() + operation.value.size()) * kStoredByte;
  if (value::row_of(operation.kind).names == value::Names::kTable) return kClearedTable;
  if (!value::is_of_family(operation.kind)) return kBasicOperation + bytes;
  return (is_on_stream(operation.kind) ? kStreamOperation : kFamilyOperation) + bytes +
         value::argument_parts(operation) * kPart;
}

// These add nothing to their key, and their work does not depend on its value.
bool has_only_fixed_work(const value::Operation& operation) {
  const OperationKind kind = operation.kind;
  // A comparison reads no more bytes than its argument has.
  if (kind == value::kIfValue) return (operation.flags & value::kIfValueByDigest) == 0;
  return kind == OperationKind::kErase || kind == OperationKind::kEndTime ||
         kind == OperationKind::kIfAbsent || kind == OperationKind::kIfPresent;
}

// The rest of the work of one operation, which depends on the value of its key. It looks the key up
// only if it has to.
class KeyWork {
 public:
  // `hand`: what the previous operations have taken from their keys.
  KeyWork(const store::Store& store, const value::Operation& operation, const store::Key& key,
          Additions& unapplied, Additions& hand)
      : store_(store), operation_(operation), key_(key), unapplied_(unapplied), hand_(hand) {}

  uint64_t estimate() {
    if (!value::is_of_family(operation_.kind)) return of_basic();
    if (value::may_grow(operation_.kind)) added = {operation_.count, longest_argument()};
    return is_on_stream(operation_.kind) ? of_stream() : of_family();
  }

  Additions added;  // set by estimate()

 private:
  uint64_t of_basic() {
    added.longest_bytes = operation_.value.size();
    switch (operation_.kind) {
      case OperationKind::kGet:
      case OperationKind::kTake:
      case OperationKind::kExchange:
        return answer_work(string_bytes());
      case OperationKind::kAppend:
        return of_string_edit(string_bytes() + operation_.value.size(), 1);
      case OperationKind::kSetEnd:  // a large value is shared once it has a TTL
        return view().has_ttl() ? 0 : contiguous_bytes() * kStoredByte;
      case OperationKind::kDropEnd:
        return contiguous_bytes() * kStoredByte;
      case OperationKind::kOwn:  // it follows a put, and writes a row
        return kFamilyOperation;
      default:
        return 0;
    }
  }

  uint64_t of_family() {
    const OperationKind kind = operation_.kind;
    if (value::is_patch(kind)) {
      return of_string_edit(value::size_after_patch(operation_), operation_.count);
    }
    if (kind == value::kRaiseRegisters) return of_registers() + operation_.value.size() * 16;
    if (kind == value::kCombineBits) return string_bytes();
    if (kind == value::kStoreBits) {
      added.longest_bytes = static_cast<uint64_t>(operation_.delta);
      return added.longest_bytes * kStoredByte;
    }
    if (kind == value::kIfValue) return string_bytes() * kStoredByte;
    if (kind == value::kCapture) return answer_work(contiguous_bytes());
    if (kind == value::kLift) {
      hand_ = {elements(), std::max(string_bytes(), element_bytes())};
      return contiguous_bytes() * kStoredByte;
    }
    if (kind == value::kListPeek || kind == value::kSetMoveOut) {
      hand_ = {1, kind == value::kListPeek ? element_bytes() : operation_.value.size()};
      return hand_.longest_bytes * (1 + kStoredByte);
    }
    if (kind == value::kPlace || kind == value::kListPushHand || kind == value::kSetMoveIn) {
      added = hand_;
      return 0;
    }
    return of_removal_or_search();
  }

  // A few updates edit the runs of a sparse value, and each adds at most three bytes to them.
  uint64_t of_registers() {
    if (!view().exists() || value::Views::is_tree(view())) return kSparseRegisters;
    const std::string_view stored = value::Views::inline_bytes(view());
    const uint64_t updates = added.elements = operation_.value.size() / 3;
    if (value::hll::is_dense(stored)) return updates > 1 ? kDenseRegisters : kDenseRegisters / 2;
    if (updates > value::hll::kUpdatesOfRunsMax) return kSparseRegisters;
    const uint64_t bytes = string_bytes() + 3 * unapplied_.elements;
    return std::min((1 + updates) * bytes * kByteOfRuns, kSparseRegisters);
  }

  uint64_t of_removal_or_search() {
    const OperationKind kind = operation_.kind;
    if (kind == value::kHashTake || kind == value::kSetFieldTtls)
      return of_answer(operation_.count);
    if (kind == value::kExpireFields) return at_most(operation_.delta, elements()) * kExpiredField;
    if (kind == value::kListPop || kind == value::kSetPop || kind == value::kSortedSetPop) {
      const uint64_t count = at_most(operation_.delta, elements());
      if (kind == value::kListPop) return of_answer(count) + (count > 1 ? kListCut : 0);
      const uint64_t most = kind == value::kSetPop ? count : tree::Draft::kEagerCutMax;
      return of_answer(count) + std::min(count, most) * kErasedMember;
    }
    if (value::erases_range(kind)) {
      // Each unapplied member can be erased only once.
      const uint64_t unapplied = std::min(unapplied_.elements, tree::Draft::kEagerCutMax);
      unapplied_.elements -= unapplied;
      const uint64_t stored =
          view().kind() == Kind::kSortedSet ? value::erased_range(view(), operation_).count : 0;
      const uint64_t count = std::min(stored + unapplied, tree::Draft::kEagerCutMax);
      return count == 0 ? 0 : count * (kErasedMember + element_bytes());
    }
    if (kind == value::kListRemove || kind == value::kListInsert) {
      const uint64_t compared = std::min<uint64_t>(operation_.value.size(), element_bytes());
      return kListCut + elements() * std::max(kSearchedElement, compared);
    }
    if (kind == value::kListRemoveAt) {
      // A run takes about four bytes, and no leaf is cut twice.
      const uint64_t runs = operation_.value.size() / 4;
      return kListCut + std::min(runs * kListCut, (elements() + runs) * kVisitedElement);
    }
    return kind == value::kListTrim || kind == value::kListInsertAt ? kListCut : 0;
  }

  uint64_t of_stream() {
    const OperationKind kind = operation_.kind;
    constexpr uint64_t kMost = value::kStreamDeliveryEntriesMax;
    if (kind == value::kStreamAdd) added = {1, operation_.value.size()};
    // These can make all entries new to a group.
    if (kind == value::kStreamSetGroup || kind == value::kStreamCreateGroup) {
      added.elements = stored_elements();
    }
    if (kind == value::kStreamDeliver || kind == value::kStreamClaim) {
      added.pending =
          kind == value::kStreamClaim ? operation_.count : at_most(operation_.delta, deliverable());
      return of_delivery(added.pending);
    }
    if (kind == value::kStreamEraseConsumer) {
      return std::min(erasable_with_consumer(), tree::Draft::kEagerCutMax) * kErasedMember;
    }
    if (kind == value::kStreamDelete || kind == value::kStreamTrimByGroups) return of_groups();
    if (kind != value::kStreamAutoClaim) return 0;
    const uint64_t pending = std::min(elements(), kMost);
    const uint64_t claimed = at_most(operation_.second, pending);
    added.pending = claimed;
    return of_delivery(claimed) + std::min(10 * claimed, pending) * kExaminedEntry;
  }

  // What a deletion does in the stream's groups.
  uint64_t of_groups() {
    const bool drops = (operation_.flags & value::kStreamDropsPending) != 0;
    if (!drops && (operation_.flags & value::kStreamOnlyAcknowledged) == 0) return 0;
    if (view().kind() != Kind::kStream) {
      return operation_.kind == value::kStreamDelete ? operation_.count * kExaminedEntry
                                                     : unapplied_.elements * kPart;
    }
    const value::StreamView stream(view());
    const uint64_t groups = std::max<uint64_t>(stream.groups().count, 1);  // one may be unapplied
    if (operation_.kind == value::kStreamDelete) return groups * operation_.count * kExaminedEntry;
    const value::RowRange all = stream.entries();
    // Each has two rows, which precede the entries.
    const uint64_t pending = all.first / 2 + unapplied_.pending;
    const uint64_t excess =
        stream.excess_entries(all, static_cast<uint64_t>(operation_.delta),
                              value::id_in(value::ArgumentReader(operation_).next()));
    const uint64_t met = std::min(pending, groups * at_most(operation_.second, excess));
    const uint64_t skipped = drops ? 0 : std::min(pending, value::kStreamTrimSkippedMax);
    return (groups + met) * kPendingEntry + skipped * kPart;
  }

  // Its pending entries, and those that deleted consumers have left behind.
  uint64_t erasable_with_consumer() {
    const uint64_t unapplied = unapplied_.pending + unapplied_.elements;
    if (view().kind() != Kind::kStream) return unapplied;
    const value::StreamView stream(view());
    value::ArgumentReader names(operation_);
    const auto group = stream.group(names.next());
    if (!group) return unapplied;
    const auto consumer = stream.consumer(*group, names.next());
    const uint64_t own = consumer ? stream.pending_of(*group, consumer->number).count : 0;
    // What one deletion leaves is erased by the next.
    added.pending = own - std::min(own, tree::Draft::kEagerCutMax);
    return unapplied + group->orphans + own;
  }

  // Consumers often ask for all new entries of a long stream, and get a few.
  uint64_t deliverable() {
    uint64_t stored = 0;
    if (view().kind() == Kind::kStream) {
      const value::StreamView stream(view());
      if (const auto group = stream.group(value::ArgumentReader(operation_).next())) {
        stored = stream.entries_after(group->last_delivered).count;
        const bool is_again = (operation_.flags & value::kStreamRedeliver) != 0;
        if (is_again) stored += stream.pending_rows(*group).count;
      }
    }
    return std::min(stored + unapplied_.elements, value::kStreamDeliveryEntriesMax);
  }

  uint64_t of_delivery(uint64_t entries) { return of_answer(entries) + entries * kPendingEntry; }

  uint64_t of_answer(uint64_t count) {
    const uint64_t bytes = std::min<uint64_t>(count * element_bytes(), kTransactionBytesMax);
    return count * kVisitedElement + answer_work(bytes);
  }

  // What is not in pages yet is copied, and so is a page for each edit.
  uint64_t of_string_edit(uint64_t end, uint64_t edits) {
    const uint64_t size = std::max(string_bytes(), std::min<uint64_t>(end, kValueBytesMax));
    added.longest_bytes = size;
    if (size <= value::kContiguousBytesMax) return size * kStoredByte;
    const uint64_t paged = value::Views::is_paged(view()) ? view().bytes() : 0;
    return (size - paged + edits * value::kPageBytes) * kStoredByte;
  }

  uint64_t longest_argument() const {
    if (operation_.value.size() <= kShortBytes) return 0;
    size_t longest = 0;
    for (value::ArgumentReader in(operation_); in.more();) {
      longest = std::max(longest, in.next().size());
    }
    return longest;
  }

  // ---- the value that the operation will find ----

  const View& view() {
    if (view_) return *view_;
    const store::Table* const table = store_.find_table(operation_.table);
    const store::Entry* const entry = table == nullptr ? nullptr : store_.find(*table, key_);
    if (entry == nullptr) return view_.emplace();
    const Kind kind = value::kind_of(entry->type());
    return view_.emplace(entry->is_tree()
                             ? value::Views::of(kind, entry->tree())
                             : value::Views::of(kind, entry->value(), {}, entry->ends()));
  }
  bool is_string() { return view().kind() == Kind::kString; }
  uint64_t string_bytes() {
    return std::max<uint64_t>(is_string() ? view().bytes() : 0, unapplied_.longest_bytes);
  }
  uint64_t contiguous_bytes() { return value::Views::is_tree(view()) ? 0 : string_bytes(); }
  uint64_t stored_elements() { return is_string() ? 0 : view().size(); }
  uint64_t elements() { return stored_elements() + unapplied_.elements; }
  // Of an average element, or of one at an end if that is longer.
  uint64_t element_bytes() {
    uint64_t bytes = unapplied_.longest_bytes;
    if (is_string() || !value::Views::is_tree(view())) return bytes;
    const tree::Version tree = value::Views::tree_of(view());
    for (const uint64_t position : {uint64_t{0}, tree.count() - 1}) {
      const tree::Element end = tree.at(position);
      bytes = std::max<uint64_t>(bytes, end.key.size() + end.value.size());
    }
    return std::max(bytes, tree.bytes() / tree.count());
  }

  const store::Store& store_;
  const value::Operation& operation_;
  const store::Key& key_;
  Additions& unapplied_;
  Additions& hand_;
  std::optional<View> view_;
};

void add(Additions& sum, const Additions& more) {
  sum.elements = std::min<uint64_t>(sum.elements + more.elements, UINT32_MAX);
  sum.pending += more.pending;
  sum.longest_bytes = std::max(sum.longest_bytes, more.longest_bytes);
}

}  // namespace work_estimate
}  // namespace

WorkEstimator::Slot& WorkEstimator::slot_of(uint64_t hash) {
  if (slots_.empty()) slots_.resize(kSlots);
  Slot& slot = slots_[hash % kSlots];
  if (slot.generation != generation_) {
    slot = {generation_, slot.generation + 1 == generation_ ? slot.newer : Additions(), {}};
  }
  return slot;
}

WriteSurvey WorkEstimator::survey_operations(const store::Store& store,
                                             std::string_view transaction) {
  namespace estimate = work_estimate;
  value::TransactionReader reader(transaction);
  WriteSurvey found;
  for (value::Condition condition; reader.next(condition);) {
    found.work += (1 + condition.count) * estimate::kLookup;
  }
  bool bound_needs_store = false;
  bool has_portions = false;
  Additions hand;
  for (value::Operation operation; reader.next(operation);) {
    bound_needs_store |= value::is_patch(operation.kind) || operation.kind == value::kLift;
    has_portions |= operation.step == value::Step::kPortion;
    found.growth_overhead += growth_overhead_of(operation);
    found.names_owner |= operation.kind == value::OperationKind::kOwn;
    found.work += estimate::fixed_work(operation);
    if (operation.kind == value::OperationKind::kClearAll) {
      found.work += store.table_count() * estimate::kClearedTable;
    }
    if (estimate::has_only_fixed_work(operation)) continue;
    const store::Key key = store.key(operation.key);
    Slot& slot = slot_of(key.hash);
    estimate::KeyWork on_key(store, operation, key, slot.all, hand);
    found.work += on_key.estimate();
    estimate::add(slot.all, on_key.added);
    estimate::add(slot.newer, on_key.added);
  }
  if (bound_needs_store) found.growth_overhead = 0;
  if (has_portions) found.work *= 2;  // they may have to be computed twice
  // Rounded, because writes with equal surveys share one entry of the queue.
  found.work = (found.work + kPlainWork / 2) / kPlainWork * kPlainWork;
  return found;
}

}  // namespace ram::node
