#include "resp/session/direct_reads.h"

#include <algorithm>
#include <optional>
#include <span>

#include "base/limits.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"
#include "resp/registry/request_slots.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"
#include "resp/session/ordinary_client.h"
#include "resp/session/read_prefetch.h"
#include "value/collections/collection_prefetch.h"
#include "value/collections/views.h"

namespace ram::resp {
namespace {

bool is_plain_read(const Command& command) {
  constexpr uint32_t kSpecial = kSolo | kUnqueued | kUnsharded | kAdmin | kNoAuth | kBlocks;
  return command.is<ReadHandler>() && (command.flags & kSpecial) == 0 &&
         !command.keys.are_scattered;
}

// Whether a full turn of such reads is still short. DIGEST has kFast, but reads its whole string.
bool is_brief_read(const Command& read, const View& found) {
  constexpr size_t kStringBytesMax = 4096;
  return read.has(kFast) && !value::Views::is_paged(found) &&
         value::Views::inline_bytes(found).size() <= kStringBytesMax;
}

}  // namespace

void DirectReads::run(Connection& connection) {
  if (!readers_.empty()) {
    const Client& others = readers_.front().connection.client();
    const Client& client = connection.client();
    if (client.reads != others.reads || client.table != others.table) finish();
  }
  const size_t begin = count_;
  // Its next command takes its place in the line behind those that wait.
  if (connection.has_grant()) connection.count_memory();
  if (!may_take(connection) || !collect(connection)) {
    connection.pump();
    return connection.count_memory();
  }
  const FrontOptions& options = front_.options();
  readers_.push_back({.connection = connection,
                      .commands_left = options.commands_per_turn,
                      .words_left = options.keys_per_turn,
                      .bytes_left = options.turn_bytes_max,
                      .timer = TurnTimer(front_.clock()),
                      .begin = begin,
                      .end = count_});
  while (count_ == kReadsMax) answer_batch();
}

void DirectReads::finish() {
  while (count_ > 0) answer_batch();
}

// Only the Pipeline can wait for a read barrier or for memory, drop a reply, or publish a key miss.
[[gnu::flatten]] bool DirectReads::may_take(Connection& connection) const {
  const Client& client = connection.client();
  return connection.pipeline().is_at_request() && connection.takes_requests() &&
         is_ordinary_client(client, front_) && connection.login().is_settled() &&
         (client.reads == Reads::kLocal || client.reads == Reads::kStale) && !client.replies_off &&
         !client.skip_next_reply && !front_.key_events().have_misses();
}

bool DirectReads::collect(Connection& connection) {
  const Parser::Limits& limits = front_.options().parser;
  const bool has_all_rights = connection.login().claimed().user->rights.are_all();
  std::string_view input = connection.pipeline().unparsed();
  const size_t begin = count_;
  for (; count_ < kReadsMax && !input.empty(); ++count_) {
    const std::span room = std::span(words_).subspan(word_count_, kWordsPerReadMax);
    const Parser::Peeked request = Parser::peek(input, limits, room);
    if (request.words == 0) break;
    const Words words = room.first(request.words);
    const Command* const command = find_command(words);
    if (command == nullptr || !is_plain_read(*command) || !arity_fits(*command, words) ||
        count_keys(*command, words) != 1) {
      break;
    }
    const std::string_view key = words[static_cast<size_t>(command->keys.first)];
    if (key.size() > kKeyBytesMax) break;
    if (!has_all_rights && !connection.login().allows(*command, words)) break;
    reads_[count_] = {.command = command, .words = words, .bytes = request.bytes};
    keys_[count_] = key;
    word_count_ += request.words;
    input.remove_prefix(request.bytes);
  }
  return count_ > begin;
}

// If the batch had no room for all reads of its last connection, the rest start the next one.
void DirectReads::answer_batch() {
  front_.note_use();
  const Client& client = readers_.front().connection.client();
  look_up_leased(front_.node(), client.table, std::span(keys_).first(count_), client.reads, views_,
                 [this](const LeasedLookups& lookups) {
                   if (count_ > 1) prefetch_collections(lookups.readable);
                   size_t answered = 0;
                   for (Reader& reader : readers_) answered += answer(reader, lookups);
                   return answered;
                 });
  count_ = word_count_ = 0;
  Reader last = readers_.back();
  readers_.pop_back();
  for (const Reader& reader : readers_) end_turn(reader);
  readers_.clear();
  const bool was_cut = last.end == kReadsMax && last.has_answered_all && last.has_budget();
  if (!was_cut || !may_take(last.connection) || !collect(last.connection)) return end_turn(last);
  last.begin = 0;
  last.end = count_;
  readers_.push_back(last);
}

// A single argument after the key is taken for a field or member.
void DirectReads::prefetch_collections(uint64_t readable) const {
  value::CollectionPrefetch prefetch;
  for (size_t i = 0; i < count_; ++i) {
    const Read& read = reads_[i];
    if (!reads_elements(*read.command) || (readable >> i & 1U) == 0) continue;
    prefetch.add_read(views_[i],
                      read.words.size() == 3 ? std::optional(read.words[2]) : std::nullopt);
  }
  prefetch.run();
}

size_t DirectReads::answer(Reader& reader, const LeasedLookups& lookups) {
  Connection& connection = reader.connection;
  Client& client = connection.client();
  reader.has_answered_all = false;
  // Other connections have run since its reads were collected.
  if (!connection.is_open()) return 0;
  const RequestContext& context = connection.pipeline().context(front_.key_events());
  const ReplyBuffer& output = connection.output();
  const size_t unread_max = connection.output_bytes_max();
  const size_t room = unread_max - std::min(unread_max, connection.output_bytes());
  const size_t output_begin = output.size();
  const size_t output_end = output_begin + std::min(room, reader.bytes_left);
  const size_t end = reader.begin + std::min(reader.end - reader.begin, reader.commands_left);
  size_t input_bytes = 0;
  size_t next = reader.begin;
  for (; next < end && reader.words_left > 0 && output.size() < output_end; ++next) {
    if (!answer_read(connection, context, next, lookups)) break;
    const Read& read = reads_[next];
    front_.command_stats().answered(*read.command, client.active_at, /*failed=*/false);
    input_bytes += read.bytes;
    reader.words_left -= std::min(reader.words_left, read.words.size());
    if (!is_brief_read(*read.command, views_[next]) && reader.timer.is_over()) {
      reader.words_left = 0;
    }
  }
  if (next == reader.begin) return 0;
  reader.has_answered_all = next == reader.end;
  reader.commands_left -= next - reader.begin;
  reader.bytes_left -= std::min(reader.bytes_left, output.size() - output_begin);
  front_.stats().commands_processed += next - reader.begin;
  client.commands += next - reader.begin;
  client.last_command = reads_[next - 1].command;
  if (!reader.has_slow) log_if_slow(reader);
  connection.skip_answered(input_bytes);
  return next - reader.begin;
}

[[gnu::always_inline]] inline bool DirectReads::answer_read(Connection& connection,
                                                            const RequestContext& context,
                                                            size_t index,
                                                            const LeasedLookups& lookups) {
  if ((lookups.readable >> index & 1U) == 0) return false;
  const Read& read = reads_[index];
  if (context.is_shard) {
    const SlotRange slots = slots_of_request(*read.command, read.words);
    if (slots.size() != 1 || !front_.shard_router().serves(slots) ||
        !serves_slots(lookups.moment, slots)) {
      return false;
    }
  }
  ReplyBuffer& output = connection.output();
  Lookups counted;
  ReadCall call{.context = context,
                .moment = &lookups.moment,
                .table = connection.client().table,
                .words = read.words,
                .lookups = counted,
                .client = &connection.client(),
                .output = &output,
                .known_key = keys_[index],
                .known_view = lookups.counts_uses ? nullptr : &views_[index]};
  const size_t before = output.tail().size();
  const size_t small_end = output.size() + kSmallItemBytes;
  Reply to(output.tail(), context.version);
  run_read(*read.command, call, to);
  if (call.is_paused || output.tail()[before] == '-' ||
      (output.size() > small_end && !connection.may_keep_reply())) [[unlikely]] {
    output.truncate(before);
    if (call.is_paused) connection.pipeline().expect_long_read();
    return false;
  }
  front_.stats().lookups += counted;
  return true;
}

// Logs only the first read. The reads behind it waited for the same cause, and would fill the log.
void DirectReads::log_if_slow(Reader& reader) {
  const Duration took = front_.recent_time() - reader.connection.client().active_at;
  reader.has_slow = front_.server().slow_log().is_slow(took);
  if (!reader.has_slow) return;
  const Read& read = reads_[reader.begin];
  reader.connection.pipeline().log_slow(*read.command, {*read.command, read.words}, took);
}

void DirectReads::end_turn(const Reader& reader) {
  Connection& connection = reader.connection;
  if (connection.pipeline().unparsed_bytes() == 0) return;
  if (!reader.has_budget()) {
    connection.skip_answered(0);  // its input waits, so the socket may have to pause
    return front_.again(connection);
  }
  connection.pump();
  connection.count_memory();
}

}  // namespace ram::resp
