// The text of a dump (docs/formats/dump.md). The caller supplies the data in the order of that
// format, and takes the text in pieces whenever it likes, even in the middle of a collection.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "resp/rdb/key_commands.h"

namespace ram::resp {

class DumpText final : private rdb::CommandSink {
 public:
  struct Head {
    // The dump then has version 5, and otherwise version 3.
    bool has_bags = false;
    bool omits_users = false;
    int64_t time_ms = 0;    // since 1970
    uint64_t revision = 0;  // at least that of the data
  };
  using Deadline = rdb::KeyCommands::Deadline;

  explicit DumpText(const Head& head);
  DumpText(const DumpText&) = delete;
  DumpText& operator=(const DumpText&) = delete;

  // Before the first table().
  void declare_ordered(std::string_view table);
  // The keys that follow are in this table.
  void table(std::string_view name);
  void string(std::string_view key, std::string_view value, Deadline deadline);
  // The result takes the elements, until end_collection().
  rdb::ElementSink& begin_collection(std::string_view key);
  void end_collection(Deadline deadline);
  void setting(std::string_view name, std::string_view text);
  void function_library(std::string_view source);
  // `rules` are separated by blanks.
  void user(std::string_view name, std::string_view rules);
  void tail();

  // The size of what take() would return: whole commands.
  size_t bytes() const { return text_.size(); }
  std::string take();

 private:
  void command(std::span<const std::string_view> words) override;
  void left_out(std::string_view what) override;
  void append(std::span<const std::string_view> words);

  const uint64_t revision_;
  rdb::KeyCommands keys_{*this};
  std::string table_;
  std::string text_;
  uint64_t key_count_ = 0;
  uint64_t command_count_ = 0;
  uint64_t checksum_ = 0;
};

}  // namespace ram::resp
