// The operations of level 2 as they were released, and a generator of arguments for them. It has
// numbers where the product has names, so that it cannot change along with the product.
//
// The files in src/machine/golden follow from every line here. A later level gets a list of its
// own.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

#include "base/codec.h"
#include "base/random.h"
#include "value/arguments.h"
#include "value/streams/stream.h"
#include "value/streams/stream_id.h"
#include "value/testing/testing.h"

namespace ram::machine::testing {

struct Bounds {
  int64_t min = 0;
  int64_t max = 0;
};

struct ReleasedOperation {
  uint8_t number;
  uint32_t flags;  // besides bit 0
  uint8_t parts;   // for each argument
  // The first letter of the keys that it is meant for: hash, set, zset, list, x (stream), bytes,
  // p (HyperLogLog), or ? for any.
  char family;
  // A letter for each string (Generator::argument). Those after a `*` are repeated.
  std::string_view arguments = {};
  Bounds delta = {};
  Bounds second = {};
  bool has_until = false;
};

// The first of each family adds to its keys.
inline constexpr ReleasedOperation kLevelTwoOperations[] = {
    {24, 2, 0, '?'},
    {25, 0, 0, '?'},
    {26, 0, 0, '?'},
    {32, 2, 2, 'h', "*ww"},
    {33, 0, 2, 'h', "*w"},
    {34, 0, 2, 'h', "*w"},
    {35, 0, 2, 'h', "w", {-300, 300}},
    {48, 0, 2, 's', "*w"},
    {49, 0, 2, 's', "*w"},
    {50, 0, 0, 's', "", {0, 3}, {-1'000'000, 1'000'000}},
    {51, 2, 4, 's', "w"},
    {52, 0, 0, 's'},
    {64, 62, 6, 'z', "*sw"},
    {65, 30, 6, 'z', "sw"},
    {66, 0, 6, 'z', "*w"},
    {67, 0, 0, 'z', "", {-4, 3}, {-3, 4}},
    {68, 6, 0, 'z', "ss"},
    {69, 0, 0, 'z', "bb"},
    {70, 6, 0, 'z', "", {0, 3}},
    {96, 6, 1, 'l', "*w"},
    {97, 14, 0, 'l', "", {0, 3}},
    {98, 2, 0, 'l'},
    {99, 2, 0, 'l'},
    {100, 0, 1, 'l', "w", {-9, 9}},
    {101, 0, 0, 'l', "", {-1, 3}, {-4, 0}},
    {102, 0, 1, 'l', "w", {-2, 2}},
    {103, 2, 1, 'l', "ww"},
    {104, 0, 1, 'l', "n"},
    {105, 0, 1, 'l', "w", {0, 9}},
    {128, 14, 0, 'x', "*ww", {-2, 1}, {0, 2}},  // `delta` is relative to the wall time
    {129, 2, 0, 'x', "i", {2, 150}, {0, 250}},
    {130, 0, 2, 'x', "*i"},
    {131, 0, 0, 'x', "ii", {-9, 30}},
    {132, 6, 0, 'x', "ge"},
    {133, 6, 0, 'x', "gi", {-1, 3}},
    {134, 2, 0, 'x', "gi", {-1, 3}},
    {135, 0, 0, 'x', "g"},
    {136, 0, 0, 'x', "gg"},
    {137, 0, 0, 'x', "gg"},
    {138, 6, 0, 'x', "ggi", {1, 5}, {1, 60}},
    {139, 0, 4, 'x', "g*i"},
    {140, 62, 4, 'x', "ggit*i", {0, 2}, {-2, 2}},
    {141, 2, 0, 'x', "ggi", {0, 2}, {1, 3}},
    {160, 0, 0, '?'},
    {161, 0, 0, '?'},
    {176, 0, 1, 'b', "w", {0, 17'000}},
    {177, 0, 1, 'b', "*f"},
    {178, 0, 1, 'b', "*r"},
    {184, 6, 1, 'b', "w"},
    {188, 0, 1, 'p', "u"},
    {193, 2, 2, 'h', "*ww"},
    {194, 2, 2, 's', "*w"},
    {195, 2, 6, 'z', "*sw"},
    {196, 2, 1, 'l', "*w"},
    {198, 2, 2, 'x', "*kw"},
};

// Each statement draws at most once, because C++ leaves the order within an expression open.
class Generator {
 public:
  uint64_t below(uint64_t count) { return mix64(++draws_) % count; }
  int64_t within(Bounds bounds) {
    const auto count = static_cast<uint64_t>(bounds.max - bounds.min + 1);
    return bounds.min + static_cast<int64_t>(below(count));
  }

  // Appends a well-formed operation, whose repeated arguments come `repeats` times.
  void append(value::testing::Transaction& transaction, const ReleasedOperation& released,
              value::Operation operation, uint64_t repeats) {
    operation.kind = static_cast<value::OperationKind>(released.number);
    operation.delta = within(released.delta) + (released.number == 128 ? wall : 0);
    operation.second = within(released.second);
    if (released.number == 97 && (operation.flags & 4U) != 0) operation.delta = 1;
    if (released.has_until) operation.until = until();
    const size_t star = released.arguments.find('*');
    value::ArgumentWriter arguments;
    for (const char letter : released.arguments.substr(0, star)) arguments.add(argument(letter));
    for (uint64_t i = 0; i < repeats && star != std::string_view::npos; ++i) {
      for (const char letter : released.arguments.substr(star + 1)) arguments.add(argument(letter));
    }
    transaction.operation(arguments.in(operation));
  }

  // A small number, now and then with a long tail.
  std::string word() {
    const uint64_t number = below(below(2) == 0 ? 8 : words);
    return std::to_string(number) + std::string(number % 16 == 15 ? number % 1'200 : 0, 'x');
  }

  int64_t wall = 0;     // stream ids are close to it
  int64_t elapsed = 0;  // deadlines are close to it
  uint64_t words = 10;  // how many different ones there are

 private:
  std::string argument(char letter) {
    std::string bytes;
    Writer out(bytes);
    switch (letter) {
      case 'w':
        return word();
      case 'm':
        return mostly_integer();
      case 'd':  // the deadline of a field
        if (below(3) == 0) return bytes;
        out.i64(elapsed + within({-2, 5}));
        out.i64(wall + within({-2, 5}));
        return bytes;
      case 'e':
        return below(2) == 0 ? "" : "text";
      case 'g':  // a group or a consumer
        return below(5) == 0 ? "b" : "a";
      case 's':
        return value::score_bytes(score());
      case 'b':
        return member_bound();
      case 'i':
        return id();
      case 'k':  // the row key of a stream entry
        return '\4' + id();
      case 't':
        return value::claim_time(below(2) == 0 ? wall - 1 : within({-1, 3}));
      case 'n':  // a run of list elements
        out.varint(below(6));
        out.varint(below(3));
        return bytes;
      case 'u':  // HyperLogLog registers
        for (uint64_t left = below(words / 8 + 3); left > 0; --left) {
          out.u16(static_cast<uint16_t>(below(16'384)));
          out.u8(static_cast<uint8_t>(below(33)));
        }
        return bytes;
      default:  // a bit field: `f` may write, and `r` reads
        out.u8(static_cast<uint8_t>(letter == 'f' ? below(3) : 0));
        out.u8(static_cast<uint8_t>(below(3)));
        out.u8(static_cast<uint8_t>(below(2)));
        out.u8(static_cast<uint8_t>(1 + below(below(2) == 0 ? 8 : 63)));
        out.varint(below(2) == 0 ? below(64) : 32'740 + below(64));
        out.varint(below(600));
        return bytes;
    }
  }

  value::Until until() {
    const int64_t ms = within({-1, 6});
    const uint64_t form = below(4);
    if (form == 0) return {.ms = ms};
    if (form == 2) return {.ms = elapsed + ms, .is_same = true, .same_wall_ms = wall + 2};
    return {.ms = wall + ms, .is_wall = true, .expires_after_commit = form == 3};
  }

  std::string mostly_integer() {
    if (below(2'000) == 0) return "007";
    const int64_t number = static_cast<int64_t>(below(words)) - 10;
    return std::to_string(below(200) == 0 ? number << below(50) : number);
  }

  double score() {
    constexpr double kInfinity = std::numeric_limits<double>::infinity();
    constexpr std::array kSpecial{-kInfinity, -0.0, 0.1, 5e-324, 1.7e308, kInfinity};
    if (below(8) == 0) return kSpecial[below(kSpecial.size())];
    return static_cast<double>(within({-2, 8}));
  }

  std::string member_bound() {
    const char first = std::string_view("-+[[[(((")[below(8)];
    return first + (first == '-' || first == '+' ? "" : word());
  }

  std::string id() {
    if (below(6) == 0) return value::id_bytes({});
    return value::id_bytes({static_cast<uint64_t>(wall - within({0, 4})), below(2)});
  }

  uint64_t draws_ = 0;
};

}  // namespace ram::machine::testing
