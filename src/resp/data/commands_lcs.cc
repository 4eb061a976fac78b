// LCS: the longest common subsequence of two strings.
//
// Each character of the first string has a row of bits, one for each character of the second. A bit
// is 0 where that character makes the LCS of the two prefixes one longer. Each row is computed from
// the previous one, 64 characters at a time (Hyyrö, "Bit-parallel LCS-length computation
// revisited", 2004). Backtracking from the last row picks the same subsequence as Redis does.
#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace lcs_family {

using std::string_view;

constexpr size_t kWordBits = 64;
// The product of the two lengths. With its defaults, Redis refuses everything above it, too.
constexpr uint64_t kPairsMax = uint64_t{1} << 27U;

// A contiguous match between the two strings.
struct Run {
  uint64_t a = 0;  // where it begins
  uint64_t b = 0;
  uint64_t size = 0;
};

template <class Word>
class Rows {
 public:
  Rows(string_view a, string_view b)
      : width_((b.size() + kBits - 1) / kBits),
        words_(std::make_unique_for_overwrite<Word[]>((a.size() + 1) * width_)) {
    // Where each character of `a` is in `b`.
    std::array<uint16_t, 256> numbers{};  // each character's row in `places`; 0 if `a` lacks it
    uint16_t count = 1;
    for (const char c : a) {
      uint16_t& number = numbers[static_cast<uint8_t>(c)];
      if (number == 0) number = count++;
    }
    std::vector<Word> places(count * width_);
    const auto places_of = [&](char c) {
      return places.data() + numbers[static_cast<uint8_t>(c)] * width_;  // `b` may be empty
    };
    for (size_t at = 0; at < b.size(); ++at) {
      places_of(b[at])[at / kBits] |= static_cast<Word>(Word{1} << at % kBits);
    }
    Word* row = words_.get();
    std::fill_n(row, width_, std::numeric_limits<Word>::max());
    for (const char c : a) {
      write_next(row, places_of(c));
      row += width_;
    }
  }

  // For prefixes of lengths `a` and `b`: whether the last character of the second one makes their
  // LCS longer.
  bool counts(size_t a, size_t b) const {
    return (uint64_t{words_[a * width_ + (b - 1) / kBits]} >> (b - 1) % kBits & 1U) == 0;
  }

 private:
  static constexpr size_t kBits = std::numeric_limits<Word>::digits;

  void write_next(Word* row, const Word* places) const {
    bool carry = false;
    for (size_t i = 0; i < width_; ++i) {
      const Word met = row[i] & places[i];
      Word sum = 0;
      const bool is_over = __builtin_add_overflow(row[i], met, &sum);
      const bool is_over_by_carry = __builtin_add_overflow(sum, Word{carry}, &sum);
      carry = is_over || is_over_by_carry;
      row[width_ + i] = sum | (row[i] ^ met);
    }
  }

  const size_t width_;
  const std::unique_ptr<Word[]> words_;
};

// The matches that make up the LCS, the last one first.
template <class Word>
std::vector<Run> runs_of(string_view a, string_view b) {
  std::vector<Run> runs;
  if (a.empty() || b.empty()) return runs;
  const Rows<Word> rows(a, b);
  bool goes_on = false;
  for (size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    if (a[i - 1] != b[j - 1]) {
      goes_on = false;
      rows.counts(i, j) ? --i : --j;
      continue;
    }
    if (!goes_on) runs.emplace_back();
    goes_on = true;
    runs.back() = {.a = --i, .b = --j, .size = runs.back().size + 1};
  }
  return runs;
}

// The length needs only the last row. Requires: `b` has at most kWordBits characters.
uint64_t length_with_short(string_view a, string_view b) {
  std::array<uint64_t, 256> places{};
  for (size_t at = 0; at < b.size(); ++at) places[static_cast<uint8_t>(b[at])] |= uint64_t{1} << at;
  uint64_t row = ~uint64_t{0};
  for (const char c : a) {
    const uint64_t met = row & places[static_cast<uint8_t>(c)];
    row = (row + met) | (row - met);
  }
  return static_cast<uint64_t>(std::popcount(~row));
}

