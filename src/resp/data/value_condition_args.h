// The options IFEQ, IFNE, IFDEQ and IFDNE of SET and DELEX.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/detail.h"
#include "base/ascii.h"
#include "resp/registry/calls.h"
#include "value/arguments.h"
#include "value/strings/value_condition.h"

namespace ram::resp {

struct ValueCondition {
  uint32_t flags = 0;  // of value::kIfValue
  std::string_view operand = {};

  // Returns nullopt if `word` is none of the four options.
  static std::optional<ValueCondition> named(std::string_view word) {
    constexpr uint32_t kDiffers = value::kIfValueDiffers;
    constexpr uint32_t kByDigest = value::kIfValueByDigest;
    if (is_word(word, "IFEQ")) return ValueCondition{};
    if (is_word(word, "IFNE")) return ValueCondition{.flags = kDiffers};
    if (is_word(word, "IFDEQ")) return ValueCondition{.flags = kByDigest};
    if (is_word(word, "IFDNE")) return ValueCondition{.flags = kByDigest | kDiffers};
    return std::nullopt;
  }

  bool is_by_digest() const { return (flags & value::kIfValueByDigest) != 0; }

  // Returns false if it wrote an error.
  bool check(Reply& error) const {
    constexpr size_t kDigestDigits = 16;
    if (!is_by_digest() || operand.size() == kDigestDigits) return true;
    error.error("ERR must be exactly 16 hexadecimal characters");
    return false;
  }

  // Makes the rest of the command's step depend on its first key.
  void add_to(WriteCall& call) const {
    value::ArgumentWriter argument;
    is_by_digest() ? argument.add(to_lower(operand)) : argument.add(operand);
    Detail::add(
        call.batch,
        argument.in(
            {.kind = value::kIfValue, .flags = flags, .table = call.table, .key = call.words[1]}));
  }
};

}  // namespace ram::resp
