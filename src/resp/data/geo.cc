#include "resp/data/geo.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <string_view>
#include <utility>

namespace ram::resp::geo {
namespace {

constexpr int kAxisBits = 26;
constexpr double kEarthRadiusMeters = 6372797.560856;
constexpr double kHalfEquatorMeters = 20037726.37;
constexpr double kRadiansPerDegree = std::numbers::pi / 180;

// The degrees from -limit to limit, divided into 2^bits cells. The limit itself lies in a cell
// beyond the last one.
struct Axis {
  double limit;

  uint32_t cell_of(double degrees, int bits) const {
    return static_cast<uint32_t>((degrees + limit) / (2 * limit) * (1 << bits));
  }
  double start_of(uint32_t cell, int bits) const {
    return static_cast<double>(cell) / (1 << bits) * (2 * limit) - limit;
  }
  double middle_of(uint32_t cell) const {
    return std::clamp((start_of(cell, kAxisBits) + start_of(cell + 1, kAxisBits)) / 2, -limit,
                      limit);
  }
};
constexpr Axis kLongitudes{180};
constexpr Axis kLatitudes{85.05112878};  // those of the Web Mercator projection
constexpr Axis kGeohashLatitudes{90};

uint64_t to_even_bits(uint64_t bits) {
  bits = (bits | bits << 16U) & 0x0000ffff0000ffffU;
  bits = (bits | bits << 8U) & 0x00ff00ff00ff00ffU;
  bits = (bits | bits << 4U) & 0x0f0f0f0f0f0f0f0fU;
  bits = (bits | bits << 2U) & 0x3333333333333333U;
  return (bits | bits << 1U) & 0x5555555555555555U;
}

uint32_t from_even_bits(uint64_t bits) {
  bits &= 0x5555555555555555U;
  bits = (bits | bits >> 1U) & 0x3333333333333333U;
  bits = (bits | bits >> 2U) & 0x0f0f0f0f0f0f0f0fU;
  bits = (bits | bits >> 4U) & 0x00ff00ff00ff00ffU;
  bits = (bits | bits >> 8U) & 0x0000ffff0000ffffU;
  return static_cast<uint32_t>(bits | bits >> 16U);
}

uint64_t interleave(uint32_t column, uint32_t row) {
  return to_even_bits(column) << 1U | to_even_bits(row);
}

// ZADD can store any score. These are the results of Redis on x86-64.
uint64_t bits_of_score(double score) {
  if (score >= 0x1p64) return 0;
  if (score >= 0) return static_cast<uint64_t>(score);
  return static_cast<uint64_t>(static_cast<int64_t>(std::max(score, -0x1p63)));
}

double radians_between(double from_degrees, double to_degrees) {
  return to_degrees * kRadiansPerDegree - from_degrees * kRadiansPerDegree;
}

double meters_along_meridian(Point from, Point to) {
  return kEarthRadiusMeters * std::abs(radians_between(from.latitude, to.latitude));
}

// The extent of an area along one axis, in degrees.
struct Extent {
  Axis axis;
  double centre;
  double reach;

