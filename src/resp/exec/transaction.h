// The commands that a client has queued since MULTI, and the keys that it watches.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash_slot.h"
#include "ram/batch.h"
#include "ram/moment.h"
#include "resp/registry/command.h"

namespace ram::resp {

// A command that waits for EXEC. It owns a copy of its words, and of the name of the table that it
// will run in.
class Deferred {
 public:
  Deferred(const Command& command, std::string_view table, Words words);

  const Command& command() const { return *command_; }
  std::string_view table() const { return table_; }
  Words words() const { return words_; }

 private:
  const Command* command_;
  std::unique_ptr<char[]> block_;  // the array of words_, then the bytes of table_ and the words
  std::string_view table_;
  Words words_;
};

SlotRange slots_of_commands(std::span<const Deferred> commands);

struct Transaction {
  // The state of a watched key at the time of WATCH.
  struct Watch {
    uint64_t change;  // Moment::last_change()
    bool exists;
    uint64_t revision;  // of the Moment
    // For an absent key, the result of AbsentKeys::follow(). If null, only `change` shows a write.
    std::shared_ptr<const uint64_t> written;
  };

  // Both return false, and do nothing, if the transaction would exceed its size limit.
  bool add(const Command& command, Words words);
  bool watch(const Moment& moment, std::string_view table, std::string_view key,
             std::shared_ptr<const uint64_t> written = nullptr);

  static size_t bytes_of_watch(std::string_view table, std::string_view key) {
    return sizeof(decltype(watches)::value_type) + table.size() + key.size();
  }
  size_t queued_bytes() const { return bytes - watch_bytes; }

  // Frees its commands and watches. An EXEC then applies nothing.
  void abandon();

  // Whether all watched keys are unchanged.
  bool holds(const Moment& moment) const;
  // Whether `moment` shows a change that renew() cannot excuse, so that no commit can succeed. A
  // key whose TTL has run out counts only once the log has removed it.
  bool has_conflict(const Moment& moment) const;
  // Refreshes the change stamps of absent keys from `moment`, where only writes to other keys have
  // advanced them. Watch::written is current up to the revision `followed_to`. Returns whether
  // there are such keys, and no watched key is known to have changed.
  bool renew(const Moment& moment, uint64_t followed_to);
  // Makes `batch` conditional on all watched keys being unchanged.
  void guard(Batch& batch) const;
  // Of its commands and watched keys (registry/request_slots.h).
  SlotRange slots() const;

  bool is_open = false;     // MULTI was received
  bool is_refused = false;  // a command was refused while it was queued
  bool is_abandoned = false;
  std::string table;  // the table of the next queued command
  std::vector<Deferred> commands;
  std::map<std::pair<std::string, std::string>, Watch> watches;  // by table and key
  // A WATCH was refused, so changes may go unnoticed, and EXEC applies nothing.
  bool has_failed_watch = false;
  size_t bytes = 0;  // of the commands and watches
  size_t watch_bytes = 0;
};

}  // namespace ram::resp
