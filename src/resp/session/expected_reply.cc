#include "resp/session/expected_reply.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/ascii.h"
#include "resp/protocol/numbers.h"
#include "resp/registry/key_words.h"

namespace ram::resp {
namespace {
namespace expected_reply {

// A reader of a stream that gives no count is usually not far behind.
constexpr uint64_t kUncountedEntries = 16;

std::optional<uint64_t> count_in(std::string_view word) {
  const std::optional<int64_t> count = parse_i64(word);
  if (!count) return std::nullopt;
  return *count < 0 ? -static_cast<uint64_t>(*count) : static_cast<uint64_t>(*count);
}

// How many elements of one collection the reply may have.
uint64_t elements_of(const Command& command, Words words) {
  for (size_t i = 2; i + 1 < words.size(); ++i) {
    if (is_word(words[i], "COUNT")) return count_in(words[i + 1]).value_or(1);
  }
  const bool only_reads = command.has(kReadonly) && !command.has(kBlocks);
  if (only_reads) return command.has(kFast) ? words.size() - 2 : UINT64_MAX;
  if (command.group == Group::kStream) return kUncountedEntries;
  if (command.group == Group::kHash) return words.size();
  // LPOP key count, and its relatives.
  return words.size() == 3 && !command.has(kBlocks) ? count_in(words[2]).value_or(1) : 1;
}

}  // namespace expected_reply
}  // namespace

bool may_return_values(const Command& command, Words words) {
  if (!accesses_values(command, words)) return false;
  if (command.has(kBlocks)) return true;
  if (!command.is<WriteHandler>()) return false;
  KeyUse its_use = command.keys.begin()->use;
  if ((its_use & use::kVariable) != 0) its_use = command.needs(words).key_use.value_or(its_use);
  if (command.group == Group::kStream) return command.name.ends_with("claim");
  if ((its_use & use::kAccess) == 0 || command.group == Group::kGeneric) return false;
  // The others, such as INCR and BITFIELD, return numbers.
  return (its_use & use::kDelete) != 0 || command.name == "set" ||
         command.name.find("get") != std::string_view::npos;
}

size_t expected_reply_bytes(const Moment& now, std::string_view table, const Command& command,
                            Words words) {
  uint64_t bytes = 0;
  std::optional<uint64_t> elements;
  for_each_named_key(command, words, [&](std::string_view key, KeyUse its_use) {
    if (its_use == use::kMetadata || its_use == use::kExtend || key.size() > kKeyBytesMax) return;
    const View found = now.peek(table, key);
    if (!found.exists()) return;
    if (found.kind() == Kind::kString) {
      if (command.group != Group::kBitmap) bytes += found.bytes();
    } else if (found.size() > 0) {
      if (!elements) elements = expected_reply::elements_of(command, words);
      bytes += (found.bytes() / found.size() + 1) * std::min(*elements, found.size());
    }
  });
  return bytes;
}

ExpectedReplies expected_replies(const Node& node, const Transaction& transaction) {
  const auto writes = [](const Deferred& one) { return one.command().has(kWrite); };
  if (std::ranges::none_of(transaction.commands, writes)) return {};
  const Moment now = node.moment();
  ExpectedReplies expected;
  for (const Deferred& one : transaction.commands) {
    const Command& command = one.command();
    const bool returns_values = may_return_values(command, one.words());
    expected.has_pop |= returns_values && command.has(kWrite);
    const bool is_captured = command.is<ReadHandler>() && command.capture != Capture::kNothing;
    if (returns_values || is_captured) {
      expected.bytes += expected_reply_bytes(now, one.table(), command, one.words());
    }
  }
  return expected;
}

}  // namespace ram::resp
