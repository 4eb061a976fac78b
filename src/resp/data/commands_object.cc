// OBJECT: reports how Redis would store a value, as far as that applies to ram.
#include <optional>

#include "resp/protocol/numbers.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace object_family {

// The encoding that Redis gives a string after SET.
std::string_view encoding_of_string(const View& string) {
  constexpr size_t kEmbeddedBytesMax = 44;
  if (string.bytes() > kEmbeddedBytesMax) return "raw";
  return parse_i64(string.string()) ? "int" : "embstr";
}

template <class Fits>
bool is_compact(const View& view, uint64_t elements_max, Fits fits) {
  bool all = view.size() <= elements_max;
  if (all) view.for_each([&](const Element& element) { return all = fits(element); });
  return all;
}

// The encoding that Redis 7.0, with its default configuration, gives a value that was written in
// one command.
std::string_view encoding_of(const View& view) {
  const auto is_short = [](const Element& element) {
    return element.key.size() <= 64 && element.value.size() <= 64;
  };
  const auto is_integer = [](const Element& element) { return parse_i64(element.key).has_value(); };
  switch (view.kind()) {
    case Kind::kString:
      return encoding_of_string(view);
    case Kind::kHash:
      return is_compact(view, 128, is_short) ? "listpack" : "hashtable";
    case Kind::kSet:
      return is_compact(view, 512, is_integer) ? "intset" : "hashtable";
    case Kind::kSortedSet:
      return is_compact(view, 128, is_short) ? "listpack" : "skiplist";
    case Kind::kList:
      return "quicklist";
    case Kind::kKeyOrder:
    case Kind::kStream:
      break;
  }
  return kind_name(view.kind());
}

View look_up(const ReadCall& call) {
  const View found = call.peek(call.words[2]);
  call.count_lookup(found.exists());
  return found;
}

void encoding(ReadCall& call, Reply& reply) {
  const View found = look_up(call);
  found.exists() ? reply.bulk(encoding_of(found)) : reply.null();
}

void refcount(ReadCall& call, Reply& reply) {
  look_up(call).exists() ? reply.integer(int64_t{1}) : reply.null();
}

void freq(ReadCall& call, Reply& reply) {
  if (!look_up(call).exists()) return reply.null();
  if (call.context.node != nullptr) {
    const std::optional<uint8_t> count =
        call.context.node->moment().frequency(call.table, call.words[2]);
    if (count) return reply.integer(int64_t{*count});
  }
  reply.error(
      "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please "
      "note that when switching between policies at runtime LRU and LFU data will take some "
      "time to adjust.");
}

void idletime(ReadCall& call, Reply& reply) {
  look_up(call).exists()
      ? reply.error("ERR idle time not tracked: ram does not record when a key was read")
      : reply.null();
}

// The subcommands differ only in these.
constexpr Command subcommand(std::string_view name, std::string_view summary,
                             std::string_view reply, ReadHandler handler) {
  return row(name, "key", 3, kReadonly | kNoMissEvents, {key_at(2, use::kMetadata)}, "O(1)",
             summary, reply, handler, "0.2.0")
      .capturing(Capture::kSmallValue);
}

const Command kRows[] = {
    row("object", "subcommand ...", -2, kContainer, "", "How a value is stored.", "", {}, "0.2.0"),
    subcommand("object|encoding",
               "The encoding that Redis 7.0 would choose for this value, such as `embstr` or "
               "`listpack`. It says nothing about how ram stores the value.",
               "bulk; null if the key is absent", encoding),
    subcommand("object|freq",
               "This node's LFU counter of the key, from 0 to 255. It counts the first 8 uses "
               "exactly, and later ones ever more rarely. Fails without an LFU eviction policy.",
               "integer; null if the key is absent", freq),
    help_row("object|help"),
    subcommand("object|idletime",
               "Fails. For LRU, ram records the order of reads, not their times.",
               "error; null if the key is absent", idletime),
    subcommand("object|refcount", "Always 1, because keys never share a value.",
               "integer; null if the key is absent", refcount),
};

}  // namespace object_family
}  // namespace

std::span<const Command> object_commands() {
  return object_family::kRows;
}

}  // namespace ram::resp
