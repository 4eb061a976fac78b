// OBJECT: what Redis tells of how it keeps a value, as far as that says anything here.
#include <optional>

#include "resp/protocol/numbers.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace object_family {

// How Redis keeps a string that was set.
std::string_view encoding_of(std::string_view value) {
  constexpr size_t kEmbeddedBytesMax = 44;
  if (parse_i64(value)) return "int";
  return value.size() <= kEmbeddedBytesMax ? "embstr" : "raw";
}

bool encoding(ReadCall& call, Reply& reply) {
  const std::optional<Found> found = call.get(call.words[2]);
  found ? reply.bulk(encoding_of(found->value)) : reply.null();
  return true;
}

bool refcount(ReadCall& call, Reply& reply) {
  call.get(call.words[2]) ? reply.integer(int64_t{1}) : reply.null();
  return true;
}

bool freq(ReadCall& call, Reply& reply) {
  call.get(call.words[2])
      ? reply.error(
            "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please "
            "note that when switching between policies at runtime LRU and LFU data will take some "
            "time to adjust.")
      : reply.null();
  return true;
}

bool idletime(ReadCall& call, Reply& reply) {
  call.get(call.words[2]) ? reply.error("ERR idle time not tracked: ram writes nothing for a read")
                          : reply.null();
  return true;
}

constexpr KeyWords kThird{2, 2, 1};

const Command kRows[] = {
    row("object", "subcommand ...", -2, kContainer, "", "How a value is kept.", "", {}, "0.2.0"),
    row("object|encoding", "key", 3, kReadonly, kThird, "O(1)",
        "`int`, `embstr` or `raw`: what Redis would choose for this value if it was set now. Ram "
        "has one way for all.",
        "bulk; null if there is no such key", encoding, "0.2.0"),
    row("object|freq", "key", 3, kReadonly, kThird, "O(1)",
        "Refused, as by a Redis that does not evict by frequency.",
        "error; null if there is no such key", freq, "0.2.0"),
    help_row("object|help"),
    row("object|idletime", "key", 3, kReadonly, kThird, "O(1)",
        "Refused: ram does not keep when a key was last read, as that would be a write on every "
        "node.",
        "error; null if there is no such key", idletime, "0.2.0"),
    row("object|refcount", "key", 3, kReadonly, kThird, "O(1)",
        "1: keys share no values, not even small numbers.", "integer; null if there is no such key",
        refcount, "0.2.0"),
};

}  // namespace object_family
}  // namespace

std::span<const Command> object_commands() {
  return object_family::kRows;
}

}  // namespace ram::resp