struct Wanted {
  bool length = false;
  bool places = false;
  bool sizes = false;
  uint64_t size_min = 0;  // shorter matches are not reported
};

Wanted parse_options(Args& args) {
  Wanted wanted;
  while (args.more()) {
    if (args.flag("IDX")) {
      wanted.places = true;
    } else if (args.flag("LEN")) {
      wanted.length = true;
    } else if (args.flag("WITHMATCHLEN")) {
      wanted.sizes = true;
    } else if (args.option("MINMATCHLEN")) {
      wanted.size_min = static_cast<uint64_t>(std::max<int64_t>(args.integer(), 0));
    } else {
      args.fail();
    }
  }
  args.require(!wanted.length || !wanted.places,
               "ERR If you want both the length and indexes, please just use IDX.");
  return wanted;
}

void write_places(std::vector<Run> runs, uint64_t length, const Wanted& wanted, Reply& reply) {
  std::erase_if(runs, [&wanted](const Run& run) { return run.size < wanted.size_min; });
  reply.map(2);
  reply.bulk("matches");
  reply.array(runs.size());
  for (const Run& run : runs) {
    reply.array(wanted.sizes ? 3 : 2);
    for (const uint64_t begin : {run.a, run.b}) {
      reply.array(2);
      reply.integer(begin);
      reply.integer(begin + run.size - 1);
    }
    if (wanted.sizes) reply.integer(run.size);
  }
  reply.field("len", length);
}

void lcs(ReadCall& call, Reply& reply) {
  if (call.peek(call.words[1]).kind() != Kind::kString ||
      call.peek(call.words[2]).kind() != Kind::kString) {
    return reply.error("ERR The specified keys must contain string values");
  }
  Args args(call.words, reply, 3);
  const Wanted wanted = parse_options(args);
  if (!args.finish()) return;
  const std::optional<Found> first = call.get(call.words[1]);
  const std::optional<Found> second = call.get(call.words[2]);
  const string_view a = first ? first->value : string_view();
  const string_view b = second ? second->value : string_view();
  if (uint64_t{a.size()} * b.size() > kPairsMax) {
    return reply.error(
        "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  }
  if (wanted.length && std::min(a.size(), b.size()) <= kWordBits) {
    return reply.integer(a.size() < b.size() ? length_with_short(b, a) : length_with_short(a, b));
  }
  // With many short rows, whole words would take up to 128 MiB.
  const bool has_many_rows = a.size() > kPairsMax / kWordBits;
  const std::vector<Run> runs = has_many_rows ? runs_of<uint8_t>(a, b) : runs_of<uint64_t>(a, b);
  uint64_t length = 0;
  for (const Run& run : runs) length += run.size;
  if (wanted.places) {
    write_places(runs, length, wanted, reply);
  } else if (wanted.length) {
    reply.integer(length);
  } else {
    std::string text;
    std::for_each(runs.rbegin(), runs.rend(),
                  [&](const Run& run) { text += a.substr(run.a, run.size); });
    reply.bulk(text);
  }
}

const Command kRows[] = {
    row("lcs", "key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]", -3, kReadonly,
        {key_range(1, 2, use::kRead)}, "O(n*m/64), n and m: the lengths of the values",
        "The longest common subsequence of two values. LEN returns only its length. IDX returns "
        "the matching ranges, last first: MINMATCHLEN omits short ones, and WITHMATCHLEN adds "
        "their lengths. The product of the two lengths may be at most 134,217,728.",
        "bulk; integer for LEN; map for IDX: matches len", lcs, "0.2.0")
        .capturing(Capture::kSmallValue),
};

}  // namespace lcs_family
}  // namespace

std::span<const Command> lcs_commands() {
  return lcs_family::kRows;
}

}  // namespace ram::resp
