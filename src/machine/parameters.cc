#include "machine/parameters.h"

#include <algorithm>
#include <string>

#include "base/limits.h"
#include "base/timeouts.h"
#include "machine/digest.h"

namespace ram::machine {
namespace {

constexpr uint8_t kVersionOfLevelZero = 3;
constexpr uint8_t kVersion = 4;
constexpr uint8_t kVersionWithLongPace = 5;
constexpr Duration kFailoverAfterMax = std::chrono::hours(1);
constexpr Duration kOwnerTimeoutMax = 24 * kFailoverAfterMax;

uint8_t format_version_of(const Parameters& parameters) {
  if (parameters.level == kLevelZero) return kVersionOfLevelZero;
  const bool is_long = parameters.level >= kLevelThree && parameters.keeps_long_pace;
  return is_long ? kVersionWithLongPace : kVersion;
}

// What clients may know.
void encode_public(Writer& writer, const Parameters& parameters) {
  writer.u8(format_version_of(parameters));
  writer.u64(parameters.cluster.high);
  writer.u64(parameters.cluster.low);
  writer.u8(static_cast<uint8_t>(parameters.ancestors.size()));
  for (const ClusterId& ancestor : parameters.ancestors) {
    writer.u64(ancestor.high);
    writer.u64(ancestor.low);
  }
  writer.u64(static_cast<uint64_t>(parameters.failover_after.count()));
  writer.u32(parameters.voters_max);
  writer.flag(parameters.leases);
  writer.u32(parameters.clock_drift_permille);
  if (parameters.level == kLevelZero) return;
  writer.u8(static_cast<uint8_t>(parameters.level));
  writer.u64(static_cast<uint64_t>(parameters.owner_timeout.count()));
}

}  // namespace

void Parameters::found_anew(ClusterId id) {
  ancestors.insert(ancestors.begin(), cluster);
  if (ancestors.size() > kAncestorsMax) ancestors.pop_back();
  cluster = id;
}

bool Parameters::goes_on_from(ClusterId id) const {
  return std::find(ancestors.begin(), ancestors.end(), id) != ancestors.end();
}

void encode(Writer& writer, const Parameters& parameters) {
  encode_public(writer, parameters);
  if (parameters.level != kLevelZero) writer.u64(parameters.order);
}

Parameters decode_parameters(Reader& reader) {
  Parameters parameters;
  const uint8_t version = reader.u8();
  parameters.cluster.high = reader.u64();
  parameters.cluster.low = reader.u64();
  const size_t ancestors = reader.u8();
  if (ancestors > kAncestorsMax) reader.fail();
  for (size_t i = 0; i < ancestors && reader.ok(); ++i) {
    const uint64_t high = reader.u64();
    parameters.ancestors.push_back({high, reader.u64()});
  }
  const uint64_t failover_after = reader.u64();
  parameters.failover_after = Duration(static_cast<int64_t>(failover_after));
  if (parameters.failover_after <= Duration::zero() ||
      parameters.failover_after > kFailoverAfterMax) {
    reader.fail();
    return Parameters();
  }
  parameters.voters_max = reader.u32();
  parameters.leases = reader.flag();
  parameters.clock_drift_permille = reader.u32();
  parameters.keeps_long_pace = version == kVersionWithLongPace;
  if (version >= kVersion) {
    parameters.level = Level{reader.u8()};
    parameters.owner_timeout = Duration(static_cast<int64_t>(reader.u64()));
    parameters.order = reader.u64();
  }
  const Duration timeout_min = Timeouts(parameters.failover_after).owner_timeout_min;
  if (version < kVersion) {
    parameters.owner_timeout = std::max(parameters.owner_timeout, timeout_min);
  }
  if (version != format_version_of(parameters) || !parameters.cluster ||
      parameters.voters_max == 0 || parameters.voters_max > kVotersMax ||
      parameters.clock_drift_permille > 1000 || parameters.owner_timeout < timeout_min ||
      parameters.owner_timeout > kOwnerTimeoutMax) {
    reader.fail();
  }
  return reader.ok() ? parameters : Parameters();
}

uint64_t digest_of(const Parameters& parameters) {
  std::string bytes;
  Writer writer(bytes);
  encode_public(writer, parameters);
  return digest_of(bytes, kParametersSeed);
}

}  // namespace ram::machine
