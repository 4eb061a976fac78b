#include "value/streams/packed_entry.h"

#include <cstdint>
#include <optional>

#include "base/codec.h"
#include "value/decimal.h"

namespace ram::value {
namespace {

constexpr uint8_t kFirstNameList = 0x80;

bool entry_has_names(std::string_view fields, std::string_view list) {
  Reader names(list);
  for (Reader words(fields); !words.rest().empty(); words.bytes()) {
    if (words.bytes() != names.bytes()) return false;
  }
  return names.finished();
}

std::string name_list_of(std::string_view fields) {
  std::string list;
  for (Reader words(fields); !words.rest().empty(); words.bytes()) {
    Writer(list).bytes(words.bytes());
  }
  return list;
}

std::string packed_values(std::string_view fields, size_t list) {
  std::string stored;
  Writer out(stored);
  out.u8(static_cast<uint8_t>(kFirstNameList + list));
  out.u8(0);
  for (Reader words(fields); !words.rest().empty();) {
    words.bytes();
    const std::string_view text = words.bytes();
    if (const int64_t number = parse_decimal(text).value_or(-1); number >= 0) {
      out.varint(2 * static_cast<uint64_t>(number) + 1);
    } else {
      out.varint(2 * text.size());
      out.raw(text);
    }
  }
  return stored;
}

}  // namespace

PackedEntry pack_entry(std::string_view fields, std::string_view name_lists) {
  if (fields.size() > kPackedEntryBytesMax) return {};
  size_t list = 0;
  for (Reader lists(name_lists); !lists.rest().empty();) {
    if (entry_has_names(fields, lists.bytes())) return {packed_values(fields, list), {}};
    if (++list == kNameListsMax) return {};
  }
  std::string added;
  Writer(added).bytes(name_list_of(fields));
  if (name_lists.size() + added.size() > kNameListsBytesMax) return {};
  return {packed_values(fields, list), std::string(name_lists) + added};
}

void unpack_entry(std::string_view stored, std::string_view name_lists, std::string& fields) {
  Reader lists(name_lists);
  for (auto list = static_cast<uint8_t>(stored[0]); list > kFirstNameList; --list) lists.bytes();
  Reader values(stored.substr(2));
  fields.clear();
  Writer out(fields);
  for (Reader names(lists.bytes()); !names.rest().empty();) {
    out.bytes(names.bytes());
    if (const uint64_t head = values.varint(); head % 2 == 1) {
      out.bytes(Decimal(static_cast<int64_t>(head / 2)).text());
    } else {
      out.bytes(values.raw(head / 2));
    }
  }
}

}  // namespace ram::value
