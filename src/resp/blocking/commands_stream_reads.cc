// XREAD and XREADGROUP. With BLOCK, outside MULTI and scripts, they wait in the node's queue
// (block_on_keys.h). Their other forms are in data/stream_reads.h.
#include <algorithm>
#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "resp/blocking/block_on_keys.h"
#include "resp/data/stream_reads.h"
#include "resp/data/streams.h"
#include "resp/registry/command_table.h"
#include "value/streams/stream.h"
#include "value/streams/stream_view.h"

namespace ram::resp {
namespace {
namespace stream_read_family {

using std::string_view;
using value::StreamId;
using value::StreamView;

// Empty if the key holds another kind.
std::optional<StreamView> find_stream(const Moment& moment, string_view table, string_view key) {
  const View rows = moment.find(table, key);
  if (rows.exists() && rows.kind() != Kind::kStream) return std::nullopt;
  return StreamView(rows);
}

// ---- XREAD ----

std::optional<uint64_t> revision_of(const StreamView& stream) {
  return stream.exists() ? std::optional(stream.rows().revision()) : std::nullopt;
}

// Stream entries that the node has read for a blocked client, until its connection sends them.
struct CopiedEntries {
  struct Origin {
    std::string table;
    std::string key;
    uint64_t revision;
    uint64_t first_row;
    uint64_t rows;
    uint64_t bytes_max;

    bool operator==(const Origin&) const = default;
  };

  Origin origin;
  std::vector<std::pair<StreamId, std::string>> entries = {};
  uint64_t bytes = 0;
};

// One XADD can wake thousands of readers at once. They share one copy of its entry.
std::shared_ptr<const CopiedEntries> copy_entries(const StreamView& stream,
                                                  CopiedEntries::Origin origin) {
  constexpr size_t kRecentMax = 16;
  thread_local std::deque<std::weak_ptr<const CopiedEntries>> recent;
  for (const auto& each : recent) {
    if (auto copy = each.lock(); copy && copy->origin == origin) return copy;
  }
  const auto copy = std::make_shared<CopiedEntries>(CopiedEntries{std::move(origin)});
  std::string buffer;
  stream.for_each({copy->origin.first_row, copy->origin.rows}, [&](const Element& row) {
    const value::StreamEntry entry = stream.entry_in(row, buffer);
    copy->entries.emplace_back(entry.id, entry.fields);
    copy->bytes += entry.fields.size();
    return copy->bytes < copy->origin.bytes_max;
  });
  if (recent.size() == kRecentMax) recent.pop_back();
  recent.emplace_front(copy);
  return copy;
}

class WaitingRead final : public BlockingCommand {
 public:
  WaitingRead(string_view table, const StreamRead& read) : table_(table), count_(read.count) {
    for (size_t i = 0; i < read.keys.size(); ++i) {
      const bool only_last = read.ids[i] == "+";
      sources_.push_back({.key = std::string(read.keys[i]),
                          .after = only_last ? StreamId() : parse_stream_id(read.ids[i]),
                          .only_last = only_last});
    }
  }

  // A key of another kind is an error at the start. Later it only counts as empty.
  bool start(const Moment& moment) override {
    for (Source& source : sources_) {
      const std::optional<StreamView> view = find_stream(moment, table_, source.key);
      has_wrong_kind_ = !view;
      if (!view) return true;
      source.revision = revision_of(*view);
      if (!source.after) source.after = view->last_id();
      StreamId& lowest = lowest_.try_emplace(source.key, *source.after).first->second;
      lowest = std::min(lowest, *source.after);
    }
    return false;
  }

  uint64_t available(const Moment& moment, string_view key) const override {
    const auto lowest = lowest_.find(key);
    const std::optional<StreamView> view = find_stream(moment, table_, key);
    return view && lowest != lowest_.end() ? view->entries_after(lowest->second).count : 0;
  }

  // This runs on the node's thread, so it copies no more than XREADGROUP would deliver.
  Batch take(const Moment& moment, Words) override {
    // Each key yields at least one entry, which can be larger than its share.
    constexpr uint64_t kBytesMax = 2 * value::kStreamDeliveryBytesMax;
    if (has_wrong_kind_) return {};
    const DeliveryShare share = delivery_share(count_, sources_.size());
    uint64_t bytes = 0;
    for (Source& source : sources_) {
      const std::optional<StreamView> view = find_stream(moment, table_, source.key);
      if (!view || !source.after || bytes >= kBytesMax) continue;
      source.revision = revision_of(*view);
      const value::RowRange newer = view->entries_after(*source.after);
      const value::RowRange range = source.only_last ? newer.last() : newer.at_most(share.entries);
      if (range.count == 0) continue;
      source.copy = copy_entries(*view, {table_, source.key, view->rows().revision(), range.first,
                                         range.count, share.bytes});
      bytes += source.copy->bytes;
    }
    return {};
  }

