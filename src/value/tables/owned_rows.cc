#include "value/tables/owned_rows.h"

#include "base/codec.h"
#include "base/hex.h"
#include "base/table_name.h"

namespace ram::value {
namespace {

constexpr std::string_view kWord = "owned ";

}  // namespace

std::string owned_table(NodeId origin) {
  const auto name = system_table_name(std::string(kWord) + hex_of(origin.value));
  return {name.begin(), name.end()};
}

bool is_owned_table(std::string_view name) {
  return is_system_table(name) && name.starts_with(kWord);
}

std::string owned_row(std::string_view table, std::string_view key) {
  std::string row;
  Writer writer(row);
  writer.bytes(table);
  writer.raw(key);
  return row;
}

std::string owned_value(uint64_t owner) {
  std::string value;
  Writer(value).varint(owner);
  return value;
}

OwnedKey owned_key(std::string_view row, std::string_view value) {
  Reader name(row);
  OwnedKey owned;
  owned.table = name.bytes();
  owned.key = name.rest();
  Reader number(value);
  owned.owner = number.varint();
  // A malformed row names no key.
  return name.ok() && number.finished() ? owned : OwnedKey();
}

}  // namespace ram::value
