// Positions on the earth as scores of a sorted set, and the score ranges that cover an area.
//
// A score interleaves 26 bits of the longitude with 26 of the latitude. Imported sets mix with new
// members, so each formula here must round exactly as that of Redis and Valkey does. Do not reorder
// the arithmetic. Distances use the C library's trigonometry, so they must never be computed while
// the log is applied.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ram::resp::geo {

// In degrees.
struct Point {
  double longitude = 0;
  double latitude = 0;
};

bool is_valid(Point point);
// Requires: is_valid(point).
double score_of(Point point);
// The centre of the score's cell. Any score gives a valid point.
Point point_of(double score);
// The standard geohash, in 11 characters.
std::string geohash_of(Point point);

// Along a great circle.
double meters_between(Point from, Point to);

// The scores in [min, end).
struct Scores {
  double min = 0;
  double end = 0;
};

// A circle or a box. Its lengths are in units of `unit_meters`.
struct Area {
  Point centre;
  bool is_box = false;
  // Both are the radius of a circle.
  double half_width = 0;
  double half_height = 0;
  double unit_meters = 1;

  // The meters from the centre, or nothing if `point` is outside.
  std::optional<double> meters_to(Point point) const;
  // Up to nine ranges, in the order of Redis' unsorted replies.
  std::vector<Scores> cover() const;
};

}  // namespace ram::resp::geo
