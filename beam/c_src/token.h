// One term that was read from stored bytes without the VM, or the start of a tuple.
#pragma once

#include <cstdint>
#include <string_view>

namespace ram::beam {

struct Token {
  enum class Type : uint8_t { kUnknown, kInteger, kAtom, kBinary, kTuple };

  Type type = Type::kUnknown;
  int64_t number = 0;           // an integer, or the size of a tuple
  std::string_view bytes = {};  // a binary, or the name of an atom in Latin-1 or UTF-8

  bool operator==(const Token&) const = default;
};

}  // namespace ram::beam
