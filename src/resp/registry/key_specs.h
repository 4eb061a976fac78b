// Key specs: which words of a request are keys, and how the command uses them.
//
// ACL checks, the order of a pipeline, the lease check of a read, client-side caching and COMMAND
// all follow these specs. The model is that of Redis 7 ("Command key specifications").
//
// Immutable.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string_view>

#include "resp/protocol/args.h"

namespace ram::resp {

// How a command uses a key: a set of the bits below.
using KeyUse = uint16_t;

namespace use {

// Redis' flags. One of these four says what happens to the stored value.
inline constexpr KeyUse kRO = 1U << 0U;  // read only
inline constexpr KeyUse kRW = 1U << 1U;  // changed
inline constexpr KeyUse kOW = 1U << 2U;  // overwritten
inline constexpr KeyUse kRM = 1U << 3U;  // removed
// These say which ACL rights are needed: %R~ for the first, %W~ for the other three.
inline constexpr KeyUse kAccess = 1U << 4U;  // the data reaches the client or another key
inline constexpr KeyUse kUpdate = 1U << 5U;
inline constexpr KeyUse kInsert = 1U << 6U;
inline constexpr KeyUse kDelete = 1U << 7U;
// A sharded channel. COMMAND INFO shows it as a key, and nothing else treats it as one.
inline constexpr KeyUse kNotKey = 1U << 8U;
// The spec has the widest use. Command::inspect narrows it for a request.
inline constexpr KeyUse kVariable = 1U << 9U;
// Not in Redis: a key that a script declares. ACL checks it, but the command itself never reads it.
inline constexpr KeyUse kDeclared = 1U << 10U;

// The usual combinations.
inline constexpr KeyUse kMetadata = kRO;                    // EXISTS, STRLEN
inline constexpr KeyUse kRead = kRO | kAccess;              // GET
inline constexpr KeyUse kModify = kRW | kAccess | kUpdate;  // INCR
inline constexpr KeyUse kChange = kRW | kUpdate;            // EXPIRE
inline constexpr KeyUse kExtend = kRW | kInsert;            // APPEND
inline constexpr KeyUse kTake = kRW | kAccess | kDelete;    // GETDEL
inline constexpr KeyUse kOverwrite = kOW | kUpdate;         // MSET
inline constexpr KeyUse kCreate = kOW | kInsert;            // SETNX
inline constexpr KeyUse kRemove = kRM | kDelete;            // DEL

}  // namespace use

// Redis' commands word their errors for an invalid numkeys in several ways.
enum class NumkeysErrors : uint8_t {
  kAsZunion,  // also ZINTER, ZDIFF, their STORE forms, and ZINTERCARD
  kAsSintercard,
  kAsLmpop,   // also ZMPOP and the blocking forms; at least one word must follow the keys
  kAsMsetex,  // a value follows each key
};

// One run of keys. Make it with the functions below.
struct KeySpec {
  // The positions begin, begin + step, ... below end.
  struct Positions {
    size_t begin = 0;
    size_t end = 0;
    size_t step = 1;
  };

  KeyUse use = 0;
  int start = 0;             // the first word, or where the search for `keyword` starts
  std::string_view keyword;  // if not empty, the run starts after this word
  bool is_counted = false;   // the run starts with the number of keys (numkeys)
  NumkeysErrors numkeys_errors = NumkeysErrors::kAsZunion;
  int last = 0;  // relative to the first key; if negative, from the end of the request
  int step = 1;
  int limit = 0;  // if above 1, only the first 1/limit of the remaining words are keys

  constexpr bool is_fixed() const { return keyword.empty() && !is_counted && limit <= 1; }
  // Whether the command itself reads or writes these words as keys.
  constexpr bool is_touched() const { return (use & (use::kNotKey | use::kDeclared)) == 0; }
  // Empty if the keyword is missing or numkeys is invalid.
  Positions find(Words words) const;
};

// GET key
constexpr KeySpec key_at(int position, KeyUse use) {
  return {.use = use, .start = position};
}
// MSET key value [key value ...]; with last = -2, BLPOP key [key ...] timeout
constexpr KeySpec key_range(int first, int last, KeyUse use, int step = 1) {
  return {.use = use, .start = first, .last = last < 0 ? last : last - first, .step = step};
}
// ZUNION numkeys key [key ...]
constexpr KeySpec counted_keys(int numkeys_position, KeyUse use,
                               NumkeysErrors errors = NumkeysErrors::kAsZunion) {
  return {.use = use,
          .start = numkeys_position,
          .is_counted = true,
          .numkeys_errors = errors,
          .step = errors == NumkeysErrors::kAsMsetex ? 2 : 1};
}
// GEORADIUS ... STORE key
constexpr KeySpec key_after(std::string_view keyword, int search_from, KeyUse use) {
  return {.use = use, .start = search_from, .keyword = keyword};
}
// With limit = 2, XREAD ... STREAMS key [key ...] id [id ...]
constexpr KeySpec keys_after(std::string_view keyword, int search_from, KeyUse use, int limit = 0) {
  return {.use = use, .start = search_from, .keyword = keyword, .last = -1, .limit = limit};
}

// The specs of one command, in the order of their words.
class KeySpecs {
 public:
  constexpr KeySpecs() = default;
  constexpr KeySpecs(std::initializer_list<KeySpec> specs) {
    for (const KeySpec& spec : specs) {
      specs_.at(size_++) = spec;
      if (spec.is_touched() && !(spec.is_fixed() && extend_range(spec))) are_scattered = true;
    }
  }

  constexpr const KeySpec* begin() const { return specs_.data(); }
  constexpr const KeySpec* end() const { return specs_.data() + size_; }
  constexpr size_t size() const { return size_; }

  // Whether the command touches keys that its words name.
  constexpr bool any() const { return first != 0 || are_scattered; }

  // The touched keys as one range, for the hot path. first is 0 if there is no such range, and a
  // negative last counts from the end.
  int first = 0;
  int last = 0;
  int step = 0;
  bool are_scattered = false;  // the range does not cover all touched keys

 private:
  constexpr bool extend_range(const KeySpec& spec) {
    if (first == 0) {
      first = spec.start;
      step = spec.step;
    } else if (last < 0 || spec.start != last + 1 || step != 1 || spec.step != 1) {
      return false;
    }
    last = spec.last < 0 ? spec.last : spec.start + spec.last;
    return true;
  }

  size_t size_ = 0;
  std::array<KeySpec, 3> specs_{};
};

// The first argument is the only key.
constexpr KeySpecs one_key(KeyUse use) {
  return {key_at(1, use)};
}
// Every argument is a key.
constexpr KeySpecs all_keys(KeyUse use) {
  return {key_range(1, -1, use)};
}

}  // namespace ram::resp
