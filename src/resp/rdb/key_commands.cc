#include "resp/rdb/key_commands.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "value/streams/stream_rows.h"

namespace ram::resp::rdb {
namespace {

// SET refuses a time before 1.
std::string deadline_text(int64_t deadline) {
  return std::to_string(std::max<int64_t>(deadline, 1));
}

std::string counter_text(uint64_t count) {
  return std::to_string(value::capped_count(count));
}

}  // namespace

void KeyCommands::string(std::string_view key, std::string_view value, Deadline deadline) {
  if (deadline) {
    emit({"SET", key, value, "PXAT", deadline_text(*deadline)});
  } else {
    emit({"SET", key, value});
  }
}

void KeyCommands::begin(std::string_view key) {
  key_ = key;
  has_entries_ = false;
  emit({"DEL", key});
}

void KeyCommands::end(Deadline deadline) {
  flush();
  if (deadline) emit({"PEXPIREAT", key_, deadline_text(*deadline)});
}

void KeyCommands::hash_field(std::string_view field, std::string_view value) {
  add("HSET", {field, value});
}

void KeyCommands::hash_field_with_ttl(std::string_view field, std::string_view value,
                                      std::optional<int64_t> deadline) {
  hash_field(field, value);
  if (deadline) fields_by_deadline_[*deadline].emplace_back(field);
}

void KeyCommands::set_member(std::string_view member) {
  add("SADD", {member});
}

void KeyCommands::scored_member(std::string_view member, double score) {
  std::array<char, 32> text{};  // the shortest that reads back as the same number
  const char* const end = std::to_chars(text.data(), text.data() + text.size(), score).ptr;
  add("ZADD", {std::string_view(text.data(), end), member});
}

void KeyCommands::list_element(std::string_view element) {
  add("RPUSH", {element});
}

void KeyCommands::stream_entry(StreamId id, std::span<const std::string_view> fields_and_values) {
  const std::string id_text = id.text();
  std::vector<std::string_view> words = {"XADD", key_, id_text};
  words.insert(words.end(), fields_and_values.begin(), fields_and_values.end());
  sink_.command(words);
  has_entries_ = true;
}

void KeyCommands::stream_counters(const StreamCounters& counters) {
  // XSETID needs the key, and this creates an empty stream.
  if (!has_entries_) emit({"XADD", key_, "MAXLEN", "0", "0-1", "x", "y"});
  const std::string last = counters.last.text();
  const std::string added = counter_text(counters.entries_added);
  const std::string deleted = counters.max_deleted.text();
  std::vector<std::string_view> words = {"XSETID", key_,           last,   "ENTRIESADDED",
                                         added,    "MAXDELETEDID", deleted};
  if (counters.last < counters.max_deleted) words.emplace_back("FORCE");
  sink_.command(words);
}

void KeyCommands::stream_group(std::string_view name, StreamId last_delivered,
                               std::optional<uint64_t> entries_read) {
  group_ = name;
  emit({"XGROUP", "CREATE", key_, name, last_delivered.text(), "ENTRIESREAD",
        entries_read ? counter_text(*entries_read) : "-1"});
}

void KeyCommands::stream_consumer(std::string_view name) {
  consumer_ = name;
  emit({"XGROUP", "CREATECONSUMER", key_, group_, name});
}

void KeyCommands::stream_pending(const PendingEntry& pending) {
  const std::string id = pending.id.text();
  const std::string time = std::to_string(pending.delivered_ms);
  const std::string count = counter_text(pending.deliveries);
  std::vector<std::string_view> words;
  if (consumer_) {
    words = {"XCLAIM", key_, group_,       *consumer_, "0",     id,
             "TIME",   time, "RETRYCOUNT", count,      "FORCE", "JUSTID"};
  } else {
    words = {"XNACK", key_, group_, "FAIL", "IDS", "1", id, "RETRYCOUNT", count, "FORCE"};
  }
  if (pending.is_deleted) words.emplace_back("DELETED");
  sink_.command(words);
}

[[gnu::flatten]] void KeyCommands::add(std::string_view command,
                                       std::initializer_list<std::string_view> arguments) {
  size_t bytes = 0;
  for (const std::string_view argument : arguments) bytes += argument.size();
  if (argument_bytes_ + bytes > kBytesMax || elements_ == kElementsMax) flush();
  if (elements_++ == 0) {
    words_.add(command);
    words_.add(key_);
  }
  for (const std::string_view argument : arguments) words_.add(argument);
  argument_bytes_ += bytes;
}

[[gnu::noinline]] void KeyCommands::flush() {
  if (elements_ == 0) return;
  sink_.command(words_.words());
  elements_ = 0;
  argument_bytes_ = 0;
  words_.clear();
  std::vector<std::string_view> words;
  for (const auto& [deadline, fields] : fields_by_deadline_) {
    const std::string time = deadline_text(deadline);
    const std::string count = std::to_string(fields.size());
    words = {"HPEXPIREAT", key_, time, "FIELDS", count};
    words.insert(words.end(), fields.begin(), fields.end());
    sink_.command(words);
  }
  fields_by_deadline_.clear();
}

void KeyCommands::emit(std::initializer_list<std::string_view> words) {
  sink_.command(std::span(words.begin(), words.size()));
}

}  // namespace ram::resp::rdb
