// What a client has said since MULTI, and what it watches.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ram/batch.h"
#include "ram/moment.h"
#include "resp/registry/command.h"

namespace ram::resp {

// A command that waits for EXEC, with words of its own, and the table that is selected by then.
class Deferred {
 public:
  Deferred(const Command& command, std::string_view table, Words words);

  const Command& command() const { return *command_; }
  std::string_view table() const { return table_; }
  Words words() const { return words_; }

 private:
  const Command* command_;
  std::unique_ptr<char[]> bytes_;
  std::string_view table_;  // views of them
  std::vector<std::string_view> words_;
};

struct Transaction {
  // Of a key that is watched: as of then.
  struct Watch {
    uint64_t change;  // Moment::last_change()
    bool exists;
    uint64_t revision;  // of the Moment
    // Of an absent key, as AbsentKeys::follow() keeps it; null: only `change` tells.
    std::shared_ptr<const uint64_t> written;
  };

  // Both return false, with nothing done, when it would be more than one transaction can hold.
  bool add(const Command& command, Words words);
  bool watch(const Moment& moment, std::string_view table, std::string_view key,
             std::shared_ptr<const uint64_t> written = nullptr);

  // Whether nothing that is watched has changed.
  bool holds(const Moment& moment) const;
  // Takes the stamps of absent keys anew from `moment`, where only other keys have moved them.
  // `followed_to`: the revision up to which Watch::written is current. Returns whether there are
  // such keys, and no watched key is known to have changed.
  bool renew(const Moment& moment, uint64_t followed_to);
  // On the condition that it holds.
  void guard(Batch& batch) const;

  bool is_open = false;     // MULTI was said
  bool is_refused = false;  // a command of it was
  std::string table;        // where what is said next will run
  std::vector<Deferred> commands;
  std::map<std::pair<std::string, std::string>, Watch> watches;  // by table and key
  // A WATCH was refused: what changes meanwhile is not known, and EXEC does nothing.
  bool has_failed_watch = false;
  size_t bytes = 0;  // of all that
};

}  // namespace ram::resp
