#include "resp/data/streams.h"

#include <algorithm>
#include <charconv>

#include "api/detail.h"
#include "base/limits.h"
#include "value/arguments.h"
#include "value/streams/stream.h"

namespace ram::resp {
namespace {

// Redis reads these with strtoull(), which allows blanks, a plus sign and zeros in front.
std::optional<uint64_t> parse_id_part(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
  if (text.starts_with('+')) text.remove_prefix(1);
  uint64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [stopped, error] = std::from_chars(text.data(), end, number);
  return error == std::errc() && stopped == end ? std::optional(number) : std::nullopt;
}

value::StreamId to_range_bound(Args& args, std::string_view word, bool is_start) {
  if (word == "-") return {};
  if (word == "+") return value::kHighestStreamId;
  const bool is_excluded = word.starts_with('(');
  std::optional<value::StreamId> id =
      parse_stream_id(word.substr(is_excluded ? 1 : 0), is_start ? 0 : UINT64_MAX);
  args.require(id.has_value(), kInvalidStreamId);
  if (id && is_excluded) {
    id = is_start ? id->next() : id->previous();
    args.require(id.has_value(), is_start ? "ERR invalid start ID for the interval"
                                          : "ERR invalid end ID for the interval");
  }
  return id.value_or(value::StreamId());
}

}  // namespace

// ---- requests ----

std::optional<value::StreamId> parse_stream_id(std::string_view word, uint64_t missing_sequence) {
  constexpr size_t kIdBytesMax = 127;
  if (word.size() > kIdBytesMax) return std::nullopt;
  const size_t dash = word.find('-');
  const std::optional<uint64_t> ms = parse_id_part(word.substr(0, dash));
  const std::optional<uint64_t> sequence =
      dash == std::string_view::npos ? missing_sequence : parse_id_part(word.substr(dash + 1));
  if (!ms || !sequence) return std::nullopt;
  return value::StreamId{*ms, *sequence};
}

value::StreamId to_stream_id(Args& args, std::string_view word) {
  const std::optional<value::StreamId> id = parse_stream_id(word);
  args.require(id.has_value(), kInvalidStreamId);
  return id.value_or(value::StreamId());
}

value::StreamId to_range_start(Args& args, std::string_view word) {
  return to_range_bound(args, word, /*is_start=*/true);
}

value::StreamId to_range_end(Args& args, std::string_view word) {
  return to_range_bound(args, word, /*is_start=*/false);
}

Words take_id_list(Words words, Args& args, std::string_view not_positive,
                   std::string_view too_few) {
  const int64_t count = args.integer(not_positive);
  args.require(count > 0, not_positive);
  args.require(static_cast<uint64_t>(count) <= args.left(), too_few);
  if (!args.ok()) return {};
  const Words ids = words.last(args.left()).first(static_cast<size_t>(count));
  for (size_t i = 0; i < ids.size(); ++i) args.next();
  return ids;
}

std::string stream_name_too_long() {
  return "ERR the name of a group or consumer has at most " + std::to_string(kKeyBytesMax) +
         " bytes";
}

std::string stream_entry_too_long() {
  return "ERR Elements are too large to be stored: an entry has at most " +
         std::to_string(kValueBytesMax) + " bytes";
}

std::string_view take_stream_name(Args& args) {
  const std::string_view name = args.next();
  if (name.size() <= kKeyBytesMax) return name;
  args.fail(stream_name_too_long());
  return {};
}

// ---- replies ----

void write_stream_entry(Reply& reply, const value::StreamEntry& entry) {
  reply.array(2);
  write_stream_id(reply, entry.id);
  size_t words = 0;
  value::for_each_word(entry, [&words](std::string_view) { ++words; });
  reply.array(words);
  value::for_each_word(entry, [&reply](std::string_view word) { reply.bulk(word); });
}

void write_stream_entries(Reply& reply, value::AnswerReader list) {
  reply.array(list.left() / 2);
  for (value::Answer id, fields; list.next(id) && list.next(fields);) {
    const value::StreamEntry entry{value::id_in(id.value.value_or("")), fields.value.value_or("")};
    if (fields.value) {
      write_stream_entry(reply, entry);
    } else {
      reply.array(2);
      write_stream_id(reply, entry.id);
      reply.null_array();
    }
  }
}

// ---- errors ----

std::string subcommand_syntax_error(std::string_view container, Words words) {
  return "ERR unknown subcommand or wrong number of arguments for '" + std::string(words[1]) +
         "'. Try " + std::string(container) + " HELP.";
}

std::string no_such_key_or_group(std::string_view key, std::string_view group) {
  return "NOGROUP No such key '" + std::string(key) + "' or consumer group '" + std::string(group) +
         "'";
}

std::string no_such_group(std::string_view key, std::string_view group) {
  return "NOGROUP No such consumer group '" + std::string(group) + "' for key name '" +
         std::string(key) + "'";
}

std::optional<StreamLack> lack_in(const Answer& answer) {
  if (answer.number >= 0 || !answer.value) return std::nullopt;
  StreamLack lack;
  if (answer.number == value::kStreamRefused) {
    lack.error = *answer.value;
    return lack;
  }
  Reader names(*answer.value);
  lack.lacks_key = answer.number == value::kStreamLacksKey;
  lack.key = names.bytes();
  lack.group = names.bytes();
  return lack;
}

std::string_view LateError::line() const {
  constexpr size_t kFrameBytes = 3;  // "-" and CRLF
  if (bytes_.empty()) return {};
  return std::string_view(bytes_).substr(1, bytes_.size() - kFrameBytes);
}

void add_stream_check(Batch& batch, std::string_view table, std::string_view key,
                      std::string_view group, uint32_t flags, std::string_view error) {
  value::ArgumentWriter arguments;
  arguments.add(group).add(error);
  Detail::add(
      batch,
      arguments.in({.kind = value::kStreamCheck, .flags = flags, .table = table, .key = key}));
}

void answer_stream_count(const BatchResult& result, Reply& reply) {
  const std::optional<StreamLack> lack = lack_in(result.answers[0]);
  if (lack && !lack->error.empty()) return reply.error(lack->error);
  reply.integer(lack ? int64_t{0} : result.answers[0].number);
}

}  // namespace ram::resp
