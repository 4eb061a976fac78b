// What the stream commands share: ids in requests, entries in replies, and errors about groups.
//
// These functions keep no state of their own.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "resp/protocol/args.h"
#include "resp/registry/calls.h"
#include "value/answer.h"
#include "value/streams/stream_rows.h"

namespace ram::resp {

// ---- requests ----

inline constexpr std::string_view kInvalidStreamId =
    "ERR Invalid stream ID specified as stream command argument";

// `ms-sequence`, or `ms` with the sequence `missing_sequence`.
std::optional<value::StreamId> parse_stream_id(std::string_view word,
                                               uint64_t missing_sequence = 0);

// These make `args` fail if `word` is invalid.
value::StreamId to_stream_id(Args& args, std::string_view word);
// The ends of a range, which may also be `-`, `+`, or `(id` to exclude the id.
value::StreamId to_range_start(Args& args, std::string_view word);
value::StreamId to_range_end(Args& args, std::string_view word);

// Takes the number that follows the keyword IDS, and that many words. `args` is a cursor of
// `words`.
Words take_id_list(Words words, Args& args, std::string_view not_positive,
                   std::string_view too_few);

// The errors for input that is longer than ram allows.
std::string stream_name_too_long();
std::string stream_entry_too_long();

// Takes the name of a group or a consumer.
std::string_view take_stream_name(Args& args);

// ---- replies ----

inline void write_stream_id(Reply& reply, value::StreamId id) {
  reply.bulk(id.text());
}
void write_stream_entry(Reply& reply, const value::StreamEntry& entry);
// Writes the ids and fields that are left in `list` as an array of entries. An entry without fields
// was deleted.
void write_stream_entries(Reply& reply, value::AnswerReader list);

// ---- errors ----

// For a subcommand with too many words or an unknown option. `container` is in capitals.
std::string subcommand_syntax_error(std::string_view container, Words words);
// Redis has these two wordings.
std::string no_such_key_or_group(std::string_view key, std::string_view group);
std::string no_such_group(std::string_view key, std::string_view group);

// Why an operation could not run (value/streams/stream.h).
struct StreamLack {
  bool lacks_key = false;
  std::string_view key;
  std::string_view group;
  std::string_view error;  // if not empty, nothing is lacking, and this is the reply
};
std::optional<StreamLack> lack_in(const Answer& answer);

// Redis reports some invalid arguments only after it has looked at the key: XDEL of an absent key
// replies 0, whatever its ids are. A write sees no data, so it parses such arguments with reply(),
// and sends the error through the log in place of its edit.
class LateError {
 public:
  LateError() = default;
  LateError(const LateError&) = delete;
  LateError& operator=(const LateError&) = delete;

  Reply& reply() { return reply_; }
  // The error that was written to reply(). Empty if there is none.
  std::string_view line() const;

 private:
  std::string bytes_;
  Reply reply_{bytes_, Version::k2};
};

// Adds a value::kStreamCheck with these flags.
void add_stream_check(Batch& batch, std::string_view table, std::string_view key,
                      std::string_view group, uint32_t flags, std::string_view error);

// The answer's number, or 0 if the key or the group is absent.
void answer_stream_count(const BatchResult& result, Reply& reply);

}  // namespace ram::resp
