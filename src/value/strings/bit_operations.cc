#include "value/strings/bit_operations.h"

#include <algorithm>
#include <span>

#include "base/limits.h"
#include "value/collections/views.h"
#include "value/key_work.h"
#include "value/operation_table.h"

namespace ram::value {
namespace {
namespace bit_family {

Outcome combine(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (cell.is_collection()) return Outcome::kWrongKind;
  std::string& bits = work.hand().edit_element();
  join_string(static_cast<BitJoin>(operation.delta), bits, Views::of(cell));
  work.spend(work_of_combining(bits.size()));
  answers.nothing();
  return Outcome::kApplied;
}

Outcome store(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  Hand& hand = work.hand();
  if (std::ssize(hand.element()) > operation.delta) return Outcome::kOverflow;
  std::string& text = work.new_text();
  text.swap(hand.edit_element());
  hand.clear();
  work.spend(text.size());
  cell.change(Kind::kString, text, work);
  cell.set_end(std::nullopt);
  answers.nothing();
  return Outcome::kApplied;
}

template <uint64_t kMost>
bool has_delta_up_to(const Operation& operation) {
  return static_cast<uint64_t>(operation.delta) <= kMost;
}

// ---- forecasts ----

uint64_t combine_work(KeyWork& key) {
  return key.string_bytes();
}

uint64_t stored_size(const Operation& operation) {
  return static_cast<uint64_t>(operation.delta);
}

uint64_t store_work(KeyWork& key) {
  key.added.longest_bytes = stored_size(key.operation);
  return key.added.longest_bytes * cost::kStoredByte;
}

// ---- rows ----

constexpr OperationRow kRows[] = {
    family_operation(kLevelThree, kCombineBits, "combine bits", Effect::kReads,
                     {combine_work, kNoGrowth, leaves_elements}, combine, kNoEvent, "nothing",
                     {.is_valid = has_delta_up_to<static_cast<uint64_t>(BitJoin::kNot)>}),
    family_operation(
        kLevelThree, kStoreBits, "store bits", Effect::kGrows,
        {store_work, {.resize = Resize::kComputes, .size = stored_size}, may_do_anything}, store,
        "$ set", "nothing", {.is_valid = has_delta_up_to<kValueBytesMax>}, Reveals::kNothing),
};

}  // namespace bit_family
}  // namespace

void join_string(BitJoin how, std::string& into, const View& other) {
  if (into.empty() && how == BitJoin::kOr) return other.append_to(into);
  const size_t size = other.bytes();
  into.resize(std::max(into.size(), size));
  for (size_t at = 0; at < size;) {
    const std::string_view piece = other.piece(at);
    byte_kernels().join(how, into.data() + at, piece);
    at += piece.size();
  }
  if (how == BitJoin::kAnd || how == BitJoin::kNot) {
    std::fill_n(into.data() + size, into.size() - size, how == BitJoin::kAnd ? '\0' : '\xff');
  }
}

std::span<const OperationRow> bit_operations() {
  return bit_family::kRows;
}

}  // namespace ram::value
