// A program that is built with -ffast-math and changes the rounding mode. Its node must compute the
// same scores as any other.

#include <ram/ram.h>

#include <bit>
#include <cfenv>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <optional>

namespace {

// Numbers are given by their bits, because this program's own arithmetic is not exact.
std::optional<uint64_t> sum_at(ram::Node& node, uint64_t first, uint64_t second) {
  ram::SortedSet set = node.table("t").sorted_set("z");
  if (!set.add("a", std::bit_cast<double>(first)).ok()) return 0;
  const ram::Result<double> sum = set.increment("a", std::bit_cast<double>(second));
  if (!sum.ok()) return std::nullopt;
  return std::bit_cast<uint64_t>(*sum);
}

int fail(const char* what) {
  std::fprintf(stderr, "%s\n", what);
  return 1;
}

}  // namespace

int main() {
  constexpr uint64_t kOne = 0x3ff0'0000'0000'0000;
  constexpr uint64_t kTiny = 0x0010'0000'0000'0000;
  constexpr uint64_t kInfinity = 0x7ff0'0000'0000'0000;
  constexpr uint64_t kMinusInfinity = 0xfff0'0000'0000'0000;

  std::fesetround(FE_UPWARD);
  ram::NodeOptions options;
  options.cluster_listen = "127.0.0.1:0";
  auto node = ram::Node::start(options);
  if (!node.ok() || !(*node)->wait_until_ok(std::chrono::seconds(20)).ok()) return fail("no node");

  if (sum_at(**node, kInfinity, kMinusInfinity)) return fail("NaN was accepted as a score");
  if (sum_at(**node, 1, 2) != 3U) return fail("subnormal scores were flushed to zero");
  if (sum_at(**node, kOne, kTiny) != kOne) return fail("a sum was rounded upward");
  if (std::fegetround() != FE_UPWARD) return fail("the program's own rounding mode was changed");
  return 0;
}
