#include "resp/rdb/rdb_value.h"

#include <bit>
#include <charconv>
#include <cmath>
#include <limits>
#include <optional>

#include "resp/rdb/packed.h"

namespace ram::resp::rdb {
namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();
constexpr double kNotANumber = std::numeric_limits<double>::quiet_NaN();

double score_in(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  double score = 0;
  const char* const end = text.data() + text.size();
  const auto [stopped, error] = std::from_chars(text.data(), end, score);
  return error == std::errc() && stopped == end ? score : kNotANumber;
}

// Reads the elements of a hash, set, sorted set or list.
class CollectionReader {
 public:
  CollectionReader(Input& input, KeyCommands& commands) : input_(input), commands_(commands) {}

  void read(uint8_t type, Vendor vendor) {
    using Format = Packed::Format;
    switch (type) {
      case kListZiplist:
        return read_packed(Format::kZiplist, kList);
      case kSetIntset:
        return read_packed(Format::kIntset, kSet);
      case kSortedSetZiplist:
        return read_packed(Format::kZiplist, kSortedSet);
      case kHashZiplist:
        return read_packed(Format::kZiplist, kHash);
      case kHashListpack:
        return read_packed(Format::kListpack, kHash);
      case kSortedSetListpack:
        return read_packed(Format::kListpack, kSortedSet);
      case kSetListpack:
        return read_packed(Format::kListpack, kSet);
      case kHashListpackWithTtls:
        (void)input_.bytes(8);  // the earliest deadline
        [[fallthrough]];
      case kEarlyHashListpackWithTtls:
        return read_packed(Format::kListpack, kHashWithTtls);
      case kHashWithTtls:
        earliest_deadline_ = little_endian(input_.bytes(8));
        break;
      case kEarlyHashWithTtls:  // its deadlines are absolute
        if (vendor == Vendor::kRedis) type = kHashWithTtls;
        break;
      default:
        break;
    }
    for (uint64_t left = input_.length(); left > 0 && input_.ok(); --left) read_item(type);
  }

 private:
  // One element, or one node of a list.
  void read_item(uint8_t type) {
    constexpr uint64_t kPlainNode = 1;
    constexpr uint64_t kPackedNode = 2;
    if (type == kListOfZiplists) return read_packed(Packed::Format::kZiplist, kList);
    if (type == kListOfListpacks) {
      const uint64_t node = input_.length();
      if (node == kPackedNode) return read_packed(Packed::Format::kListpack, kList);
      if (node != kPlainNode) return input_.damaged("a list has an unknown kind of node");
      type = kList;
    }
    std::optional<int64_t> deadline;
    if (type == kHashWithTtls) {
      // The stored number is the offset from the earliest deadline, plus 1. 0 means no TTL.
      const uint64_t later = input_.length();
      if (later != 0) deadline = static_cast<int64_t>(earliest_deadline_ + later - 1);
    }
    std::string_view first;
    std::string_view second;
    bool fits = input_.string(first, first_, kValueBytesMax);
    double score = 0;
    if (type == kSortedSet) {
      score = std::bit_cast<double>(little_endian(input_.bytes(8)));
    } else if (type == kSortedSetOfText) {
      score = read_text_score();
      type = kSortedSet;
    } else if (type != kList && type != kSet) {
      fits = input_.string(second, second_, kValueBytesMax) && fits;
    }
    if (type == kValkeyHashWithTtls) {
      if (const int64_t time = signed_little_endian(input_.bytes(8)); time >= 0) deadline = time;
    }
    if (fits) {
      add(type, first, second, score, deadline);
    } else if (input_.ok()) {
      commands_.value_left_out(commands_.key(), kTooLarge);
    }
  }

  double read_text_score() {
    const uint8_t size = input_.byte();
    if (size == 253) return kNotANumber;
    if (size > 253) return size == 254 ? kInfinity : -kInfinity;
    second_.clear();
    while (second_.size() < size) second_.push_back(static_cast<char>(input_.byte()));
    return score_in(second_);
  }

  // `kind` is the type that has the same elements unpacked.
  void read_packed(Packed::Format format, Type kind) {
    if (!input_.string(packed_, kPackedBytesMax)) {
      if (input_.ok()) commands_.value_left_out(commands_.key(), kTooLarge);
      return;
    }
    Packed packed(format, packed_, input_);
    while (packed.more()) {
      const std::string_view first = packed.next(first_);
      const std::string_view second = kind == kList || kind == kSet ? "" : packed.next(second_);
      const int64_t deadline = kind == kHashWithTtls ? packed.next_integer() : 0;
      add(kind, first, second, kind == kSortedSet ? score_in(second) : 0,
          deadline == 0 ? std::nullopt : std::optional(deadline));
    }
  }

