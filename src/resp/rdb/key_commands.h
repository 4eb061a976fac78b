// Turns keys into the ordinary commands that recreate them, as in docs/formats/dump.md. A
// collection of any size becomes a DEL, commands of bounded size, and a PEXPIREAT.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "resp/rdb/element_sink.h"
#include "resp/rdb/word_list.h"

namespace ram::resp::rdb {

class CommandSink {
 public:
  virtual void command(std::span<const std::string_view> words) = 0;
  // The input has something that no command of ram can recreate. `what` is a noun phrase.
  virtual void left_out(std::string_view what) = 0;
  // The same, for all or a part of the value of `key`.
  virtual void value_left_out(std::string_view /*key*/, std::string_view what) { left_out(what); }

 protected:
  ~CommandSink() = default;
};

// For CommandSink::left_out().
inline constexpr std::string_view kTooLarge =
    "too large (a key has at most 65535 bytes, and a value or element 16 MiB)";
inline constexpr std::string_view kProducerId =
    "deduplication id of XADD IDMP (the entry itself is loaded)";
// The key follows. A file with such a stream is damaged, but all of it can be read.
inline constexpr std::string_view kWrongStreamLength = "wrong stored length in the stream ";

class KeyCommands final : public ElementSink {
 public:
  // Milliseconds since 1970; empty if the key has no TTL.
  using Deadline = std::optional<int64_t>;

  // A command is closed when it has this many elements, or before it would exceed this many bytes.
  static constexpr size_t kElementsMax = 1'000;
  static constexpr size_t kBytesMax = size_t{256} << 10;

  explicit KeyCommands(CommandSink& sink) : sink_(sink) {}

  void string(std::string_view key, std::string_view value, Deadline deadline);
  // The elements of a collection go between these two.
  void begin(std::string_view key);
  void end(Deadline deadline);
  const std::string& key() const { return key_; }
  void left_out(std::string_view what) { sink_.left_out(what); }
  void value_left_out(std::string_view key, std::string_view what) {
    sink_.value_left_out(key, what);
  }

  void hash_field(std::string_view field, std::string_view value) override;
  void hash_field_with_ttl(std::string_view field, std::string_view value,
                           std::optional<int64_t> deadline) override;
  void set_member(std::string_view member) override;
  void scored_member(std::string_view member, double score) override;
  void list_element(std::string_view element) override;
  void stream_entry(StreamId id, std::span<const std::string_view> fields_and_values) override;
  void stream_counters(const StreamCounters& counters) override;
  void stream_group(std::string_view name, StreamId last_delivered,
                    std::optional<uint64_t> entries_read) override;
  void stream_consumer(std::string_view name) override;
  void stream_released() override { consumer_.reset(); }
  void stream_pending(const PendingEntry& pending) override;

 private:
  void add(std::string_view command, std::initializer_list<std::string_view> arguments);
  void flush();
  void emit(std::initializer_list<std::string_view> words);

  CommandSink& sink_;
  std::string key_;
  // The open command.
  size_t elements_ = 0;
  size_t argument_bytes_ = 0;
  WordList words_;
  std::map<int64_t, std::vector<std::string>> fields_by_deadline_;
  // The open stream.
  bool has_entries_ = false;
  std::string group_;
  std::optional<std::string> consumer_;
};

}  // namespace ram::resp::rdb
