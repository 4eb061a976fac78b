// Hostile bytes as an inline collection, and as a transaction on collections of every kind in both
// forms. What the decoders accept must leave valid values, and the same state on two nodes.
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "machine/machine.h"
#include "machine/record.h"
#include "store/store.h"
#include "value/collections/inline_collection.h"
#include "value/collections/views.h"
#include "value/keys/generic.h"
#include "value/kind.h"
#include "value/strings/string_copies.h"
#include "value/transaction_codec.h"

namespace ram {
namespace {

constexpr Kind kFilledKinds[] = {Kind::kHash, Kind::kSet, Kind::kSortedSet, Kind::kList};

void read_all(View view) {
  value::StringCopies copies;
  value::Views::keep_copies_in(view, copies);
  uint64_t rank = 0;
  view.for_each([&](const Element& element) {
    RAM_CHECK(view.at(rank).value == element.value);
    RAM_CHECK(view.kind() == Kind::kList || view.rank_of(element.key) == rank);
    ++rank;
    return true;
  });
  RAM_CHECK(rank == view.size());
}

// In the table "t", the keys "1" to "4" are inline, and "A" to "D" are trees.
std::string filling() {
  std::string operations;
  size_t count = 0;
  for (const Kind kind : kFilledKinds) {
    for (const char first : {'0', '@'}) {
      const std::string key(1, static_cast<char>(first + static_cast<char>(kind)));
      value::ArgumentWriter elements;
      for (const char letter : std::string_view(first == '0' ? "ab" : "abcdefgh")) {
        const std::string text(letter < 'g' ? 1 : 600, letter);
        value::add_element(elements, kind, {text, text, static_cast<double>(letter % 3)});
      }
      value::encode(operations,
                    elements.in({.kind = value::fill_operation(kind), .table = "t", .key = key}));
      ++count;
    }
  }
  return value::encode_transaction(0, {}, count, operations, kLevelTwo);
}

uint64_t digest_after(std::string_view transaction, uint64_t hash_seed) {
  static const std::string kFilling = filling();
  store::Store store(hash_seed);
  machine::Machine machine(store, machine::Parameters());
  machine::RecordWriter writer(NodeId(1), Sequence(1), Sequence(), kLevelTwo);
  writer.add(std::string(kFilling));
  writer.add(std::string(transaction));
  SharedBytes record = writer.finish();
  machine::stamp_record(record, WallMs(1000), ElapsedMs(1000));
  RAM_CHECK(machine.apply(LogIndex(1), record.view(), nullptr, NodeId()));
  machine.check_invariants();
  store.check_invariants();
  const auto check = [](const store::Table&, const store::Entry& entry) {
    if (!entry.is_tree()) {
      RAM_CHECK(value::is_valid_inline(entry.type(), entry.value()));
      return;
    }
    RAM_CHECK(!entry.tree().empty());
    entry.tree().check_invariants();
  };
  for (const auto view = store.freeze(); view->next(100, check);) {
  }
  return machine.digest();
}

}  // namespace
}  // namespace ram

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  for (uint8_t type = 1; type < ram::value::kKinds; ++type) {
    if (!ram::value::is_valid_inline(type, bytes)) continue;
    ram::read_all(ram::value::Views::of(ram::value::kind_of(type), bytes));
  }
  if (ram::value::check_transaction(bytes).ok()) {
    RAM_CHECK(ram::digest_after(bytes, 1) == ram::digest_after(bytes, 2));
  }
  return 0;
}
