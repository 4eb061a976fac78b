// Redis' keyspace notifications: messages that say what was done to a key.
//
// Which of them the cluster wants stands in a table of the system's own, so that all nodes tell the
// same. What is told follows from the operations in the log. Where a command is more than its
// operation says, as RENAME is more than a put, a message on kCalledChannel before that operation
// says what it is called; nobody else hears it.
//
// Values, and functions of their arguments.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "base/table_name.h"
#include "value/key_effect.h"

namespace ram::value {

inline constexpr auto kSettingsTableBytes = system_table_name("settings");
inline constexpr std::string_view kSettingsTable{kSettingsTableBytes.data(),
                                                 kSettingsTableBytes.size()};
inline constexpr std::string_view kKeyEventsSetting = "notify-keyspace-events";

// The letter of its class, a blank, its name: "$ setrange".
inline constexpr std::string_view kCalledChannel = "__called__";

class KeyEvents {
 public:
  using Publish = FunctionRef<void(std::string_view channel, std::string_view text)>;

  // None.
  KeyEvents() = default;
  // Nothing: one of `letters` is none that Redis has.
  static std::optional<KeyEvents> read(std::string_view letters);

  // All letters, each once; and as Redis shows them, where A stands for many, and hides n.
  std::string letters() const;
  std::string text() const;

  // Whether anything is told; and whether of keys that were looked for and not found.
  bool any() const { return letters_ != 0 && (has('K') || has('E')); }
  bool have_misses() const { return any() && has('m'); }

  void tell(const KeyEffect& deed, Publish publish) const;
  void tell_miss(std::string_view table, std::string_view key, Publish publish) const;

 private:
  bool has(char letter) const;
  void say(std::string_view event, std::string_view table, std::string_view key,
           Publish publish) const;

  uint32_t letters_ = 0;  // a bit for each
};

}  // namespace ram::value
