// Redis' keyspace notifications: messages that say what was done to a key.
//
// The enabled events are stored in a system table, so all nodes publish the same ones. Events are
// derived from the operations in the log. Some commands cannot be recognized from their operation:
// RENAME, for example, looks like a put. A message on kCalledChannel before the operation then
// names the event. No subscriber receives that message.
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

// A message on this channel has the event's class letter, a space and its name: "$ setrange".
inline constexpr std::string_view kCalledChannel = "__called__";

class KeyEvents {
 public:
  using Publish = FunctionRef<void(std::string_view channel, std::string_view text)>;

  // No events are enabled.
  KeyEvents() = default;
  // Parses a value of notify-keyspace-events. Returns nullopt if it has a letter that Redis does
  // not know.
  static std::optional<KeyEvents> read(std::string_view letters);

  // letters() returns each enabled letter once. text() returns them as Redis shows them, where A
  // stands for many classes and hides n.
  std::string letters() const;
  std::string text() const;

  // Whether any events are published, and whether key misses are.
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