  bool accept(BatchResult) override { return true; }

  size_t copied_bytes() const override {
    size_t bytes = 0;
    for (const Source& source : sources_) bytes += source.copy != nullptr ? source.copy->bytes : 0;
    return bytes;
  }

  void write_reply(Reply& reply) override {
    if (has_wrong_kind_) return reply.error(kWrongType);
    const auto has_entries = [](const Source& source) { return source.copy != nullptr; };
    begin_streams(reply, static_cast<uint64_t>(std::ranges::count_if(sources_, has_entries)));
    for (const Source& source : sources_) {
      if (!has_entries(source)) continue;
      begin_stream(reply, source.key);
      reply.array(source.copy->entries.size());
      for (const auto& [id, fields] : source.copy->entries) write_stream_entry(reply, {id, fields});
    }
  }

  std::vector<Looked> keys_read() const override {
    std::vector<Looked> keys;
    keys.reserve(sources_.size());
    for (const Source& source : sources_) keys.push_back({table_, source.key, source.revision});
    return keys;
  }

 private:
  struct Source {
    std::string key;
    std::optional<StreamId> after;  // empty for `$`, until start()
    bool only_last = false;         // for `+`
    std::optional<uint64_t> revision = std::nullopt;
    std::shared_ptr<const CopiedEntries> copy = nullptr;
  };

  const std::string table_;
  const uint64_t count_;
  std::vector<Source> sources_;
  std::map<std::string, StreamId, std::less<>> lowest_;  // a request can name a key twice
  bool has_wrong_kind_ = false;
};

// ---- XREADGROUP ----

// Nothing is given back if the client has gone: the entries stay pending, and can be claimed.
class WaitingGroupRead final : public BlockingCommand {
 public:
  WaitingGroupRead(string_view table, const StreamRead& read)
      : table_(table),
        keys_(read.keys.begin(), read.keys.end()),
        group_(read.group),
        consumer_(read.consumer),
        count_(read.count),
        is_no_ack_(read.is_no_ack) {}

  bool start(const Moment& moment) override {
    const bool fails = std::ranges::any_of(
        keys_, [&](const std::string& key) { return available(moment, key) == kFails; });
    is_blocked_ |= !fails;
    // A call that is queued behind other waiters has sent no read yet. It must show that its
    // consumer is alive, but must not take their entries.
    only_checks_in_ = !fails && !has_checked_in_;
    return fails || only_checks_in_;
  }

  uint64_t available(const Moment& moment, string_view key) const override {
    const std::optional<StreamView> view = find_stream(moment, table_, key);
    const std::optional<value::StreamGroup> group = view ? view->group(group_) : std::nullopt;
    return view && group ? view->entries_after(group->last_delivered).count : kFails;
  }

  Batch take(const Moment&, Words offered) override {
    if (std::exchange(only_checks_in_, false)) offered = {};
    // A key is offered once, but it is read as often as the request names it.
    const std::set<string_view> is_offered(offered.begin(), offered.end());
    const std::vector<string_view> keys(keys_.begin(), keys_.end());
    const std::vector<string_view> ids(keys.size(), ">");
    Batch batch;
    add_group_read(batch, table_,
                   {.keys = keys,
                    .ids = ids,
                    .count = count_,
                    .block_ms = std::nullopt,
                    .group = group_,
                    .consumer = consumer_,
                    .is_no_ack = is_no_ack_},
                   [&is_offered](string_view key) { return is_offered.contains(key); });
    return batch;
  }

  bool accept(BatchResult result) override {
    result_ = std::move(result);
    has_checked_in_ = true;
    const bool is_served = result_.outcome != Outcome::kApplied ||
                           std::ranges::any_of(result_.answers, [](const Answer& one) {
                             return one.value.has_value();
                           });
    is_blocked_ |= !is_served;
    return is_served;
  }

