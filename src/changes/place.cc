// The text forms of positions and causes.
#include <charconv>
#include <string>
#include <string_view>
#include <system_error>

#include "ram/change.h"

namespace ram {
namespace {

// Takes a number from the front of `text`.
template <class Number>
bool take(std::string_view& text, Number& number, int base = 10) {
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, number, base);
  if (error != std::errc()) return false;
  text = {rest, static_cast<size_t>(end - rest)};
  return true;
}

bool take(std::string_view& text, char sign) {
  if (!text.starts_with(sign)) return false;
  text.remove_prefix(1);
  return true;
}

}  // namespace

std::string_view cause_name(Cause cause) {
  switch (cause) {
    case Cause::kPut:
      return "put";
    case Cause::kErased:
      return "erased";
    case Cause::kExpired:
      return "expired";
    case Cause::kEvicted:
      return "evicted";
    case Cause::kOwnerGone:
      return "owner-gone";
    case Cause::kCleared:
      return "cleared";
    case Cause::kEdited:
      return "edited";
  }
  return "unknown";
}

// place = revision ["-" left] ["@" cluster, hexadecimal]
std::string Place::text() const {
  std::string text = std::to_string(revision);
  if (left != 0) text += "-" + std::to_string(left);
  if (cluster == 0) return text;
  char hex[8];
  text += "@";
  text.append(hex, std::to_chars(hex, hex + sizeof hex, cluster, 16).ptr);
  return text;
}

std::optional<Place> Place::of(std::string_view text) {
  Place place;
  if (!take(text, place.revision)) return std::nullopt;
  if (take(text, '-') && !take(text, place.left)) return std::nullopt;
  if (take(text, '@') && !take(text, place.cluster, 16)) return std::nullopt;
  if (!text.empty()) return std::nullopt;
  return place;
}

}  // namespace ram