  void add(uint8_t kind, std::string_view first, std::string_view second, double score,
           std::optional<int64_t> deadline) {
    if (std::isnan(score)) input_.damaged("a score is not a number");
    if (!input_.ok()) return;
    if (first.size() > kValueBytesMax || second.size() > kValueBytesMax) {
      commands_.value_left_out(commands_.key(), kTooLarge);
    } else if (kind == kList) {
      commands_.list_element(first);
    } else if (kind == kSet) {
      commands_.set_member(first);
    } else if (kind == kSortedSet) {
      commands_.scored_member(first, score);
    } else {
      commands_.hash_field_with_ttl(first, second, deadline);
    }
  }

  Input& input_;
  KeyCommands& commands_;
  uint64_t earliest_deadline_ = 1;
  std::string packed_;
  std::string first_;
  std::string second_;
};

// Redis 8.8's sparse array: a count, perhaps a cursor, and each element's index, tag and value.
void skip_array(Input& input) {
  uint64_t left = input.length();
  if (input.length() != 0) input.skip_lengths(1);
  for (; left > 0 && input.ok(); --left) {
    input.skip_lengths(1);
    const uint64_t tag = input.length();
    if (tag == 0 || tag == 3) {
      input.skip_string();
    } else if (tag == 1 || tag == 2) {
      (void)input.bytes(8);
    } else {
      input.damaged("an array has an unknown kind of element");
    }
  }
}

// Skips a value of a type that ram lacks, and returns its name. Empty: ram has the type.
std::string skip_foreign_value(Input& input, uint8_t type) {
  if (type == kModule) {
    const std::string name = module_name(input.length());
    (void)skip_module_data(input);
    return "of type " + name + " (ram has no modules)";
  }
  if (type == kArray) {
    skip_array(input);
    return "of type array";
  }
  if (type != kHashZipmap) return "";
  input.skip_string();
  return "of type hash in the encoding of Redis 2.4 (save it again with a later Redis)";
}

}  // namespace

bool is_known_type(uint8_t type, Vendor vendor) {
  // The gaps were used only by release candidates.
  if (type <= kStreamWithActiveTimes) return type != 6 && type != 8;
  if (vendor == Vendor::kValkey) return type == kValkeyHashWithTtls;
  return type <= kTemplateArrayById;
}

void read_value(Input& input, uint8_t type, Vendor vendor, std::string_view key,
                KeyCommands::Deadline deadline, const HashTemplates& templates,
                KeyCommands& commands) {
  if (type == kString) {
    std::string value;
    if (input.string(value, kValueBytesMax)) {
      commands.string(key, value, deadline);
    } else if (input.ok()) {
      commands.value_left_out(key, kTooLarge);
    }
    return;
  }
  if (const std::string foreign = skip_foreign_value(input, type); !foreign.empty()) {
    if (input.ok()) commands.value_left_out(key, foreign);
    return;
  }
  commands.begin(key);
  if (type == kStream || type == kStreamWithCounters || type == kStreamWithActiveTimes ||
      type == kStreamWithProducers || type == kStreamWithReleased) {
    read_stream(input, type, commands);
  } else if (type >= kTemplateListpack) {
    templates.read_hash(input, type, commands);
  } else {
    CollectionReader(input, commands).read(type, vendor);
  }
  if (input.ok()) commands.end(deadline);
}

// Nine letters of six bits, then ten bits of version.
std::string module_name(uint64_t id) {
  constexpr std::string_view kLetters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (unsigned shift = 58; shift >= 10; shift -= 6) name.push_back(kLetters[id >> shift & 63U]);
  return name;
}

bool skip_module_data(Input& input) {
  enum Tag : uint8_t { kTagEnd, kTagSigned, kTagUnsigned, kTagFloat, kTagDouble, kTagString };
  bool has_string = false;
  for (uint64_t tag = input.length(); tag != kTagEnd && input.ok(); tag = input.length()) {
    if (tag == kTagSigned || tag == kTagUnsigned) {
      input.skip_lengths(1);
    } else if (tag == kTagFloat || tag == kTagDouble) {
      (void)input.bytes(tag == kTagFloat ? 4 : 8);
    } else if (tag == kTagString) {
      input.skip_string();
      has_string = true;
    } else {
      input.damaged("a module's data has an unknown tag");
    }
  }
  return has_string;
}

}  // namespace ram::resp::rdb
