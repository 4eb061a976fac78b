#include "machine/parameters.h"

#include <algorithm>
#include <string>
#include <tuple>

#include "base/fields.h"
#include "base/limits.h"
#include "base/timeouts.h"
#include "machine/digest.h"

namespace ram::machine {
namespace {

constexpr uint8_t kVersion = 4;
constexpr uint8_t kVersionWithLongPace = 5;
constexpr Duration kFailoverAfterMax = std::chrono::hours(1);
constexpr Duration kOwnerTimeoutMax = 24 * kFailoverAfterMax;

uint8_t format_version_of(const Parameters& parameters) {
  return parameters.keeps_long_pace ? kVersionWithLongPace : kVersion;
}

// What clients may know: all but the order.
void public_fields(auto io, Is<Parameters> auto& parameters, uint8_t& version) {
  io(version, parameters.cluster);
  io.list(parameters.ancestors, kAncestorsMax, io);
  io.fixed(parameters.failover_after);
  io(parameters.voters_max, parameters.leases, parameters.clock_drift_permille);
  io.choice(parameters.level, Level{UINT8_MAX});
  io.fixed(parameters.owner_timeout);
}

void fields(auto io, Is<Parameters> auto& parameters, uint8_t& version) {
  public_fields(io, parameters, version);
  io.fixed(parameters.order);
}

auto options_in(Is<Parameters> auto& parameters) {
  return std::tie(parameters.failover_after, parameters.voters_max, parameters.leases,
                  parameters.clock_drift_permille, parameters.owner_timeout);
}

}  // namespace

void Parameters::take_options_of(const Parameters& other) {
  options_in(*this) = options_in(other);
}

bool Parameters::has_options_of(const Parameters& other) const {
  return options_in(*this) == options_in(other);
}

void Parameters::found_anew(ClusterId id) {
  ancestors.insert(ancestors.begin(), cluster);
  if (ancestors.size() > kAncestorsMax) ancestors.pop_back();
  cluster = id;
}

bool Parameters::goes_on_from(ClusterId id) const {
  return std::find(ancestors.begin(), ancestors.end(), id) != ancestors.end();
}

void encode(Writer& writer, const Parameters& parameters) {
  uint8_t version = format_version_of(parameters);
  fields(FieldWriter(writer), parameters, version);
}

Parameters decode_parameters(Reader& reader) {
  Parameters parameters;
  uint8_t version = 0;
  fields(FieldReader(reader), parameters, version);
  if (parameters.failover_after <= Duration::zero() ||
      parameters.failover_after > kFailoverAfterMax) {
    reader.fail();
    return Parameters();
  }
  parameters.keeps_long_pace = version == kVersionWithLongPace;
  const Duration timeout_min = Timeouts(parameters.failover_after).owner_timeout_min;
  if (version != format_version_of(parameters) || !parameters.cluster ||
      parameters.level < kLevelStoredMin || parameters.voters_max == 0 ||
      parameters.voters_max > kVotersMax || parameters.clock_drift_permille > 1000 ||
      parameters.owner_timeout < timeout_min || parameters.owner_timeout > kOwnerTimeoutMax) {
    reader.fail();
  }
  return reader.ok() ? parameters : Parameters();
}

bool has_unsupported_level(Reader reader) {
  Parameters parameters;
  uint8_t version = 0;
  fields(FieldReader(reader), parameters, version);
  return reader.ok() && version == kVersion && parameters.level < kLevelStoredMin;
}

uint64_t digest_of(const Parameters& parameters) {
  std::string bytes;
  uint8_t version = format_version_of(parameters);
  public_fields(FieldWriter(Writer(bytes)), parameters, version);
  return digest_of(bytes, kParametersSeed);
}

}  // namespace ram::machine
