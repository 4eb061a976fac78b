#include "value/strings/hyperloglog_runs.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

namespace ram::value::hll {
namespace {
namespace sparse_runs {

// What the first byte of a run says. A table avoids branches, which would be unpredictable.
struct Head {
  uint16_t length;  // without the second byte
  uint8_t value;
  uint8_t more_bytes;  // 0 or 1
};
constexpr auto kHeads = [] {
  std::array<Head, 256> heads{};
  for (unsigned byte = 0; byte < 64; ++byte) {
    heads[byte] = {static_cast<uint16_t>(byte + 1), 0, 0};
    heads[0x40U | byte] = {static_cast<uint16_t>((byte << 8U) + 1), 0, 1};
  }
  for (unsigned byte = 0; byte < 128; ++byte) {
    heads[0x80U | byte] = {static_cast<uint16_t>(byte % 4 + 1), static_cast<uint8_t>(byte / 4 + 1),
                           0};
  }
  return heads;
}();

struct Run {
  size_t length;
  unsigned value;
};

// Requires: a whole run begins at `at`.
inline Run take(std::string_view runs, size_t& at) {
  const Head head = kHeads[static_cast<uint8_t>(runs[at++])];
  size_t length = head.length;
  if (head.more_bytes != 0) length += static_cast<uint8_t>(runs[at++]);
  return {length, head.value};
}

// Joins adjacent runs of one value, and writes them in the canonical form.
class Encoder {
 public:
  void add(const Run& run) {
    if (run.length == 0) return;
    if (run.value != open_.value) flush();
    open_ = {open_.length + run.length, run.value};
  }
  const std::string& finish() {
    flush();
    return bytes_;
  }

 private:
  void flush() {
    while (open_.length > 0) {
      const size_t length = open_.value == 0 ? open_.length : std::min<size_t>(open_.length, 4);
      if (length > 64) bytes_ += static_cast<char>(0x40U | (length - 1) >> 8U);
      const unsigned value_bits = open_.value == 0 ? 0 : 0x80U | (open_.value - 1) << 2U;
      bytes_ += static_cast<char>(value_bits | (length - 1));
      open_.length -= length;
    }
  }

  Run open_{0, 0};
  std::string bytes_;
};

}  // namespace sparse_runs
}  // namespace

bool are_canonical(std::string_view runs) {
  size_t registers = 0;
  sparse_runs::Run last{.length = 0, .value = UINT8_MAX};
  for (size_t at = 0; at < runs.size();) {
    const bool is_long = sparse_runs::kHeads[static_cast<uint8_t>(runs[at])].more_bytes != 0;
    if (is_long && at + 1 == runs.size()) return false;
    const sparse_runs::Run run = sparse_runs::take(runs, at);
    if (is_long && run.length <= 64) return false;
    if (run.value == last.value && (run.value == 0 || last.length < 4)) return false;
    registers += run.length;
    last = run;
  }
  return registers == kRegisters;
}

bool raise_in_runs(std::string& runs, Update update) {
  using sparse_runs::take;
  // Runs of zeros never grow, so nothing changes beyond the nearest one on either side.
  size_t begin = 0;
  size_t found = 0;
  size_t end = 0;
  size_t offset = update.index;
  sparse_runs::Run run = take(runs, end);
  for (; offset >= run.length; run = take(runs, end)) {
    offset -= run.length;
    begin = run.value == 0 ? end : begin;
    found = end;
  }
  if (run.value >= update.value) return false;

  sparse_runs::Encoder encoder;
  for (size_t at = begin; at < found;) encoder.add(take(runs, at));
  encoder.add({offset, run.value});
  encoder.add({1, update.value});
  encoder.add({run.length - offset - 1, run.value});
  while (end < runs.size() && sparse_runs::kHeads[static_cast<uint8_t>(runs[end])].value != 0) {
    encoder.add(take(runs, end));
  }
  runs.replace(begin, end - begin, encoder.finish());
  return true;
}

}  // namespace ram::value::hll