  // The centre's cell, or with a `side` of -1 or 1 its neighbour. Neighbours wrap around.
  uint32_t cell(int side, int bits) const {
    const uint32_t own = axis.cell_of(centre, bits);
    return side == 0 ? own : (own + static_cast<uint32_t>(side)) % (1U << bits);
  }
  bool exceeds_neighbours(int bits) const {
    return axis.start_of(cell(1, bits) + 1, bits) < centre + reach ||
           axis.start_of(cell(-1, bits), bits) > centre - reach;
  }
  bool misses(int side, int bits) const {
    if (side == 0 || bits == 1) return false;
    return side < 0 ? axis.start_of(cell(0, bits), bits) < centre - reach
                    : axis.start_of(cell(0, bits) + 1, bits) > centre + reach;
  }
};

// The bits of a grid whose cells are somewhat larger than the radius.
int grid_bits(double radius_meters, double latitude) {
  if (radius_meters == 0) return kAxisBits;
  int doublings = 0;
  while (radius_meters < kHalfEquatorMeters) {
    radius_meters *= 2;
    ++doublings;
  }
  // Cells get narrower towards the poles.
  const int polar = (std::abs(latitude) > 66 ? 1 : 0) + (std::abs(latitude) > 80 ? 1 : 0);
  return std::clamp(doublings - 1 - polar, 1, kAxisBits);
}

}  // namespace

bool is_valid(Point point) {
  return std::abs(point.longitude) <= kLongitudes.limit &&
         std::abs(point.latitude) <= kLatitudes.limit;
}

double score_of(Point point) {
  return static_cast<double>(interleave(kLongitudes.cell_of(point.longitude, kAxisBits),
                                        kLatitudes.cell_of(point.latitude, kAxisBits)));
}

Point point_of(double score) {
  const uint64_t bits = bits_of_score(score);
  return {kLongitudes.middle_of(from_even_bits(bits >> 1U)),
          kLatitudes.middle_of(from_even_bits(bits))};
}

std::string geohash_of(Point point) {
  constexpr std::string_view kDigits = "0123456789bcdefghjkmnpqrstuvwxyz";
  const uint64_t bits = interleave(kLongitudes.cell_of(point.longitude, kAxisBits),
                                   kGeohashLatitudes.cell_of(point.latitude, kAxisBits));
  std::string text;
  for (int shift = 2 * kAxisBits - 5; shift >= 0; shift -= 5) text += kDigits[bits >> shift & 31U];
  return text + '0';
}

// The haversine formula.
double meters_between(Point from, Point to) {
  const double east = std::sin(radians_between(from.longitude, to.longitude) / 2);
  if (east == 0) return meters_along_meridian(from, to);
  const double north = std::sin(radians_between(from.latitude, to.latitude) / 2);
  const double narrowing =
      std::cos(from.latitude * kRadiansPerDegree) * std::cos(to.latitude * kRadiansPerDegree);
  const double haversine = north * north + narrowing * east * east;
  return 2 * kEarthRadiusMeters * std::asin(std::sqrt(std::min(haversine, 1.0)));
}

std::optional<double> Area::meters_to(Point point) const {
  // For a circle this test only saves the trigonometry, so it leaves room for rounding errors.
  const double slack_meters = is_box ? 0 : 1;
  if (meters_along_meridian(centre, point) > half_height * unit_meters + slack_meters) {
    return std::nullopt;
  }
  const double meters = is_box ? meters_between(point, {centre.longitude, point.latitude})
                               : meters_between(centre, point);
  if (meters > half_width * unit_meters) return std::nullopt;
  return is_box ? meters_between(centre, point) : meters;
}

std::vector<Scores> Area::cover() const {
  const Extent rows{kLatitudes, centre.latitude,
                    half_height * unit_meters / kEarthRadiusMeters / kRadiansPerDegree};
  const double narrowing = std::cos((std::abs(centre.latitude) + rows.reach) * kRadiansPerDegree);
  const Extent columns{
      kLongitudes, centre.longitude,
      half_width * unit_meters / kEarthRadiusMeters / narrowing / kRadiansPerDegree};
  const double radius =
      is_box ? std::sqrt(half_width * half_width + half_height * half_height) : half_width;
  int bits = grid_bits(radius * unit_meters, centre.latitude);
  if (bits > 1 && (rows.exceeds_neighbours(bits) || columns.exceeds_neighbours(bits))) --bits;

  constexpr std::pair<int, int> kSides[] = {{0, 0}, {0, 1},  {0, -1}, {1, 0},  {-1, 0},
                                            {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};
  const int shift = 2 * (kAxisBits - bits);
  std::vector<Scores> ranges;
  ranges.reserve(std::size(kSides));
  for (const auto& [east, north] : kSides) {
    if (columns.misses(east, bits) || rows.misses(north, bits)) continue;
    const uint64_t cell = interleave(columns.cell(east, bits), rows.cell(north, bits));
    const auto min = static_cast<double>(cell << shift);
    // In the coarsest grid, opposite neighbours are the same cell.
    if (!ranges.empty() && ranges.back().min == min) continue;
    ranges.push_back({min, static_cast<double>((cell + 1) << shift)});
  }
  return ranges;
}

}  // namespace ram::resp::geo
