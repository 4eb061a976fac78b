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
    // Version 3. The cluster has level 3, so it cannot go back to a ram that refuses that version.
    bool has_checksum = false;
    // The dump will have a collection, an ordered table or a function, and so cannot be version 1.
    bool has_more_than_strings = false;
    // Version 5, which a ram that would misread Erlang's bags refuses.
    bool has_bags = false;
    bool omits_users = false;
    int64_t time_ms = 0;  // since 1970
    // At least that of the data. 0: the dump has neither a revision nor settings, as below level 5.
    uint64_t revision = 0;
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

  const uint64_t version_;
  const uint64_t revision_;
  rdb::KeyCommands keys_{*this};
  std::string table_;
  std::string text_;
  uint64_t key_count_ = 0;
  uint64_t command_count_ = 0;
  uint64_t checksum_ = 0;
};

}  // namespace ram::resp
