#include "node/peer/member_description.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <utility>

#include "base/hex.h"
#include "base/limits.h"
#include "base/shard_rows.h"

namespace ram::node {
namespace {

constexpr char kSeparator = '\x1f';
constexpr size_t kVersionBytesMax = 64;
constexpr size_t kTokenHashDigits = 64;
constexpr std::string_view kLevelMark = "+level.", kHoldMark = "+hold.", kMemoryMark = ".memory.";
constexpr std::string_view kNonVotingMark = "+non-voting";
constexpr std::string_view kDiskMark = "+disk";
constexpr std::string_view kPendingMark = "+pending";
constexpr std::string_view kOwnLimitMark = "+own.", kNewLimitMark = "+new.";
constexpr std::string_view kPairMark = "+p";
constexpr std::string_view kNoLeaseMark = "+r";
constexpr std::string_view kAvoidsLeadingMark = "+a";
constexpr char kShardSeparator = '\x1d';
constexpr std::string_view kCopyMark = "+copy";

// A resumed member's description ends with this separator, its incarnation and its start counter.
constexpr char kResumedSeparator = '\x1e';
constexpr size_t kNumberDigits = 16;
constexpr size_t kResumedBytes = 1 + 2 * kNumberDigits;

bool describes_resumed(std::string_view bytes) {
  return bytes.size() > kResumedBytes && bytes[bytes.size() - kResumedBytes] == kResumedSeparator;
}

// The hexadecimal number that begins `from_end` bytes before the end; 0 if it is malformed.
uint64_t trailing_number(std::string_view bytes, size_t from_end) {
  const std::string_view digits = bytes.substr(bytes.size() - from_end, kNumberDigits);
  const char* const end = digits.data() + digits.size();
  uint64_t number = 0;
  return std::from_chars(digits.data(), end, number, 16).ptr == end ? number : 0;
}

bool take_suffix(std::string_view suffix, std::string& text) {
  if (!text.ends_with(suffix)) return false;
  text.resize(text.size() - suffix.size());
  return true;
}

std::string version_text(const MemberDescription& description) {
  std::string text = description.version;
  if (description.may_pair) text += kPairMark;
  if (description.no_read_lease && !description.non_voting) text += kNoLeaseMark;
  if (description.avoid_leading && !description.non_voting) text += kAvoidsLeadingMark;
  const size_t limit_mark_at = text.size();
  if (description.disk) text += kDiskMark;
  if (description.disk_pending && !description.disk) text += kPendingMark;
  if (description.non_voting) text += kNonVotingMark;
  if (description.level == kLevelZero && !description.holds) return text;
  text += description.holds ? kHoldMark : kLevelMark;
  text += std::to_string(static_cast<unsigned>(description.level));
  if (description.memory_bytes_max != 0) {
    text += std::string(kMemoryMark) + std::to_string(description.memory_bytes_max);
  }
  if (description.unapplied_limit != 0) {
    const std::string mark = std::string(description.is_limit_new ? kNewLimitMark : kOwnLimitMark) +
                             std::to_string(description.unapplied_limit);
    // Without the mark, the member just keeps the higher limit.
    if (text.size() + mark.size() <= kVersionBytesMax) text.insert(limit_mark_at, mark);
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
  if (!description.token_hash.empty()) bytes += kSeparator + description.token_hash;
  if (!description.shard.empty()) bytes += kShardSeparator + description.shard;
  if (description.is_copy) bytes += kCopyMark;
  if (description.incarnation) {
    bytes += kResumedSeparator + hex_of(description.incarnation.value) + hex_of(description.starts);
  }
  return bytes;
}

std::optional<MemberDescription> decode_description(std::string_view bytes) {
  NodeId incarnation;
  uint64_t starts = 0;
  if (describes_resumed(bytes)) {
    incarnation = NodeId(trailing_number(bytes, 2 * kNumberDigits));
    starts = trailing_number(bytes, kNumberDigits);
    if (!incarnation || starts == 0) return std::nullopt;
    bytes.remove_suffix(kResumedBytes);
  }
  std::string shard;
  bool is_copy = false;
  if (const size_t at = bytes.find(kShardSeparator); at != std::string_view::npos) {
    shard = bytes.substr(at + 1);
    is_copy = take_suffix(kCopyMark, shard);
    if (!is_shard_name(shard)) return std::nullopt;
    bytes = bytes.substr(0, at);
  }
  std::string_view fields[5];
  size_t found = 0;
  for (size_t end = 0; end != std::string_view::npos; ++found) {
    if (found == 5) return std::nullopt;
    end = bytes.find(kSeparator);
    fields[found] = bytes.substr(0, end);
    if (end != std::string_view::npos) bytes.remove_prefix(end + 1);
  }
  const auto [name, address, client, version, token_hash] = fields;
  if (found != 4 && token_hash.size() != kTokenHashDigits) return std::nullopt;
  if (!valid_text(token_hash, kTokenHashDigits)) return std::nullopt;
  if (name.empty() || !valid_text(name, kNodeNameBytesMax)) return std::nullopt;
  if (address.empty() || !valid_text(address, kAddressBytesMax)) return std::nullopt;
  if (!valid_text(client, kAddressBytesMax)) return std::nullopt;
  if (!valid_text(version, kVersionBytesMax)) return std::nullopt;
  MemberDescription description{std::string(name), std::string(address), std::string(client),
                                std::string(version)};
  description.token_hash = token_hash;
  split_version(description);
  description.non_voting = take_suffix(kNonVotingMark, description.version);
  description.disk = take_suffix(kDiskMark, description.version);
  description.disk_pending = !description.disk && take_suffix(kPendingMark, description.version);
  std::optional<uint64_t> unapplied = take_number<uint64_t>(kNewLimitMark, description.version);
  description.is_limit_new = unapplied.has_value();
  if (!unapplied) unapplied = take_number<uint64_t>(kOwnLimitMark, description.version);
  description.unapplied_limit = unapplied.value_or(0);
  description.avoid_leading = take_suffix(kAvoidsLeadingMark, description.version);
  description.no_read_lease = take_suffix(kNoLeaseMark, description.version);
  description.may_pair = take_suffix(kPairMark, description.version);
  description.incarnation = incarnation;
  description.starts = starts;
  description.shard = std::move(shard);
  description.is_copy = is_copy;
  return description;
}

bool may_vote(std::string_view description) {
  const auto decoded = decode_description(description);
  return !decoded || !(decoded->non_voting || decoded->is_copy);
}

bool describes_copy(std::string_view description) {
  // WAIT asks this for each member, so nothing is decoded.
  const size_t at = description.find(kShardSeparator);
  return at != std::string_view::npos && description.find(kCopyMark, at) != std::string_view::npos;
}

size_t memory_limit_in(std::string_view description) {
  std::string_view version = description;
  for (int field = 0; field < 3; ++field) version.remove_prefix(version.find(kSeparator) + 1);
  const size_t mark = version.find(kMemoryMark);
  size_t bytes = 0;
  if (mark != std::string_view::npos) {
    std::from_chars(version.data() + mark + kMemoryMark.size(), version.data() + version.size(),
                    bytes);
  }
  return bytes;
}

bool is_of_other_shard(const MemberDescription& other, std::string_view shard) {
  return other.is_copy || (!other.shard.empty() && !shard.empty() && other.shard != shard);
}

bool has_disk(std::string_view description) {
  const auto decoded = decode_description(description);
  return decoded && decoded->disk;
}

bool takes_no_lease(std::string_view description) {
  const auto decoded = decode_description(description);
  return decoded && decoded->no_read_lease;
}

bool avoids_leading(std::string_view description) {
  const auto decoded = decode_description(description);
  return decoded && decoded->avoid_leading;
}

NodeId incarnation_of(const consensus::Server& server) {
  if (!describes_resumed(server.description)) return server.id;
  return NodeId(trailing_number(server.description, 2 * kNumberDigits));
}

uint64_t starts_of(const consensus::Server& server) {
  if (!describes_resumed(server.description)) return 0;
  return trailing_number(server.description, kNumberDigits);
}

const consensus::Server* find_incarnation(const consensus::Configuration& members,
                                          NodeId incarnation) {
  const auto found = std::ranges::find(members.servers, incarnation, incarnation_of);
  return found == members.servers.end() ? nullptr : &*found;
}

}  // namespace ram::node
