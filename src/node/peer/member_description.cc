#include "node/peer/member_description.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <utility>

#include "base/limits.h"

namespace ram::node {
namespace {

constexpr char kSeparator = '\x1f';
constexpr size_t kVersionBytesMax = 64;
constexpr std::string_view kLevelMark = "+level.", kHoldMark = "+hold.", kMemoryMark = ".memory.";
constexpr std::string_view kNonVotingMark = "+non-voting";

std::string version_text(const MemberDescription& description) {
  std::string text = description.version;
  if (description.non_voting) text += kNonVotingMark;
  if (description.level == kLevelZero && !description.holds) return text;
  text += description.holds ? kHoldMark : kLevelMark;
  text += std::to_string(static_cast<unsigned>(description.level));
  if (description.memory_bytes_max != 0) {
    text += std::string(kMemoryMark) + std::to_string(description.memory_bytes_max);
  }
  return text;
}

// Takes a number with `mark` before it from the end of `text`. Anything else there is a part of the
// version, and says nothing.
template <class Number>
std::optional<Number> take_number(std::string_view mark, std::string& text) {
  const size_t at = text.rfind(mark);
  if (at == std::string::npos) return std::nullopt;
  Number number = 0;
  const char* end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data() + at + mark.size(), end, number);
  if (error != std::errc() || rest != end) return std::nullopt;
  text.resize(at);
  return number;
}

void split_version(MemberDescription& description) {
  std::string text = description.version;
  const auto memory = take_number<uint64_t>(kMemoryMark, text);
  std::optional<uint8_t> level = take_number<uint8_t>(kHoldMark, text);
  description.holds = level.has_value();
  if (!level) level = take_number<uint8_t>(kLevelMark, text);
  if (!level) return;
  description.level = Level{*level};
  description.memory_bytes_max = memory.value_or(0);
  description.version = std::move(text);
}

}  // namespace

bool valid_text(std::string_view text, size_t bytes_max) {
  return text.size() <= bytes_max && std::none_of(text.begin(), text.end(), [](char c) {
           return static_cast<unsigned char>(c) < 0x20 || c == '\x7f';
         });
}

std::string encode_description(const MemberDescription& description) {
  const std::string version = version_text(description);
  std::string bytes = description.name;
  for (const std::string* field : {&description.address, &description.client, &version}) {
    bytes += kSeparator;
    bytes += *field;
  }
  return bytes;
}

std::optional<MemberDescription> decode_description(std::string_view bytes) {
  std::string_view fields[4];
  for (size_t i = 0; i < 4; ++i) {
    const size_t end = bytes.find(kSeparator);
    if ((end == std::string_view::npos) != (i == 3)) return std::nullopt;
    fields[i] = bytes.substr(0, end);
    bytes.remove_prefix(i == 3 ? bytes.size() : end + 1);
  }
  const auto [name, address, client, version] = fields;
  if (name.empty() || !valid_text(name, kNodeNameBytesMax)) return std::nullopt;
  if (address.empty() || !valid_text(address, kAddressBytesMax)) return std::nullopt;
  if (!valid_text(client, kAddressBytesMax)) return std::nullopt;
  if (!valid_text(version, kVersionBytesMax)) return std::nullopt;
  MemberDescription description{std::string(name), std::string(address), std::string(client),
                                std::string(version)};
  split_version(description);
  description.non_voting = description.version.ends_with(kNonVotingMark);
  if (description.non_voting) {
    description.version.resize(description.version.size() - kNonVotingMark.size());
  }
  return description;
}

bool may_vote(std::string_view description) {
  const auto decoded = decode_description(description);
  return !decoded || !decoded->non_voting;
}

}  // namespace ram::node
