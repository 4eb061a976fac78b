// Fuzzes the inputs of `ram load` and --found-from: a file, the head and tail of a dump, a URL, a
// server's replies, and the state of a bootstrap. Each reader must terminate, and give the same
// result however its input is split.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/saved_text.h"
#include "cli/client/reply_reader.h"
#include "cli/load/dumped_shards.h"
#include "cli/load/load_acl_check.h"
#include "cli/load/load_commands.h"
#include "cli/load/load_logged.h"
#include "cli/load/load_manifest.h"
#include "cli/load/load_redis.h"
#include "cli/load/load_survey.h"
#include "cli/serve/dump_bootstrap.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/dump_part.h"
#include "resp/protocol/shard_messages.h"

namespace {

using ram::Result;
using ram::cli::CommandReader;
using Next = CommandReader::Next;

struct Read {
  std::vector<std::vector<std::string>> commands;
  Next end = Next::kEnd;
  std::string error;
  bool operator==(const Read&) const = default;
};

// Small enough for a fuzzer's inputs to reach them.
constexpr CommandReader::Limits kLimits{
    .word_bytes_max = 64, .command_bytes_max = 256, .words_max = 16};

CommandReader reader_of(const std::string& bytes, size_t piece) {
  return {[&bytes, piece, at = size_t{0}](std::span<char> to) mutable {
            const size_t size = std::min({piece, to.size(), bytes.size() - at});
            std::copy_n(bytes.data() + at, size, to.begin());
            at += size;
            return Result<size_t>(size);
          },
          kLimits};
}

Read read(const std::string& bytes, size_t piece) {
  CommandReader reader = reader_of(bytes, piece);
  Read all;
  while ((all.end = reader.next()) <= Next::kTooLarge) {
    if (reader.words().empty() || reader.bytes() > bytes.size() + 1) std::abort();
    all.commands.emplace_back(reader.words().begin(), reader.words().end());
  }
  all.error = reader.error();
  return all;
}

void check_survey(const Read& all) {
  ram::cli::Surveyor surveyor;
  ram::cli::AclCheck users;
  ram::cli::DumpedShards shards;
  for (const std::vector<std::string>& command : all.commands) {
    const std::vector<std::string_view> words(command.begin(), command.end());
    if (!surveyor.add(words).ok()) return;
    (void)users.add({.words = words});
    (void)shards.step(words, "b");
    (void)ram::cli::translate_logged(words);
  }
  (void)shards.has_slots(ram::kAllSlots);
  (void)shards.dropped_by({"a"}, /*with_users=*/true);
  const ram::cli::Survey found = surveyor.finish({.is_cut = all.end != Next::kEnd});
  if (found.commands != all.commands.size()) std::abort();
  if (found.whole && (found.time.empty() || all.end != Next::kEnd)) std::abort();
  // The commands of a transaction count only if an EXEC follows them.
  ram::cli::CommandPlace place;
  bool some_counts = false;
  for (const std::vector<std::string>& command : all.commands) {
    const std::vector<std::string_view> words(command.begin(), command.end());
    (void)place.step(words);
    if (some_counts && found.discarded.contains(place.number())) std::abort();
    some_counts = place.in_transaction() && (some_counts || found.counts(place));
  }
  if (some_counts) std::abort();
}

void check_word(const std::string& word) {
  const auto head = ram::resp::parse_dump_head(word);
  if (head && (!word.ends_with(head->time) || ram::resp::parse_dump_tail(word))) std::abort();
  (void)ram::resp::parse_dump_tail(word);

  const auto url = ram::cli::parse_redis_url(std::string(ram::cli::kRedisScheme) + word);
  if (url.ok() && url->user.find(':') != std::string::npos) std::abort();  // a password

  const auto state = ram::cli::decode_bootstrap_state(word);
  // No node writes an empty time for a dump.
  const auto has_no_time = [](const auto& dump) { return dump.second.empty(); };
  if (!state || std::ranges::any_of(state->dumps, has_no_time)) return;
  if (ram::cli::decode_bootstrap_state(encode(*state)) != state) std::abort();
}

void describe(const ram::cli::RespValue& value, std::string& text) {
  text += std::to_string(static_cast<int>(value.kind)) + " " + std::to_string(value.integer) + " " +
          value.text + "(";
  for (const ram::cli::RespValue& item : value.items) describe(item, text);
  text += ")";
}

std::string replies_in(const std::string& bytes, size_t piece) {
  using ram::cli::ReplyReader;
  ReplyReader reader(ReplyReader::Mode::kBuildValues);
  std::string text;
  for (size_t at = 0; at < bytes.size(); at += piece) {
    for (auto input = std::string_view(bytes).substr(at, piece); !input.empty();) {
      const ReplyReader::Next next = reader.next(input);
      if (next == ReplyReader::Next::kMalformed) return text;
      if (next == ReplyReader::Next::kReply) describe(reader.take_value(), text);
    }
  }
  return text;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  // A shard's reply before a load or a dump.
  const std::string_view reply(reinterpret_cast<const char*>(data), size);
  (void)ram::resp::decode_shard_report(reply);
  (void)ram::resp::decode_dump_part(reply);
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  const Read whole = read(bytes, std::max<size_t>(size, 1));
  if (!(read(bytes, 1) == whole)) std::abort();
  check_survey(whole);
  (void)ram::cli::parse_manifest(bytes);
  (void)ram::is_utf16(bytes);
  check_word(bytes);
  if (replies_in(bytes, 1) != replies_in(bytes, size)) std::abort();
  return 0;
}
