// Turns frozen keys into the text of a dump (docs/formats/dump.md). They must come in the order of
// DumpKeys::choose_tables().
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/clock.h"
#include "resp/rdb/dump_text.h"
#include "resp/rdb/view_export.h"
#include "value/frozen_keys.h"

namespace ram::resp {

class DumpRows {
 public:
  struct Now {
    WallMs wall;
    int64_t cluster_time_ms = 0;
  };
  struct Options {
    SlotRange slots = kAllSlots;
    bool has_password_file = false;  // so `default` needs a password, whatever its rules say
    std::function<Now()> now;
  };

  DumpRows(const DumpText::Head& head, Options options)
      : options_(std::move(options)), text_(head) {}

  // False: a collection has filled the text up to `bytes`. Take the text, and pass the row again.
  bool write(const value::FrozenKey& row, size_t bytes);
  DumpText& text() { return text_; }

 private:
  bool write_collection(const value::FrozenKey& key, size_t bytes);
  bool is_ephemeral(const value::FrozenKey& key) const;
  DumpText::Deadline deadline_of(const value::FrozenKey& key) const;
  int64_t deadline_of(const End& end) const;
  std::string rules_of(const value::FrozenKey& user) const;

  const Options options_;
  DumpText text_;
  std::optional<std::string_view> table_;  // of the last key
  // The collection that is being written; null: none.
  rdb::ElementSink* sink_ = nullptr;
  rdb::ViewExport export_;
  // When each key was last given an owner, by value::owned_row(). It has none if it changed since.
  std::unordered_map<std::string, Revision> ephemeral_;
};

}  // namespace ram::resp