  void write_reply(Reply& reply) override {
    const auto any_answer = [this](int64_t number) {
      return std::ranges::find(result_.answers, number, &Answer::number) != result_.answers.end();
    };
    if (is_blocked_ &&
        (result_.outcome == Outcome::kWrongKind || any_answer(value::kStreamLacksKey))) {
      return reply.error("UNBLOCKED the stream key no longer exists");
    }
    if (is_blocked_ && any_answer(value::kStreamLacksGroup)) {
      return reply.error("NOGROUP the consumer group this client was blocked on no longer exists");
    }
    reply_to_write(answer_group_read, result_, reply);
  }

  bool has_lasting_effect() const override {
    return result_.outcome == Outcome::kApplied &&
           std::ranges::none_of(result_.answers,
                                [](const Answer& one) { return lack_in(one).has_value(); });
  }

 private:
  // The result of available() for a key that lacks the group. The read is then sent, and fails.
  static constexpr uint64_t kFails = UINT64_MAX;

  const std::string table_;
  const std::vector<std::string> keys_;
  const std::string group_;
  const std::string consumer_;
  const uint64_t count_;
  const bool is_no_ack_;
  bool is_blocked_ = false;      // it has found the group in every key
  bool has_checked_in_ = false;  // a read has reset the consumer's idle time
  bool only_checks_in_ = false;  // the next take() delivers nothing
  BatchResult result_;
};

// ---- both ----

// An invalid request does not wait, and nor does one for a consumer's pending entries.
template <bool kHasGroup>
bool may_block(Words words) {
  if (!has_word(words, "BLOCK")) return false;
  LateError ignored;
  const std::optional<StreamRead> read = parse_stream_read(words, kHasGroup, ignored.reply());
  return read && read->block_ms && std::ranges::all_of(read->ids, [](string_view id) {
           return kHasGroup ? id == ">" : id == "$" || id == "+" || parse_stream_id(id).has_value();
         });
}

template <bool kHasGroup>
void read_or_wait(ControlCall& call, Reply& error) {
  constexpr int64_t kCenturyMs = int64_t{100} * 365 * 86'400'000;
  const std::optional<StreamRead> read = parse_stream_read(call.words, kHasGroup, error);
  if (!read) return;
  KeyWait wait{.keys = {read->keys.begin(), read->keys.end()}, .count = 0};
  if (const int64_t ms = read->block_ms.value_or(0); ms > 0 && ms < kCenturyMs) {
    wait.timeout = std::chrono::milliseconds(ms);
  }
  if (!kHasGroup) {
    return block_on_keys(call, std::make_shared<WaitingRead>(call.table, *read), Kind::kStream,
                         std::move(wait));
  }
  wait.count = delivery_share(read->count, read->keys.size()).entries;
  // The prefix keeps it apart from the queues of the blocking pops.
  wait.group = "stream " + std::string(read->group);
  block_on_keys(call, std::make_shared<WaitingGroupRead>(call.table, *read), Kind::kStream,
                std::move(wait));
}

constexpr string_view kCost = "O(log n) for each key and each entry, n: the stream's size";
constexpr string_view kStreamsReply =
    "for each stream that has entries, its key and those entries (a map in RESP3); null if none "
    "has";

const Command kRows[] = {
    row("xread", "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] last-id [last-id ...]",
        -4, kReadonly | kBlocks, {keys_after("STREAMS", 1, use::kRead, 2)}, kCost,
        "The entries after an id, from each of several streams. `$` is the stream's last id, "
        "and `+` reads its last entry. BLOCK waits for an entry (0: no limit).",
        kStreamsReply, xread, "0.3.0")
        .also_in("blocking")
        .blocking_if(may_block<false>, read_or_wait<false>),
    row("xreadgroup",
        "GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] "
        "last-id [last-id ...]",
        -7, kWrite | kBlocks, {keys_after("STREAMS", 4, use::kRead, 2)}, kCost,
        "With the id `>`, delivers new entries to a consumer; they are pending until XACK, unless "
        "NOACK is given. With another id, returns the consumer's pending entries after it. BLOCK "
        "waits for a new entry (0: no limit).",
        kStreamsReply, xreadgroup, "0.3.0")
        .also_in("blocking")
        .blocking_if(may_block<true>, read_or_wait<true>),
};

}  // namespace stream_read_family
}  // namespace

std::span<const Command> stream_read_commands() {
  return stream_read_family::kRows;
}

}  // namespace ram::resp
