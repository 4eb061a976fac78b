// Any string can be given to PFCOUNT. Random runs hardly ever add up, so they are also tried with
// the missing zeros behind them.

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "value/strings/hyperloglog.h"

namespace {

namespace hll = ram::value::hll;

void check_round_trip(const std::string& value) {
  (void)hll::cached_count(value);
  hll::Registers registers{};
  if (hll::merge_into(registers, value) != hll::Damage::kNone) return;
  RAM_CHECK(hll::count(registers) <= INT64_MAX);
  hll::Registers again{};
  const std::string encoded = hll::encode(registers, /*dense=*/value.size() % 8 == 0);
  RAM_CHECK(hll::merge_into(again, encoded) == hll::Damage::kNone);
  RAM_CHECK(again == registers);
}

// How many registers the runs of a sparse value cover.
size_t covered_by(const uint8_t* data, size_t size) {
  size_t covered = 0;
  for (size_t at = 16; at < size; ++at) {
    size_t length = data[at] & (data[at] >= 0x80 ? 3U : 63U);
    if (data[at] >> 6U == 1 && ++at < size) length = length << 8U | data[at];
    covered += length + 1;
  }
  return covered;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string value(reinterpret_cast<const char*>(data), size);
  check_round_trip(value);
  if (value.starts_with(std::string("HYLL\0", 5))) {
    std::string dense = value;
    dense.resize(16 + hll::kRegisters * 6 / 8, value.back());
    check_round_trip(dense);
  } else if (const size_t covered = covered_by(data, size); covered < hll::kRegisters) {
    const size_t zeros = hll::kRegisters - covered - 1;
    check_round_trip(value + static_cast<char>(0x40U | zeros >> 8U) + static_cast<char>(zeros));
  }
  return 0;
}
